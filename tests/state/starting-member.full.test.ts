/** Keys and counters on a member that has just started: for the clients of an agent, and for programs. Time is virtual. */
import { COUNTER_OPERATIONS } from "@hearsay/features/counters/operations";
import { STATE_OPERATIONS } from "@hearsay/features/state/operations";
import { LocalPort } from "@hearsay/node/port/local-port";
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import { describe, expect, test, vi } from "vitest";

const keys = STATE_OPERATIONS.operations;
const counters = COUNTER_OPERATIONS.operations;
const stateFile = "/data/state";
const silent = { trace() {}, debug() {}, info() {}, warn() {}, error() {} };

/** Fits the input of every operation. */
const input = {
  key: "mode",
  name: "visits",
  prefix: "",
  scope: "zone",
  member: "",
  shared: true,
  initial: true,
  after: "",
  afterMember: "",
  afterKey: "",
} as const;

const callOf = (node: HearsayNode, signal = new AbortController().signal) => ({ node, signal }) as never;

/** The data is written while the second member is down, unless that member `hasData`. */
async function startPool(options: TestNodeOptions = {}, hasData = false): Promise<TestPool> {
  const pool = await createTestPool({ disk: "memory", nodes: [{ name: "seed" }, { logger: silent, ...options }] });
  const [seed, other] = pool.nodes as [HearsayNode, HearsayNode];
  if (!hasData) await pool.until(other.leave());
  await Promise.all([seed.shared.set("mode", "off"), seed.state.set("mode", "own"), seed.counter("visits").add(7)]);
  await pool.advance("5s");
  if (hasData) await pool.until(other.leave());
  await pool.advance("40s");
  return pool;
}

/** Restarts the second member as an agent starts its node: without a join. */
async function startAgent(pool: TestPool): Promise<HearsayNode> {
  const { open } = LocalPort;
  using _ = vi
    .spyOn(LocalPort, "open")
    .mockImplementation((features, settings, ...rest) =>
      open(features, Object.assign(settings, { lazySeeds: true }), ...rest),
    );
  return await pool.restart(1, { wait: false });
}

const join = (node: HearsayNode) => node.join(["10.0.0.1:7946"]).catch(() => {});

async function durationOf(pool: TestPool, answer: unknown): Promise<number> {
  const began = pool.now();
  await pool.until(Promise.allSettled([answer]));
  return pool.now() - began;
}

describe("a joining agent", () => {
  test.each([{}, { stateFile }])("answers all reads with the pool's data: %j", async (options) => {
    await using pool = await startPool(options);
    const node = await startAgent(pool);
    const call = callOf(node);
    const keysAtOpen = ({ stream }: typeof keys.watchShared | typeof keys.watchOwn, lastEventId?: string) =>
      new Promise((resolve) => {
        const events = { position: undefined, open: () => resolve(node.shared.count()), send: async () => {} };
        void stream(call, { ...input, initial: lastEventId === undefined }, events, lastEventId);
      });
    const reads = [
      [keys.get.run(call, input), { value: "off" }],
      [keys.getShared.run(call, input), { value: "off" }],
      [keys.getOwn.run(call, { ...input, member: "seed" }), { value: "own" }],
      [keys.list.run(call, input), { entries: [{ Key: "mode" }] }],
      [keys.listShared.run(call, input), { entries: [{ value: "off" }] }],
      [keys.listOwn.run(call, input), { entries: [{ value: "own" }] }],
      [Promise.resolve(keys.watch.open(call, input)).then(() => node.shared.count()), 1],
      [keysAtOpen(keys.watchShared), 1],
      [keysAtOpen(keys.watchShared, "0"), 1],
      [keysAtOpen(keys.watchOwn), 1],
      [counters.get.run(call, input), { value: 7n }],
      [counters.list.run(call, input), { counters: [{ value: 7n }] }],
    ];
    const answers = Promise.all(reads.map(([answer]) => answer));
    // A slow start does not shorten the wait for the seed.
    await pool.advance("4s");
    pool.pause(0, 1000);
    void join(node);
    expect(await pool.until(answers)).toMatchObject(reads.map(([, expected]) => expected));
    expect(await durationOf(pool, keys.get.run(call, { ...input, key: "none" }))).toBeLessThan(25);
  });

  test("deletes the pool's key and counter", async () => {
    await using pool = await startPool();
    const node = await startAgent(pool);
    const deletions = [keys.deleteShared, counters.delete].map(({ run }) => run(callOf(node), input));
    await pool.until(Promise.all([...deletions, join(node)]));
    await pool.advance("3s");
    expect([pool.nodes[0]!.shared.count(), pool.nodes[0]!.counters()]).toEqual([0, []]);
  });

  test("waits 3 s for a silent seed, but not to read its own key", async () => {
    await using pool = await startPool();
    pool.pause(0, 20_000);
    const node = await startAgent(pool);
    void join(node);
    expect(await durationOf(pool, keys.getOwn.run(callOf(node), input))).toBeLessThan(25);
    expect((await durationOf(pool, keys.get.run(callOf(node), input))) / 1000).toBeCloseTo(3, 0);
    expect(await durationOf(pool, keys.get.run(callOf(node), input))).toBeLessThan(25);
  });

  test("answers at once after a failed join", async () => {
    await using pool = await startPool();
    await pool.until(pool.nodes[0]!.close());
    const node = await startAgent(pool);
    await pool.until(join(node));
    expect(await durationOf(pool, keys.list.run(callOf(node), input))).toBeLessThan(25);
  });

  test("answers at once from its state file", async () => {
    await using pool = await startPool({ stateFile }, true);
    const call = callOf(await startAgent(pool));
    const answers = await Promise.all([keys.listShared.run(call, input), counters.get.run(call, input)]);
    expect(answers).toMatchObject([{ entries: [{ value: "off" }] }, { value: 7n }]);
  });

  test.each(["ABORTED", "CLOSED"])("ends a wait with %s", async (code) => {
    await using pool = await startPool();
    const node = await startAgent(pool);
    const client = new AbortController();
    const refused = expect(keys.get.run(callOf(node, client.signal), input)).rejects.toMatchObject({ code });
    await pool.advance(100);
    if (code === "ABORTED") client.abort();
    else void node.close();
    await pool.until(refused, "1s");
  });
});

test.each([
  { awaitsReady: false, written: ["mode", "colour"], count: 1 },
  { awaitsReady: true, written: ["mode", "colour"], count: 0 },
  { awaitsReady: false, written: ["started"], count: 0 },
])("only a default that is written before ready() gets a warning: %j", async ({ awaitsReady, written, count }) => {
  const warnings: string[] = [];
  await using pool = await startPool({ logger: { ...silent, warn: (_, text) => void warnings.push(text) } });
  pool.pause(0, 4000);
  const node = await pool.restart(1, { wait: false });
  for (const key of ["mode", "colour"]) expect(node.shared.get(key)).toBeUndefined();
  if (awaitsReady) await pool.until(node.ready());
  for (const key of written) await node.shared.set(key, "default");
  expect(warnings.filter((text) => text.includes("await node.ready() first"))).toHaveLength(count);
});

test.each(["zone", "region", "all"] as const)("a watcher gets each saved key of the scope %s once", async (scope) => {
  const options = { stateFile, tags: { zone: "a" }, levels: { region: "eu" } };
  await using pool = await createTestPool({ disk: "memory", nodes: [options, options] });
  await pool.nodes[1]!.shared.set("saved", 1, { scope });
  await pool.advance("12s");
  await pool.until(pool.nodes[1]!.leave());
  // Without a peer, no message makes the machine report its changes during the start.
  pool.crash(0);
  const node = await pool.restart(1, { wait: false });
  const changes = node.shared.watch("", { initial: true, scope });
  await node.shared.set("new", 1, { scope });
  await pool.advance("3s");
  await pool.until(node.close());
  const seen: string[] = [];
  for await (const { key } of changes) seen.push(key);
  expect(seen).toEqual(["saved", "new"]);
});
