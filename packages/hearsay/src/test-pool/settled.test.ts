/** A new test pool meets a failure as a pool does that has run for a while. */
import { expect, test } from "vitest";
import type { HearsayNode } from "../index.ts";
import { createTestPool } from "./index.ts";

test.each([2, 3, 5])("a new pool of %i detects a crash within half a second", async (nodes) => {
  await using pool = await createTestPool(nodes);
  pool.crash(1);
  await pool.advance(500);
  expect(pool.nodes[0]!.member("node-1")?.status).toBe("failed");
});

test.each([3, 5])("a new pool of %i with hostGraceMs detects a power cut without a suspicion", async (count) => {
  await using pool = await createTestPool({ nodes: new Array(count).fill({ hostGraceMs: 1000 }) });
  pool.crash(1, { powerCut: true });
  await pool.advance("2s");
  expect(pool.nodes[0]!.member("node-1")?.status).toBe("failed");
});

test("a write with wait resolves after a crash in a new pool of two", async () => {
  await using pool = await createTestPool(2);
  const node = pool.nodes[0]!;
  pool.crash(1);
  await pool.advance("30s");
  await pool.until(node.shared.set("maintenance", true, { wait: true }));
  expect(node.shared.get("maintenance")).toBe(true);
});

test("a link that gets its delay in a new pool counts as distant", async () => {
  await using pool = await createTestPool({ nodes: [{ compression: false }, { compression: false }] });
  const [far, near] = pool.nodes as [HearsayNode, HearsayNode];
  pool.setLink(0, { delayMs: 300 });
  const messages = near.channel("news").subscribe();
  let received = 0;
  void (async () => {
    for await (const _ of messages) received++;
  })();
  await pool.advance("8s");
  for (let i = 0; i < 300; i++) void far.channel("news").publish("x".repeat(1000));
  // A leave gives a near member only 0.4 s for an answer.
  await pool.until(far.leave());
  await pool.advance("5s");
  expect(received).toBe(300);
});
