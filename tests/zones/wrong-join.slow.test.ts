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

test("a member without levels that joins two zones at once enters only one", async () => {
  const pool = await start(["eu", "eu", "us", "us"].map(federated));
  const servers = [...pool.nodes];
  const [joins, events] = [servers.map(() => 0), servers.map((): string[] => [])];
  for (const [i, node] of servers.entries()) {
    node.on("member-join", ({ name }) => name === "script" && joins[i]!++);
    node.on("user-event", ({ name }) => events[i]!.push(name));
  }
  const seeds = servers.map(({ address }) => address);
  const script = await pool.add({ name: "script" });
  const { contacted, failures } = await pool.until(script.join(seeds));
  expect([contacted, failures]).toMatchObject([2, Array(2).fill({ error: expect.stringMatching(refusal) })]);
  await pool.advance("5s");
  for (const [i, zone] of [
    [1, "eu"],
    [3, "us"],
  ] as const)
    await pool.until(servers[i]!.userEvent(zone, ""));
  await pool.advance("40s");
  expect(events).toEqual([["eu"], ["eu"], ["us"], ["us"]]);
  expect(joins).toEqual(script.member("node-0") ? [1, 1, 0, 0] : [0, 0, 1, 1]);
});

test("a seed lists a member without levels as soon as its join has ended", async () => {
  const pool = await start(["eu", "us"].map(federated));
  const [seed, script] = [pool.nodes[0]!, await pool.add({ name: "script" })];
  const listed = await pool.until(script.join([seed.address]).then(() => seed.member("script")));
  expect(listed?.status).toBe("alive");
});

test("members with different tags `zone` and without levels form one pool", async () => {
  const pool = await start(["eu", "us", "asia"].map((zone) => ({ tags: { zone } })));
  await pool.until(pool.nodes[0]!.shared.set("database", "one"));
  await pool.advance("2s");
  for (const node of pool.nodes) expect([node.shared.get("database"), node.members().length]).toEqual(["one", 3]);
});
