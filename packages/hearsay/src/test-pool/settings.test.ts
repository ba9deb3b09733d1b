/** Tests that the settings of a node reach the protocol, one by one. */

import { expect, test } from "vitest";
import type { HearsayNode } from "../index.ts";
import type { TestNodeOptions } from "./api.ts";
import { createTestPool } from "./test-pool.ts";

async function pair(options: TestNodeOptions, other: TestNodeOptions = options) {
  const pool = await createTestPool({
    nodes: [
      { ...options, name: "a" },
      { ...other, name: "b" },
    ],
  });
  const [a, b] = pool.nodes as [HearsayNode, HearsayNode];
  /** The code of an error, or the result. */
  const outcome = async (act: () => unknown) => {
    try {
      return await pool.until(Promise.resolve(act()));
    } catch (error) {
      return (error as { readonly code: string }).code;
    }
  };
  return { a, b, outcome, pool };
}

test("limits for events, queries and responses", async () => {
  const limits = { userEventSizeLimit: 40, querySizeLimit: 200, queryResponseSizeLimit: 200 };
  const { a, b, outcome, pool } = await pair(limits);
  const results: unknown[] = [];
  b.on("query", async (query) => {
    results.push(await outcome(() => query.respond("x".repeat(300))), await outcome(() => query.respond("x")));
  });
  const read = async (payload: string) => {
    const found: string[] = [];
    for await (const { from } of a.query("q", payload, { timeout: 1000 })) found.push(from);
    return found;
  };
  expect([
    await outcome(() => a.userEvent("e", "x".repeat(50))),
    await outcome(() => a.userEvent("e", "x")),
    await outcome(() => read("x".repeat(250))),
    await outcome(() => read("x")),
  ]).toEqual(["EVENT_TOO_LARGE", undefined, "QUERY_TOO_LARGE", ["b"]]);
  expect(results).toEqual(["RESPONSE_TOO_LARGE", undefined]);
  await pool.close();
});

test("members that have left or failed are forgotten after their times", async () => {
  const options = { config: { reconnectTimeoutMs: 30_000 }, tombstoneTimeoutMs: 90_000 };
  const pool = await createTestPool({ nodes: ["a", "b", "c", "d"].map((name) => ({ ...options, name })) });
  const [a, b] = pool.nodes as [HearsayNode, HearsayNode];
  const removed = new Map<string, number>();
  a.on("member-reap", ({ name }) => removed.set(name, pool.now() - startedAt));
  pool.crash(2);
  await pool.until(b.leave());
  const startedAt = pool.now();
  await pool.advance("2m");
  // Members are checked every 15 seconds.
  for (const [name, limitMs] of [
    ["c", 30_000],
    ["b", 90_000],
  ] as const) {
    expect(removed.get(name)).toBeGreaterThan(limitMs - 3000);
    expect(removed.get(name)).toBeLessThan(limitMs + 18_000);
  }
  await pool.close();
});

test("coordinates, beacons and old protocol versions", async () => {
  const { a, outcome, pool } = await pair({ beaconIntervalMs: 500 }, { coordinates: false, protocol: 2 });
  await pool.advance("20s");
  const value = (name: string) => a.metrics().find((metric) => metric.name === name)!.samples[0]!.value;
  expect(value("hearsay_beacon_receivers_total")).toBeGreaterThan(3);
  expect([a.coordinate("b"), a.member("b")!.capabilities, a.member("b")!.reservedTags]).toEqual([undefined, "", {}]);
  expect([a.coordinate("a") === undefined, pool.nodes[1]!.coordinate("b")]).toEqual([false, undefined]);
  expect(await outcome(() => pool.nodes[1]!.state.set("k", 1))).toBe("UNSUPPORTED");
  await pool.close();
});

test("a pool can be encrypted step by step", async () => {
  const keys = [new Uint8Array(16).fill(1)];
  const plain = await pair({}, { keys, verifyIncoming: false, verifyOutgoing: false });
  expect(plain.a.alive()).toHaveLength(1);
  await plain.pool.close();
  const mixed = await pair({ keys, verifyIncoming: false, verifyOutgoing: false }, { keys });
  const { drops } = mixed.b.stats();
  await mixed.pool.advance("3s");
  // The first one learns that the second one encrypts, and then does so, too.
  expect([mixed.a.alive().length, mixed.b.alive().length, mixed.b.stats().drops]).toEqual([1, 1, drops]);
  await mixed.pool.close();
});
