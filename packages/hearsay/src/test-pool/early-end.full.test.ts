/** Nodes that end at any moment, and several times at once: all their calls settle, and no timer remains. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeEach, expect, test, vi } from "vitest";
import type { HearsayNode } from "../index.ts";
import type { TestNodeOptions } from "./api.ts";
import { SimulatedHost } from "./simulated-host.ts";
import { createTestPool } from "./test-pool.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-early-end-"));
afterAll(() => rmSync(folder, { recursive: true }));

/** Where the timers were set that have neither fired nor been cleared. */
const timers = new Map<unknown, string>();
beforeEach(() => {
  timers.clear();
  const { setTimer, clearTimer } = SimulatedHost.prototype;
  vi.spyOn(SimulatedHost.prototype, "setTimer").mockImplementation(function (this: SimulatedHost, wake, delayMs) {
    const act = () => {
      timers.delete(timer);
      wake();
    };
    const timer = setTimer.call(this, act, delayMs);
    // One without a delay is a turn of the event loop.
    if (delayMs > 0) timers.set(timer, `${delayMs} ms ${new Error().stack!.split("\n").slice(4, 7).join()}`);
    return timer;
  });
  vi.spyOn(SimulatedHost.prototype, "clearTimer").mockImplementation(function (this: SimulatedHost, timer) {
    timers.delete(timer);
    clearTimer.call(this, timer);
  });
});
afterEach(() => vi.restoreAllMocks());

async function all(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items);
}

/** Calls of all kinds, most of which have not ended when the node does. */
const work = (node: HearsayNode): readonly Promise<unknown>[] => [
  node.join(["10.0.0.1", "10.9.9.9"]),
  node.setTags({ ...node.local().tags, role: "x" }),
  node.userEvent("e", "", { scope: "all" }),
  node.state.set("k", 1),
  node.shared.set("k", 1),
  node.shared.set("k", 1, { scope: "all" }),
  node.counter("n").add(1),
  node.channel("c", { scope: "all" }).publish(1),
  all(node.channel("d").subscribe()),
  all(node.query("q", "", { scope: "all" })),
  all(node.events()),
  node.keys.list(),
  node.forceLeave("node-9"),
  node.zones(),
  node.files(),
  node.fetchFile("unknown"),
  node.fetchFile("large"),
  node.rollout("app", { version: "1", apply: () => new Promise(() => {}) }),
];

const ends: readonly ((node: HearsayNode) => readonly Promise<unknown>[])[] = [
  (node) => [node.close()],
  (node) => [node.leave()],
  (node) => [node.close(), node.close(), node.leave()],
  (node) => [node.leave(), node.leave(), node.close()],
  (node) => [...work(node), node.close()],
  (node) => [...work(node), node.leave()],
  (node) => [...work(node), node.leave(), node.close()],
];

const options = (zone: string): TestNodeOptions => ({
  tags: { zone },
  levels: { bridges: 2 },
  devices: true,
  files: { folder: mkdtempSync(join(folder, "node-")), downloadRate: 1000 },
});

test.each([0, 12_000])("%s ms after the start", async (ms) => {
  const pool = await createTestPool({ nodes: [options("eu"), options("us")] });
  const [first] = pool.nodes as [HearsayNode];
  const large = join(folder, "large");
  writeFileSync(large, new Uint8Array(1_000_000));
  // This also loads the code of files. Otherwise virtual time would pass meanwhile.
  await pool.until(first.publishFile(large));
  await pool.until(first.rollout("app", { version: "1", apply() {} }));
  await pool.until(first.rollouts.start("app", "2", { stages: [1] }));
  const nodes: HearsayNode[] = [];
  for (const _ of ends) nodes.push(await pool.add(options("eu")));
  /** Numbers of the calls that have not settled. */
  const open = new Set<number>();
  let calls = 0;
  const note = (promises: readonly Promise<unknown>[]) => {
    for (const promise of promises) {
      const call = calls++;
      open.add(call);
      const settle = () => void open.delete(call);
      promise.then(settle, settle);
    }
  };
  for (const node of nodes.slice(0, 3)) note(work(node));
  await pool.advance(ms);
  for (const [i, node] of nodes.entries()) note(ends[i]!(node));
  await pool.until(() => open.size === 0, "2m").catch(() => {});
  expect([...open]).toEqual([]);
  await pool.close();
  expect([...timers.values()]).toEqual([]);
});

test("during the start", async () => {
  const pool = await createTestPool({ nodes: [options("eu"), options("us")] });
  // The seeds do not answer.
  pool.partition([0, 1]);
  const started = pool.add(options("eu")).then(
    () => "started",
    ({ code }) => code,
  );
  await pool.advance(1000);
  expect(timers.size).toBeGreaterThan(0);
  await pool.close();
  expect(await started).toBe("ABORTED");
  expect([...timers.values()]).toEqual([]);
});
