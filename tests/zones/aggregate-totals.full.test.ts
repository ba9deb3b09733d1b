/** A total over several zones has the values of all zones, or states an error for the missing ones. */
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

const [eu, us, asia] = [
  [0, 1, 2],
  [3, 4, 5],
  [6, 7],
];

/** The first member of each zone is its only bridge, and opens no aggregate. The zone "asia" has no values at all. */
async function threeZones(scope: "all" | "region") {
  const nodes = Object.entries({ eu, us, asia }).flatMap(([zone, members]) =>
    members.map(() => ({ tags: { zone }, levels: { bridges: 0, region: "north" } })),
  );
  const pool = await createTestPool({ nodes });
  onTestFinished(() => pool.close());
  for (const i of [1, 2, 4, 5]) pool.nodes[i]!.aggregate("sessions", () => 100, { scope });
  await pool.advance("140s");
  return pool;
}

function totalAt(pool: TestPool, member: number, scope: "all" | "region" = "all") {
  const { sum, countError } = pool.nodes[member]!.readAggregate("sessions", { scope })!;
  return { sum: 100 * Math.round(sum / 100), isExact: countError <= 0.02 };
}

test.each(["all", "region"] as const)("bridges report aggregates that they have not opened (%s)", async (scope) => {
  const pool = await threeZones(scope);
  expect(pool.nodes.map((_, i) => totalAt(pool, i, scope))).toEqual(Array(8).fill({ sum: 400, isExact: true }));
  expect(pool.nodes[0]!.readAggregate("sessions")?.sum).toBeCloseTo(200, -1);
  expect(pool.nodes[0]!.readAggregate("sessions", { scope: scope === "all" ? "region" : "all" })).toBeUndefined();
});

test("an aggregate of one zone stays there", async () => {
  const pool = await threeZones("all");
  for (const i of us) pool.nodes[i]!.aggregate("local", () => 1);
  await pool.advance("70s");
  expect(pool.nodes.map((node) => node.readAggregate("local", { scope: "all" }))).toEqual(Array(8).fill(undefined));
});

test("a lost zone adds an error until it returns, also after a restart of the bridge", async () => {
  const pool = await threeZones("all");
  pool.partition([...eu, ...asia], us);
  await pool.advance("150s");
  expect([totalAt(pool, 1), totalAt(pool, 7)]).toEqual(Array(2).fill({ sum: 200, isExact: false }));
  await pool.restart(0);
  await pool.advance("200s");
  expect(totalAt(pool, 1)).toEqual({ sum: 200, isExact: false });
  pool.heal();
  await pool.advance("200s");
  expect(totalAt(pool, 1)).toEqual({ sum: 400, isExact: true });
});

test("a lost zone without values adds no error", async () => {
  const pool = await threeZones("all");
  pool.partition([...eu, ...us], asia);
  await pool.advance("200s");
  expect(totalAt(pool, 1)).toEqual({ sum: 400, isExact: true });
});
