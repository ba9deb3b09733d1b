/** After a pause that can cause a verdict, a member is the last resort until it has the pool's data. */
import type { HearsayNode } from "hearsay";
import { schedule } from "hearsay/app";
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { SimulatedHost } from "../../packages/hearsay/src/test-pool/simulated-host.ts";
import { valueFor } from "../node-swarm/checker.ts";

const tags = { role: "worker" };
const keys = Array.from({ length: 30 }, (_, i) => `key/${i}`);
const namesOf = (members: readonly { readonly name: string }[]) => members.map(({ name }) => name);
const shareOf = (node: HearsayNode) => keys.filter((key) => node.ring(tags).owner(key)?.name === node.name);

async function workers(count: number, options: TestNodeOptions = {}): Promise<TestPool> {
  const pool = await createTestPool({ nodes: new Array(count).fill({ ...options, tags }) });
  await pool.advance("5s");
  return pool;
}

/** Pauses members, runs `write` shortly before the end, and returns at the last moment of the pause. */
async function pauseFor(pool: TestPool, paused: readonly number[], ms: number, write: () => unknown = () => {}) {
  for (const index of paused) pool.pause(index, ms);
  const endsAt = pool.now() + ms;
  await pool.advance(ms - 500);
  void write();
  await pool.advance(endsAt - pool.now() - 1);
}

/** Writes more than a few packets hold. */
function writeAll(node: HearsayNode): void {
  for (const [i, key] of keys.entries()) void node.shared.set(key, valueFor(i, 1000));
  void node.counter("runs").add(1);
}

const hasAll = (node: HearsayNode) => node.shared.count() === keys.length && node.counter("runs").value() === 1n;

test.each([
  { paused: [2], seconds: 5.1 },
  { paused: [2], seconds: 30 },
  { paused: [1, 2], seconds: 30 },
  { paused: [2], seconds: 120 },
])("members $paused own no key after $seconds s until they have the data", async ({ paused, seconds }) => {
  await using pool = await workers(4);
  const resumed = paused.map((index) => pool.nodes[index]!);
  const shares = resumed.map(shareOf);
  pool.setLink(2, { bytesPerSecond: 50_000 });
  await pauseFor(pool, paused, seconds * 1000, () => writeAll(pool.nodes[0]!));
  await pool.until(() => {
    for (const node of resumed) {
      expect(namesOf(node.owners("key", 9, tags))).toEqual(namesOf(node.ring(tags).owners("key", 9)));
      if (shareOf(node).length > 0) expect(hasAll(node)).toBe(true);
    }
    return resumed.every((node) => shareOf(node).length > 0);
  }, "4s");
  await pool.advance("2s");
  expect(resumed.map(shareOf)).toEqual(shares);
});

test.each([2, 3, 8])("the peers have given its keys back when one of %i members takes them", async (count) => {
  await using pool = await workers(count);
  const [node, ...peers] = pool.nodes.toReversed() as [HearsayNode, ...HearsayNode[]];
  await pauseFor(pool, [count - 1], 30_000);
  await pool.until(() => shareOf(node).length > 0, "1s");
  expect(peers.flatMap(shareOf).filter((key) => shareOf(node).includes(key))).toEqual([]);
});

test.each(["reads", "writes"])("a loop that %s, and blocks between its lookups, keeps its keys", async (kind) => {
  await using pool = await workers(3);
  const node = pool.nodes[2]!;
  const share = shareOf(node);
  pool.pause(2, 9000);
  for (let step = 0; step < 7; step++) {
    await pool.advance(1200);
    if (kind === "writes") void node.shared.set("step", step);
    expect(shareOf(node)).toEqual(share);
  }
  await pool.until(() => shareOf(node).length === 0, "1s");
  await pool.until(() => shareOf(node).length === share.length, "4s");
});

test("after a long computation a member keeps its keys, but its job reads no old data", async () => {
  Object.assign(SimulatedHost.prototype, { measureFreeze: () => () => false });
  onTestFinished(() => void Reflect.deleteProperty(SimulatedHost.prototype, "measureFreeze"));
  await using pool = await workers(3);
  const node = pool.nodes[2]!;
  const share = shareOf(node);
  const reads: boolean[] = [];
  schedule(node, "report", { everyMs: 1000 }, () => void reads.push(hasAll(node)));
  await pool.advance("3s");
  pool.setLink(2, { bytesPerSecond: 20_000 });
  await pauseFor(pool, [2], 30_000, () => {
    reads.length = 0;
    writeAll(pool.nodes[0]!);
  });
  await pool.until(() => {
    expect(shareOf(node)).toEqual(expect.arrayContaining(share));
    expect(keys.filter((key) => node.owner(key, tags)!.name === node.name)).toEqual(shareOf(node));
    return reads.length > 0;
  }, "2m");
  expect(reads).toEqual([true]);
});

test("the ring reports both changes", async () => {
  await using pool = await workers(3);
  const node = pool.nodes[2]!;
  const [key] = shareOf(node) as [string];
  const changes: unknown[] = [];
  node.ring(tags).on("change", ({ added, removed, previousOwner }) => {
    changes.push({ added, removed, wasOwner: previousOwner(key)!.name === node.name });
  });
  await pauseFor(pool, [2], 30_000);
  await pool.advance("2s");
  expect(changes).toEqual([
    { added: [], removed: [node.name], wasOwner: true },
    { added: [node.name], removed: [], wasOwner: false },
  ]);
});

test.each([false, true])("a request's handler reads no old data; with onRelease: %s", async (hasListener) => {
  await using pool = await workers(3);
  const node = pool.nodes[2]!;
  for (const one of pool.nodes) {
    if (hasListener) one.ring(tags).onRelease(() => {});
    one.handle("read", () => hasAll(one));
  }
  await pool.advance("2s");
  const [key] = shareOf(node) as [string];
  pool.setLink(2, { bytesPerSecond: 20_000 });
  await pauseFor(pool, [2], 30_000, () => writeAll(pool.nodes[0]!));
  await pool.until(() => pool.nodes[0]!.member(node.name)!.state === "alive");
  expect(hasAll(node)).toBe(false);
  expect(await pool.until(pool.nodes[0]!.ring(tags).request(key, "read"))).toBe(true);
});

test.each([10_000, 5000])("a job reads no old data at %i bytes a second", async (bytesPerSecond) => {
  await using pool = await workers(3);
  const node = pool.nodes[2]!;
  const reads: boolean[] = [];
  schedule(node, "report", { everyMs: 1000 }, () => void reads.push(hasAll(node)));
  await pool.advance("3s");
  pool.setLink(2, { bytesPerSecond });
  await pauseFor(pool, [2], 30_000, () => {
    reads.length = 0;
    writeAll(pool.nodes[0]!);
  });
  await pool.until(() => reads.length > 0, "2m");
  expect(reads).toEqual([true]);
});

test("a member catches up with the keys of all zones", async () => {
  const zone = (name: string) => ({ levels: {}, tags: { ...tags, zone: name } });
  await using pool = await createTestPool({ nodes: [zone("a"), zone("a"), zone("a"), zone("b")] });
  const node = pool.nodes[2]!;
  const all = { scope: "all" } as const;
  await pool.until(pool.nodes[3]!.shared.set("mark", "old", all));
  await pool.until(() => node.shared.get("mark", all) === "old");
  await pauseFor(pool, [2], 30_000, () => pool.nodes[3]!.shared.set("mark", "new", all));
  await pool.until(() => shareOf(node).length > 0, "3s");
  expect(node.shared.get("mark", all)).toBe("new");
});

test("a suspension of the machine, which the monotonic clock omits, is a pause", async () => {
  const suspendedMs = function (this: SimulatedHost) {
    return this.clockOffsetMs;
  };
  Object.assign(SimulatedHost.prototype, { suspendedMs });
  onTestFinished(() => void Reflect.deleteProperty(SimulatedHost.prototype, "suspendedMs"));
  await using pool = await workers(3);
  const node = pool.nodes[2]!;
  const share = shareOf(node);
  pool.setClock(2, "30s");
  expect(shareOf(node)).toEqual([]);
  await pool.advance("2s");
  expect(shareOf(node)).toEqual(share);
});

test.each<[string, (pool: TestPool) => void]>([
  ["a stall of 3.9 s", (pool) => pool.pause(2, 3900)],
  ["a step of the clock", (pool) => pool.setClock(2, "1h")],
  ["a busy event loop", (pool) => pool.setTurn(2, 1000)],
])("%s changes no owner", async (_, disturb) => {
  await using pool = await workers(3);
  const node = pool.nodes[2]!;
  const share = shareOf(node);
  disturb(pool);
  for (let step = 0; step < 100; step++) {
    await pool.advance(50);
    expect(shareOf(node)).toEqual(share);
  }
});

test.each<[string, number, (pool: TestPool) => void]>([
  ["its peers have lost power", 5000, (pool) => [0, 1].map((index) => pool.crash(index, { powerCut: true }))],
  ["all members have paused", 2000, (pool) => [0, 1].map((index) => pool.pause(index, 30_000))],
])("a member owns keys again if %s, within %i ms", async (_, limitMs, disturb) => {
  await using pool = await workers(3);
  disturb(pool);
  await pauseFor(pool, [2], 30_000);
  expect(shareOf(pool.nodes[2]!)).toEqual([]);
  await pool.until(() => shareOf(pool.nodes[2]!).length > 0, limitMs);
  expect(pool.nodes[2]!.health().ready).toBe(true);
});

test("the only member of a ring keeps its keys", async () => {
  await using pool = await createTestPool({ nodes: [{}, { tags }] });
  await pauseFor(pool, [1], 30_000);
  expect(shareOf(pool.nodes[1]!)).toEqual(keys);
});
