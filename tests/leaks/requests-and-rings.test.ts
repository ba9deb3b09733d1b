/** What callers and callees keep of requests that have ended, and of rings that only a caller has named. */
import { getEventListeners } from "node:events";
import { NodeRequests } from "@hearsay/features/requests/node/node-requests";
import type { HearsayNode, NodeError } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { tableSizes } from "../table-sizes.ts";

/** Seven tags, whose subsets name 128 rings. */
const tags = Object.fromEntries([..."abcdefg"].map((key) => [key, "1"]));

async function setUp() {
  const pool = await createTestPool({ nodes: [{ name: "caller" }, { name: "callee", tags }] });
  onTestFinished(() => pool.close());
  const [caller, callee] = pool.nodes as [HearsayNode, HearsayNode];
  callee.handle("echo", (value) => value);
  return { pool, caller, callee };
}

/** The tables that a method reaches through closures, plain tables and `NodeRequests`. */
function tablesOf(method: object): Record<string, number> {
  const isLeftOut = (value: object) =>
    ![Object, Map, Set, Array, NodeRequests].some((kind) => value.constructor === kind);
  return Object.fromEntries(tableSizes(method, isLeftOut, true));
}

test("a request leaves nothing behind, however it ends", async () => {
  const { pool, caller, callee } = await setUp();
  callee.handle("throw", () => Promise.reject(new Error("no")));
  callee.handle("wait", (_, { signal }) => new Promise((resolve) => signal.addEventListener("abort", resolve)));
  const { signal } = new AbortController();
  const aborting = new AbortController();
  const calls = [
    caller.request("callee", "echo", "replied", { signal }),
    caller.request("callee", "throw", null, { signal }),
    caller.request("callee", "unknown", null, { signal }),
    caller.request("nobody", "echo", null, { signal }),
    caller.request("callee", "wait", null, { signal, timeoutMs: 500 }),
    caller.request("callee", "wait", null, { signal: aborting.signal }),
  ];
  const ends = Promise.all(calls.map((call) => call.catch((error: NodeError) => error.code)));
  await pool.advance("100ms");
  aborting.abort();
  expect(await pool.until(ends)).toEqual([
    "replied",
    "HANDLER_FAILED",
    "NO_HANDLER",
    "UNKNOWN_MEMBER",
    "TIMED_OUT",
    "ABORTED",
  ]);
  await pool.advance("1s");
  expect([signal, aborting.signal].flatMap((one) => getEventListeners(one, "abort"))).toEqual([]);
  for (const node of [caller, callee]) {
    expect(tablesOf(node.request)).toMatchObject({
      "NodeRequests.#calls": 0,
      "NodeRequests.#jobs": 0,
      "NodeRequests.#commands": 0,
    });
  }
});

test("a callee keeps 100 of the rings that callers name, and answers for all of them", async () => {
  const { pool, caller, callee } = await setUp();
  const rings = Array.from({ length: 127 }, (_, i) => {
    const subset = Object.entries(tags).filter((_, bit) => ((i + 1) >> bit) & 1);
    return caller.ring(Object.fromEntries(subset));
  });
  const replies = await pool.until(Promise.all(rings.map((ring, i) => ring.request("key", "echo", i))));
  expect(replies).toEqual(rings.map((_, i) => i));
  expect([caller, callee].map((node) => tablesOf(node.ring)["closure.rings"])).toEqual([127, 100]);
});
