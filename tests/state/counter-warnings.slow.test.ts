/** Losses and differences of counters that no call can report: each warns, and names a remedy that works. */
import type { HearsayNode } from "hearsay";
import { expect, test } from "vitest";
import { counterPool, scopes } from "./counter-pool.ts";

const discarded = (warnings: readonly string[]) => warnings.filter((text) => text.includes("were discarded"));
const messages = (node: HearsayNode) => node.health().reasons.map(({ code, message }) => `${code}: ${message}`);

test.each(scopes)("a new process warns once that earlier deletions have voided its additions (%s)", async (scope) => {
  const { pool, counter, totals, warnings, add } = await counterPool(2, scope);
  for (const name of ["jobs", "mails"]) {
    await counter(0, name).add(5);
    await counter(0, name).delete();
  }
  await pool.advance("10s");
  const hasty = await add();
  for (const name of ["jobs", "mails"]) await hasty.counter(name, { scope }).add();
  await pool.advance("20s");
  expect(totals("jobs")).toEqual([0, 0, 0]);
  expect(discarded(warnings)).toEqual([expect.stringMatching(/counter "(jobs|mails)".*await node\.ready\(\)/)]);

  const patient = await add();
  await pool.until(patient.ready());
  await patient.counter("jobs", { scope }).add();
  await pool.advance("10s");
  expect([totals("jobs"), discarded(warnings).length]).toEqual([[1, 1, 1, 1], 1]);
});

test("a deletion during the life of a process causes no warning", async () => {
  const { pool, counter, totals, warnings } = await counterPool(2);
  await counter(1, "jobs").add();
  await pool.advance("5s");
  await counter(0, "jobs").delete();
  await counter(1, "jobs").add();
  await pool.advance("5s");
  expect([totals("jobs"), warnings]).toEqual([[0, 0], []]);
});

test("a map that is full of deletions advises no deletion of keys", async () => {
  const { pool, counter } = await counterPool(2, "zone", { state: { maxSharedKeys: 20 } });
  for (let order = 0; order < 20; order++) {
    await counter(0, `order/${order}`).add();
    await counter(0, `order/${order}`).delete();
  }
  const { shared } = pool.nodes[0]!;
  await expect(shared.set("feature", true)).rejects.toThrow(
    "the shared map is full (limit: 20 keys); 20 of its keys are hidden records of features, such as deleted counters; wait for them to expire, or raise state.maxSharedKeys on all members",
  );
  await pool.advance("7m");
  await shared.set("feature", true);
});

const signed = { signedClaims: "enforce", identityFile: "/identity", stateFile: "/state" } as const;
const [writer, holder] = [0, 1];

/** The writer crashes in a partition, and the holder of its last counts restarts, which loses their signatures. */
async function splitPool() {
  const counting = await counterPool(4, "zone", signed);
  const { pool, counter, totals } = counting;
  await pool.until(counter(writer, "billed").add(10));
  await pool.until(() => totals("billed").every((total) => total === 10));
  pool.partition([writer, holder]);
  await pool.until(counter(writer, "billed").add(10));
  await pool.until(() => totals("billed")[holder] === 20);
  await pool.until(pool.nodes[holder]!.saveState());
  pool.crash(writer);
  await pool.restart(holder);
  pool.heal();
  return counting;
}

test.each(["a start", "a removal"])("a split total is reported, and %s of its writer ends it", async (remedy) => {
  const { pool, totals } = await splitPool();
  const [{ name }, ...others] = pool.nodes as [HearsayNode, ...HearsayNode[]];
  await pool.advance("50s");
  expect(others.flatMap(messages)).toEqual([]);
  await pool.advance("40s");
  expect(totals("billed").slice(1)).toEqual([20, 10, 10]);
  expect(messages(others[1]!)).toEqual([
    `data-refused: the total of counter "billed" differs between members: this node has refused unsigned counts of "${name}" for a minute; start "${name}" again with its state file, or stop it and call forceLeave("${name}", { prune: true }) on each member, which accepts those counts`,
  ]);

  if (remedy === "a start") await pool.restart(writer);
  else for (const node of others) await pool.until(node.forceLeave(name, { prune: true }));
  await pool.advance("15s");
  expect([totals("billed").slice(1), others.flatMap(messages)]).toEqual([[20, 20, 20], []]);
});

test("the error for a bigint, which value() returns, says how to convert it", async () => {
  const { counter } = await counterPool(2);
  await expect(counter(0, "jobs").add(1n as never)).rejects.toThrow("; convert it with Number()");
});
