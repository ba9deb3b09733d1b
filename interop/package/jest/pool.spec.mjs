// Runs in Jest, as an ES module and through ts-jest. Each file has its own modules, so its first test loads all chunks.
import { expect, jest, test } from "@jest/globals";
import { NodeError } from "hearsay";
import { createClient } from "hearsay/client";
import { expressStore } from "hearsay/rate-limit";
import { plan, planInputs } from "hearsay/sim";
import { createAdapter } from "hearsay/socket.io";
import { createTestPool } from "hearsay/testing";

test("the first test pools start at the same time, and pass a file", async () => {
  const nodes = [{ disk: { "/model": "weights" } }, {}];
  const [pool] = await Promise.all([createTestPool({ disk: "memory", nodes }), createTestPool(1)]);
  await pool.until(pool.nodes[0].publishFile("/model"));
  const { path } = await pool.until(pool.nodes[1].fetchFile("model"));
  expect(new TextDecoder().decode(pool.disk(1).read(path))).toBe("weights");
  await expect(pool.until(pool.nodes[0].request("node-1", "unknown"))).rejects.toBeInstanceOf(NodeError);
});

test("fake timers follow a pool", async () => {
  jest.useFakeTimers();
  const pool = await createTestPool({ nodes: 2, advanceTimers: (ms) => jest.advanceTimersByTimeAsync(ms) });
  setTimeout(() => pool.crash(1), 1000);
  await pool.advance("15s");
  jest.useRealTimers();
  expect(pool.nodes[0].alive()).toEqual([]);
});

test("the other entry points work", async () => {
  const pool = await createTestPool(2);
  const stores = pool.nodes.map((node) => expressStore(node));
  for (const store of stores) store.init({ windowMs: 60_000 });
  await pool.advance("1s");
  await pool.until(stores[0].increment("client"));
  expect(await pool.until(stores[1].increment("client"))).toMatchObject({ totalHits: 2 });
  expect(createAdapter(pool.nodes[0])).toBeInstanceOf(Function);
  expect(createClient("http://agent.invalid").request).toBeInstanceOf(Function);
  expect(plan(planInputs(10))).toBeInstanceOf(Object);
});
