/** Within one pool, an aggregate states no wrong figure as exact, and any member can read it. */
import type { AggregateReading } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const values = [30, 40, 40, 90];
const errorOf = ({ meanError, countError }: AggregateReading) => Math.max(meanError, countError);
const readAll = (pool: TestPool) => pool.nodes.map((node) => node.readAggregate("load"));

/** Opens the aggregate on the first four members, and resolves when the last of them begins its second epoch. */
async function untilSecondEpoch(pool: TestPool) {
  let epochs = 0;
  const open = values.map((value, i) =>
    pool.nodes[i]!.aggregate("load", () => {
      if (i === 3) epochs++;
      return value;
    }),
  );
  await pool.until(() => epochs === 2, "3m");
  return open;
}

/** The readings of all members in the next seconds that claim an error of at most 2 %. */
async function exactReadings(pool: TestPool, seconds: number): Promise<AggregateReading[]> {
  const readings: AggregateReading[] = [];
  for (let second = 0; second < seconds; second++) {
    await pool.advance("1s");
    readings.push(...readAll(pool).flatMap((reading) => (reading && errorOf(reading) <= 0.02 ? reading : [])));
  }
  return readings;
}

const isWrong = ({ count, mean }: AggregateReading) => Math.abs(count - 4) > 0.2 || Math.abs(mean - 50) > 2.5;

test.each(["restarts", "reopens the aggregate"])("a member that %s early in an epoch", async (fault) => {
  // The fifth member only reads, so that a count of five does not exceed the members.
  await using pool = await createTestPool(5);
  const open = await untilSecondEpoch(pool);
  await pool.advance("3s");
  if (fault === "restarts") await pool.restart(3);
  else open[3]!.close();
  pool.nodes[3]!.aggregate("load", () => values[3]);
  expect((await exactReadings(pool, 100)).filter(isWrong)).toEqual([]);
  await pool.advance("40s");
  expect(await exactReadings(pool, 1)).toHaveLength(5);
});

test("neither half of a divided pool states its part as exact", async () => {
  await using pool = await createTestPool(4);
  await untilSecondEpoch(pool);
  pool.partition([0, 1], [2, 3]);
  expect((await exactReadings(pool, 200)).filter(isWrong)).toEqual([]);
  expect(readAll(pool)).toMatchObject(Array(4).fill({ count: expect.closeTo(2), countError: 1, meanError: 1 }));
  pool.heal();
  await pool.advance("3m");
  expect((await exactReadings(pool, 1)).map(isWrong)).toEqual(Array(4).fill(false));
});

test("a restart within one half does not count as a replacement of the other half", async () => {
  await using pool = await createTestPool(4);
  const [open] = await untilSecondEpoch(pool);
  pool.partition([0, 1], [2, 3]);
  await pool.advance("1m");
  await pool.until(pool.nodes[1]!.leave());
  (await pool.restart(1)).aggregate("load", () => 40);
  await pool.advance("3m");
  expect(open!.read()).toMatchObject({ count: expect.closeTo(2), countError: 1 });
});

test.each(["is replaced", "is removed by forceLeave", "has left"])(
  "half of a pool that %s adds no error",
  async (end) => {
    await using pool = await createTestPool(4);
    const [open] = await untilSecondEpoch(pool);
    const gone = pool.nodes.slice(2);
    for (const i of [2, 3]) await (end === "has left" ? pool.until(pool.nodes[i]!.leave()) : pool.crash(i));
    await pool.advance("1m");
    for (const { name } of gone) {
      if (end === "is replaced") await pool.add();
      if (end === "is removed by forceLeave") await pool.until(pool.nodes[0]!.forceLeave(name));
    }
    await pool.advance("2m");
    expect(open!.read()).toMatchObject({ count: expect.closeTo(2), countError: expect.closeTo(0) });
  },
);

test("the result of the larger side states an error as soon as the other side has returned", async () => {
  await using pool = await createTestPool(4);
  await untilSecondEpoch(pool);
  pool.partition([0, 1, 2], [3]);
  await pool.advance("145s");
  expect(readAll(pool)[0]).toMatchObject({ count: expect.closeTo(3), countError: expect.closeTo(0) });
  expect(readAll(pool)[3]).toMatchObject({ count: 1, countError: 1 });
  pool.heal();
  await pool.until(() => pool.nodes.every((node) => node.alive().length === 3), "2m");
  expect((await exactReadings(pool, 60)).filter(isWrong)).toEqual([]);
});

test("suspected members add to the errors before their verdict", async () => {
  await using pool = await createTestPool({ nodes: Array(8).fill({ config: { suspicionMult: 60 } }) });
  let epochs = 0;
  for (const node of pool.nodes) node.aggregate("load", () => ++epochs && 1);
  await pool.until(() => epochs > 8, "3m");
  await pool.advance("40s");
  pool.partition([0, 1, 2, 3, 4, 5], [6, 7]);
  await pool.advance("40s");
  expect(pool.nodes[0]!.members().filter(({ status }) => status === "failed")).toEqual([]);
  const { count, countError } = readAll(pool)[0]!;
  expect(count * (1 + countError)).toBeGreaterThan(7.9);
});

test.each([100, 1000, 10_000])(
  "a reader needs no options, and changes nothing, with rounds of %i ms",
  async (roundMs) => {
    await using pool = await createTestPool(5);
    const reader = pool.nodes[4]!;
    expect(reader.readAggregate("load")).toBeUndefined();
    const open = values.map((value, i) => pool.nodes[i]!.aggregate("load", () => value, { roundMs }));
    await pool.advance(100 * roundMs);
    const reading = reader.readAggregate("load")!;
    expect(reading).toMatchObject({ epoch: 2, min: 30, max: 90, quantiles: { p50: expect.closeTo(40, -0.5) } });
    expect([isWrong(reading), errorOf(reading) <= 0.02, isWrong(open[0]!.read()!)]).toEqual([false, true, false]);
    expect([reader.aggregates(), reader.readAggregate("other")]).toEqual([[], undefined]);

    for (const aggregate of open) aggregate.close();
    await pool.advance(60 * roundMs);
    expect(reader.readAggregate("load")).toBeUndefined();
  },
);

test("a reader follows an aggregate that all members have opened anew, from its first epoch", async () => {
  await using pool = await createTestPool(5);
  for (const aggregate of await untilSecondEpoch(pool)) aggregate.close();
  await pool.advance("10s");
  for (const node of pool.nodes.slice(0, 3)) node.aggregate("load", () => 7);
  await pool.advance("45s");
  expect(readAll(pool)[4]).toMatchObject({ epoch: 1, mean: expect.closeTo(7), count: expect.closeTo(3, 1) });
});

test("readAggregate checks its arguments", async () => {
  await using pool = await createTestPool(1);
  const node = pool.nodes[0]!;
  expect(() => node.readAggregate("")).toThrow(expect.objectContaining({ code: "BAD_KEY_NAME" }));
  expect(() => node.readAggregate("load", { scope: "all" })).toThrow(expect.objectContaining({ code: "UNSUPPORTED" }));
});
