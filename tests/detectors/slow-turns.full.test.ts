/** Pools whose event loops take long for each turn: news and failures are known later, and no verdict or warning is wrong. */

import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { describe, expect, test } from "vitest";
import type { MemoryPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";
import { recordingLogger } from "../../packages/node/src/testing/recording-logger.ts";
import { fullOnly } from "../tiers.ts";

async function slowPool(size: number, turnMs: number, options: TestNodeOptions = {}) {
  const { logger, lines } = recordingLogger();
  const pool = await createTestPool({ nodes: Array.from({ length: size }, () => ({ ...options, logger })) });
  await pool.advance("10s");
  const [suspected, failed] = [new Set<string>(), new Set<string>()];
  for (const [index, node] of pool.nodes.entries()) {
    node.on("member-suspect", ({ name }) => suspected.add(name));
    node.on("member-failed", ({ name }) => failed.add(name));
    pool.setTurn(index, turnMs);
  }
  const portAdvice = () =>
    lines.filter(({ level, message }) => level === "warn" && /\bport\b/.test(message)).map(({ message }) => message);
  const codes = (index: number) => pool.nodes[index]!.health().reasons.map(({ code }) => code);
  return { pool, suspected, failed, portAdvice, codes };
}

test.each([200, 400, 800, 1500, 3000, 11_000])(
  "turns of %i ms: news spreads, and no member is accused",
  async (turnMs) => {
    const { pool, suspected, failed, portAdvice } = await slowPool(8, turnMs);
    await pool.advance("2m");
    pool.nodes[0]!.setTags({ version: "2" }).catch(() => {});
    await pool.until(() => pool.nodes.every((node) => node.member("node-0")!.tags.version === "2"), 20 * turnMs);
    expect([...suspected, ...failed, ...portAdvice()]).toEqual([]);
  },
);

describe.each([
  ["a crash", false],
  ["a power loss", true],
])("turns of 0.8 s: %s is known within a minute", (_, powerCut) => {
  test.each<[number, TestNodeOptions]>([
    [2, {}],
    [4, {}],
    [20, {}],
    [5, { hostGraceMs: 500 }],
    [5, { detector: "phi" }],
    [12, { detector: "cut" }],
    [5, { state: false }],
  ])("%i members, %j", async (size, options) => {
    const { pool, failed } = await slowPool(size, 800, options);
    await pool.advance("20s");
    pool.crash(0, { powerCut });
    await pool.until(() => pool.nodes.slice(1).every((node) => node.member("node-0")!.status === "failed"), "60s");
    expect([...failed]).toEqual(["node-0"]);
  });
});

test.each([false, true])(
  "members that never catch up with their packets detect a failure (power loss: %s)",
  async (powerCut) => {
    const { pool, failed } = await slowPool(4, 800);
    const { world } = pool as MemoryPool;
    for (const { machine } of world.nodes) machine.lateness!.noteUnread(true, world.now);
    await pool.advance("20s");
    pool.crash(0, { powerCut });
    await pool.until(() => pool.nodes.slice(1).every((node) => node.member("node-0")!.status === "failed"), "60s");
    expect([...failed]).toEqual(["node-0"]);
  },
);

test("turns of 0.8 s: closed TCP is reported", async () => {
  const { pool, codes } = await slowPool(4, 800, { crashGraceMs: 0 });
  const { world } = pool as MemoryPool;
  world.resetStreams(world.nodes[0]!, "into");
  await pool.until(() => codes(0).includes("tcp-unreachable"), "7m");
  const reason = pool.nodes[0]!.health().reasons.find(({ code }) => code === "tcp-unreachable");
  expect(reason?.message).toMatch(/open TCP port 7946.*run out of file descriptors/);
});

test("turns of 0.8 s: a closed port is reported", async () => {
  const { pool, portAdvice, codes } = await slowPool(4, 800);
  await pool.advance("20s");
  pool.setLink(0, { blocksUdp: true });
  await pool.until(() => codes(0).includes("udp-unreachable"), "3m");
  expect(portAdvice().join()).toContain("open UDP port 7946");
});

test.each([[2, 0], ...fullOnly([3, 0]), [3, 300], ...fullOnly([5, 800])])(
  "%i members with turns of %i ms get no advice about ports in an hour with one percent of loss",
  async (size, turnMs) => {
    const { pool, portAdvice, failed } = await slowPool(size, turnMs);
    for (const index of pool.nodes.keys()) pool.setLink(index, { loss: 0.005 });
    await pool.advance("1h");
    expect([...failed, ...portAdvice()]).toEqual([]);
  },
);

test.each([2, 3, 8])("blocked UDP is logged in a pool of %i", async (size) => {
  const { pool, portAdvice } = await slowPool(size, 0);
  pool.setLink(0, { blocksUdp: true });
  await pool.until(() => portAdvice().some((line) => line.includes("is reachable over TCP but not over UDP")), "15s");
});

test("lasting lateness is a warning and a metric, which end with it", async () => {
  const { pool, codes } = await slowPool(3, 0);
  const node = pool.nodes[0]!;
  const seconds = () => node.metrics().find(({ name }) => name === "hearsay_lateness_seconds")!.samples[0]!.value;
  pool.pause(0, "3s");
  await pool.advance("4s");
  expect(seconds()).toBeGreaterThan(1.5);
  expect(codes(0)).toEqual([]);
  pool.setTurn(0, 800);
  await pool.advance("30s");
  const reason = { code: "late", severity: "warning", message: expect.stringContaining("event loop") };
  expect(node.health()).toEqual({ live: true, ready: true, reasons: [reason] });
  expect(codes(1)).toEqual([]);
  pool.setTurn(0, 0);
  await pool.advance("12s");
  expect([codes(0), seconds()]).toEqual([[], 0]);
});

test("a program that gives commands in each long turn does not stop its node's gossip", async () => {
  const { pool } = await slowPool(4, 1500, { state: false });
  for (let version = 1; version <= 100; version++) {
    for (const node of pool.nodes) node.setTags({ version: String(version) }).catch(() => {});
    await pool.advance(400);
  }
  // Gossip reaches three members in one turn, which each reads in its next turn.
  for (const { tags } of pool.nodes[0]!.members()) expect(Number(tags.version)).toBeGreaterThan(80);
});
