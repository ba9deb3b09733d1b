/** A query of all zones gets the answer of every member. */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

const levels = { bridges: 0 };

/** Two members in eu, of which the first is the bridge, and some in us. The members in us answer. */
async function start(inUs: number, answer = "here"): Promise<TestPool> {
  const zones = ["eu", "eu", ...Array<string>(inUs).fill("us")];
  const pool = await createTestPool({ nodes: zones.map((zone) => ({ tags: { zone }, levels })) });
  onTestFinished(() => pool.close());
  for (const node of pool.nodes.slice(2)) node.on("query", (query) => void query.respond(answer));
  return pool;
}

async function countAnswers(node: HearsayNode, timeout?: number): Promise<number> {
  const senders = new Set<string>();
  for await (const { from } of node.query("who", "", { scope: "all", ...(timeout && { timeout }) })) senders.add(from);
  return senders.size;
}

test("the members of another zone answer with a long payload", async () => {
  const pool = await start(3, "x".repeat(960));
  expect(await pool.until(countAnswers(pool.nodes[1]!))).toBe(3);
});

test("a hundred queries at once get all answers", async () => {
  const pool = await start(2);
  const counts = await pool.until(Promise.all(Array.from({ length: 100 }, () => countAnswers(pool.nodes[1]!, 10_000))));
  expect(counts).toEqual(Array(100).fill(2));
});

test("a query beyond the limit runs in no zone", async () => {
  const pool = await start(1);
  const node = pool.nodes[1]!;
  const names = new Set<string>();
  node.on("query", ({ name }) => void names.add(name));
  for (let i = 0; i < 1024; i++) {
    const call = new AbortController();
    node.query("ended", "", { scope: "all", signal: call.signal });
    call.abort();
  }
  await expect(pool.until(countAnswers(node))).rejects.toMatchObject({ code: "TOO_MANY_QUERIES" });
  await pool.advance(1);
  expect([...names]).toEqual(["ended"]);
});

test("a query outlasts a short cut between the zones", async () => {
  const pool = await start(2);
  pool.partition([0, 1]);
  const counted = countAnswers(pool.nodes[1]!, 10_000);
  await pool.advance("3s");
  pool.heal();
  expect(await pool.until(counted)).toBe(2);
});

test("a member gets the answers right after its start", async () => {
  const pool = await start(2);
  const node = await pool.add({ tags: { zone: "eu" }, levels });
  expect(await pool.until(countAnswers(node))).toBe(2);
});
