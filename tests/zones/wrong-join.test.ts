/** A join address names a member of another zone. */
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

const federated = (zone: string): TestNodeOptions => ({ tags: { zone }, levels: {} });
const refusal = /of zone (eu|us) cannot be in the pool of zone (us|eu); .* same zone/;

async function start(nodes: TestNodeOptions[]): Promise<TestPool> {
  const pool = await createTestPool({ nodes });
  onTestFinished(() => pool.close());
  return pool;
}

/** Joins the second node from the first. Returns the reasons that the two nodes have got. */
async function joinWrongly(pool: TestPool, from: number, to: number): Promise<string[]> {
  const refused = new Promise<{ reason: string }>((resolve) => pool.nodes[to]!.once("merge-refused", resolve));
  const joined = pool.nodes[from]!.join([pool.nodes[to]!.address]);
  const error = await pool.until(joined.then(({ failures }) => failures[0]?.error ?? "joined", String));
  return [error, (await pool.until(refused)).reason];
}

test("zones stay apart, also through a member without levels, and both sides learn the reason", async () => {
  const pool = await start(["eu", "eu", "us", "us"].map(federated));
  const plain = await pool.add({});
  await pool.until(plain.join([pool.nodes[2]!.address]));
  await pool.until(pool.nodes[0]!.shared.set("database", "eu"));
  await pool.until(pool.nodes[2]!.shared.set("database", "us"));
  await pool.advance("5s");
  for (const [from, to] of [
    [0, 2],
    [0, 4],
    [4, 0],
  ] as const)
    expect(await joinWrongly(pool, from, to)).toEqual(Array(2).fill(expect.stringMatching(refusal)));
  await pool.advance("40s");
  for (const [zone, members] of Object.entries({ eu: [0, 1], us: [2, 3, 4] }))
    for (const i of members) {
      const node = pool.nodes[i]!;
      expect([node.shared.get("database"), node.members().length]).toEqual([zone, members.length]);
    }
  expect((await pool.nodes[1]!.zones()).memberCount).toBe(5);
});

test("members with different tags `zone` and without levels form one pool", async () => {
  const pool = await start(["eu", "us", "asia"].map((zone) => ({ tags: { zone } })));
  await pool.until(pool.nodes[0]!.shared.set("database", "one"));
  await pool.advance("2s");
  for (const node of pool.nodes) expect([node.shared.get("database"), node.members().length]).toEqual(["one", 3]);
});
