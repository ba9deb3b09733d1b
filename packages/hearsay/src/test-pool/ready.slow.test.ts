/** A node that joins a pool is ready when it has the shared keys and counters of that pool. */

import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import type { HearsayNode } from "../index.ts";
import type { TestNodeOptions, TestPool } from "./api.ts";
import { createTestPool } from "./test-pool.ts";

function logged() {
  const warnings: string[] = [];
  const warn = (fields: object, message: string) => {
    if ("condition" in fields && fields.condition === "not-synced") warnings.push(message);
  };
  return { warnings, logger: { trace() {}, debug() {}, info() {}, warn, error: warn } };
}

/** Resolves at the first moment at which the node is ready, to the virtual time until then: ms. */
async function untilReady(pool: TestPool, node: HearsayNode): Promise<number> {
  const from = pool.now();
  await pool.until(() => node.health().ready);
  return pool.now() - from;
}

const codes = (node: HearsayNode) => node.health().reasons.map(({ code }) => code);

test.each<[string, TestNodeOptions, number, number]>([
  ["one key and counter", {}, 1, 10],
  ["many keys and counters", {}, 300, 100],
  ["more keys than fit one stream", { state: { maxStreamBytes: 100_000 } }, 20, 30_000],
  ["signed claims", { signedClaims: "enforce" }, 50, 10],
])("members that join together have all data when they are ready: %s", async (_, options, count, size) => {
  const { warnings, logger } = logged();
  await using pool = await createTestPool({ nodes: [options, options, options] });
  const names = Array.from({ length: count }, (_, i) => `name ${i}`);
  for (const name of names) await pool.nodes[0]!.shared.set(name, "x".repeat(size));
  for (const node of pool.nodes) for (const name of names) await node.counter(name).add(1);
  const hasAll = (node: HearsayNode) =>
    names.every((name) => node.shared.get(name) !== undefined && node.counter(name).value() === 3n);
  await pool.advance("20s");
  expect(pool.nodes.map(hasAll)).toEqual([true, true, true]);
  const waiting = new Set<HearsayNode>();
  const verdicts: boolean[] = [];
  const judge = () => {
    for (const node of waiting) if (node.health().ready && waiting.delete(node)) verdicts.push(hasAll(node));
    return waiting.size === 0;
  };
  for (let i = 0; i < 3; i++) {
    waiting.add(await pool.add({ ...options, logger }, { wait: false }));
    judge();
  }
  await pool.until(judge);
  expect([verdicts, warnings]).toEqual([[true, true, true], []]);
});

test("a member gets ready while the others keep writing and counting", async () => {
  const { warnings, logger } = logged();
  await using pool = await createTestPool(3);
  const writers = [...pool.nodes];
  const write = () => {
    for (const node of writers) void node.counter("hits").add(1);
    for (const node of writers) void node.shared.set("hot", pool.now());
  };
  write();
  await pool.advance("5s");
  const node = await pool.add({ logger }, { wait: false });
  while (!node.health().ready) {
    write();
    await pool.advance(2);
  }
  expect(node.counter("hits").value()).toBeGreaterThanOrEqual(3);
  expect([node.shared.get("hot") !== undefined, warnings]).toEqual([true, []]);
});

test("a rolling restart that waits for ready() loses nothing, and the others stay ready", async () => {
  await using pool = await createTestPool(3);
  await pool.nodes[0]!.shared.set("kept", true);
  await pool.nodes[0]!.counter("hits").add(7);
  await pool.advance("5s");
  for (let step = 0; step < 30; step++) {
    const node = await pool.restart(step % 3, { wait: false });
    expect(pool.nodes.filter((one) => one !== node).map((one) => one.health().ready)).toEqual([true, true]);
    await pool.until(node.ready());
    expect([node.shared.get("kept"), node.counter("hits").value()]).toEqual([true, 7n]);
  }
});

test("members that all start together get ready without a warning", async () => {
  const { warnings, logger } = logged();
  await using pool = await createTestPool({ nodes: new Array<TestNodeOptions>(8).fill({ logger }) });
  expect(pool.nodes.flatMap(codes)).toEqual([]);
  for (const index of pool.nodes.keys()) pool.crash(index);
  for (const index of pool.nodes.keys()) await pool.restart(index, { wait: false });
  await pool.until(() => pool.nodes.every((node) => node.health().ready));
  expect(warnings).toEqual([]);
});

test("a member is ready at once if no other member has replicated state", async () => {
  await using pool = await createTestPool({ nodes: [{ state: false }, { state: false }] });
  expect((await pool.add({}, { wait: false })).health().ready).toBe(true);
  expect((await pool.add({ state: false }, { wait: false })).health().ready).toBe(true);
});

test("without an answer a member is ready after 10 s, with a warning", async () => {
  const { warnings, logger } = logged();
  await using pool = await createTestPool(2);
  const node = await pool.add({ logger }, { wait: false });
  pool.partition([0, 1], [2]);
  expect(codes(node)).toEqual(["syncing"]);
  expect(await untilReady(pool, node)).toBeCloseTo(10_000, -3);
  expect(warnings).toEqual([
    expect.stringContaining("no ready member has sent a full copy of the shared keys and counters"),
  ]);
});

test.each(["15s", "5m"])("a member that has stopped waiting says so until it has the data, %s later", async (cut) => {
  await using pool = await createTestPool(2);
  await pool.nodes[0]!.shared.set("kept", true);
  await pool.nodes[0]!.counter("hits").add(7);
  await pool.advance("5s");
  const node = await pool.add({}, { wait: false });
  pool.partition([0, 1], [2]);
  await pool.advance(cut);
  expect([node.health().ready, codes(node).includes("not-synced")]).toEqual([true, true]);
  pool.heal();
  await pool.until(() => !codes(node).includes("not-synced"), "3m");
  expect([node.shared.get("kept"), node.counter("hits").value()]).toEqual([true, 7n]);
});

/** 8 kB that cannot be compressed. */
const noise = (seed: number) => createHash("shake256", { outputLength: 6000 }).update(`${seed}`).digest("base64");

test.each([1, 3])("a member waits for keys that arrive slowly from %i members", async (count) => {
  const { warnings, logger } = logged();
  await using pool = await createTestPool(count);
  for (let i = 0; i < 400; i++) await pool.nodes[0]!.shared.set(`key ${i}`, noise(i));
  await pool.advance("1m");
  for (let i = 0; i < count; i++) pool.setLink(i, { bytesPerSecond: 200_000 });
  const node = await pool.add({ logger }, { wait: false });
  const from = pool.now();
  await pool.until(node.ready(), "2m");
  expect(pool.now() - from).toBeGreaterThan(10_000);
  expect([[...node.shared.entries()].length, warnings]).toEqual([400, []]);
});

test("members whose proofs do not arrive are waited for like their data", async () => {
  const { warnings, logger } = logged();
  await using pool = await createTestPool({ nodes: [{ signedClaims: "enforce" }] });
  const node = await pool.add({ signedClaims: "enforce", logger }, { wait: false });
  pool.partition([0], [1]);
  expect([node.alive(), codes(node)]).toEqual([[], ["syncing"]]);
  expect(await untilReady(pool, node)).toBeCloseTo(10_000, -3);
  expect(warnings).toHaveLength(1);
});

test("the data of a member that is not ready is not enough while other members do not answer", async () => {
  await using pool = await createTestPool(3);
  pool.partition([0], [1, 2]);
  await pool.nodes[0]!.shared.set("kept", true);
  const b = await pool.restart(1, { wait: false });
  const c = await pool.restart(2, { wait: false });
  await pool.advance("2s");
  expect([codes(b), codes(c)].map((list) => list[0])).toEqual(["syncing", "syncing"]);
  pool.heal();
  await untilReady(pool, c);
  expect(c.shared.get("kept")).toBe(true);
});

test("ready() ends with its signal, and with its node", async () => {
  await using pool = await createTestPool(1);
  const node = await pool.add({}, { wait: false });
  const stop = new AbortController();
  const calls = Promise.allSettled([node.ready({ signal: stop.signal }), node.ready()]);
  stop.abort();
  await node.close();
  expect(await calls).toMatchObject([{ reason: { code: "ABORTED" } }, { reason: { code: "CLOSED" } }]);
});

test.each(["off", "enforce"] as const)("a source's leave ends the wait (signed claims: %s)", async (signedClaims) => {
  const { warnings, logger } = logged();
  await using pool = await createTestPool({ nodes: [{ signedClaims }] });
  const old = pool.nodes[0]!;
  await old.shared.set("kept", true);
  await pool.advance("5s");
  pool.setLink(0, { delayMs: 20 });
  const node = await pool.add({ signedClaims, logger }, { wait: false });
  await pool.until(() => old.alive().length > 0 && node.alive().length > 0);
  await pool.until(old.leave({ timeoutMs: 8500 }));
  await pool.until(node.ready(), "1s");
  expect(node.shared.get("kept")).toBe(true);
  expect(warnings).toEqual([expect.stringContaining(`"node-0" left before this node could confirm`)]);
  expect(node.health().reasons).toContainEqual({ code: "not-synced", severity: "warning", message: warnings[0] });
});

test("a source's leave does not end the wait for a silent member", async () => {
  await using pool = await createTestPool(2);
  const node = await pool.add({}, { wait: false });
  pool.partition([1]);
  await pool.until(pool.nodes[0]!.leave({ timeoutMs: 1000 }));
  await pool.advance("8s");
  expect(codes(node)).toContain("syncing");
});

test.each([
  ["leaves", 1],
  ["crashes", 1],
  ["is cut off", 4],
])("a joiner is synced if its source %s just after the fetch: %i holders", async (ending, holders) => {
  const delayMs = 50;
  async function join() {
    const pool = await createTestPool(holders);
    await pool.nodes[0]!.shared.set("key", 1);
    await pool.advance("3s");
    for (let i = 0; i < holders; i++) pool.setLink(i, { delayMs });
    const joiner = await pool.add({}, { wait: false });
    return { pool, joiner, addedAt: pool.now(), [Symbol.asyncDispose]: () => pool.close() };
  }
  await using calm = await join();
  await calm.pool.until(calm.joiner.ready());
  const startMs = calm.pool.now() - calm.addedAt;

  // The same start again. The source ends while the joiner's last question is on its way.
  await using second = await join();
  const { pool, joiner } = second;
  await pool.advance(startMs - 1.5 * delayMs);
  expect([joiner.shared.get("key"), codes(joiner)]).toEqual([1, ["syncing"]]);
  if (ending === "leaves") void pool.nodes[0]!.leave();
  else if (ending === "crashes") pool.crash(0);
  else pool.partition([holders]);
  await pool.until(joiner.ready(), "15s");
  expect(codes(joiner)).not.toContain("not-synced");
});
