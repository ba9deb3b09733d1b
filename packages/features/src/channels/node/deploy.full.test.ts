/** Subscriptions that move between members, losses on quiet channels, and the cost of quiet channels when a member ends. */
import { stopOf } from "@hearsay/node/port/stop";
import type { HearsayNode, SubscribeOptions } from "hearsay";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { isFullTier } from "../../../../../tests/tiers.ts";
import { Channel } from "../protocol/channel.ts";
import { Transport } from "../protocol/peers/transport.ts";
import type { ChannelNodeOptions } from "./channel-api.ts";

async function setUp(size: number, channels: ChannelNodeOptions["channels"] = {}, options: TestNodeOptions = {}) {
  const pool = await createTestPool({ nodes: Array.from({ length: size }, () => ({ channels, ...options })) });
  onTestFinished(() => pool.close());
  const node = (i: number) => pool.nodes[i]!;
  /** Each message has several records. */
  async function publish(i: number, ...ids: number[]) {
    for (const id of ids)
      await pool.until(
        node(i)
          .channel("x")
          .publish({ id, text: `${id}`.padEnd(3000) }),
      );
  }
  /** `seen` has the ids, each after the negative number of its `missed`. `told` has the counts of `onMissed`. */
  function follow(i: number, options: SubscribeOptions = {}) {
    const seen: number[] = [];
    const told: number[] = [];
    const channel = node(i).channel<{ id: number }>("x");
    const stream = channel.subscribe({ ...options, onMissed: ({ missed }) => told.push(missed) });
    void (async () => {
      for await (const { value, missed } of stream) seen.push(...(missed > 0 ? [-missed] : []), value.id);
    })().catch(() => {});
    return { seen, told, stream };
  }
  /** The position of a client of member 0 that has read these messages of that member. */
  async function positionAfter(...ids: number[]) {
    const { stream } = follow(0);
    await pool.until(stream.ready);
    await publish(0, ...ids);
    await pool.advance("1s");
    stream.close();
    return { position: stream.position };
  }
  return { pool, node, publish, follow, positionAfter };
}

const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i);
const missedOn = (node: HearsayNode) =>
  node
    .metrics()
    .find(({ name }) => name === "hearsay_channel_missed_total")!
    .samples.reduce((sum, { value }) => sum + value, 0);

describe.each(["stays", "leaves", "restarts"])("the sender %s", (fate) => {
  const cases = ["none", "early", "simultaneous"].flatMap((visitor) => [[], [1]].map((read) => ({ visitor, read })));
  test.each(cases)("a client resumes on any member: visitor $visitor, read $read", async ({ visitor, read }) => {
    const { pool, node, publish, follow, positionAfter } = await setUp(3);
    await publish(0, 99);
    await pool.advance("5s");
    const saved = await positionAfter(...read);
    await publish(0, ...range(2, 12));
    await pool.advance("2s");
    const visitors = visitor === "early" ? [follow(1), follow(2)] : [];
    await pool.advance("2s");
    if (fate !== "stays") await pool.until(node(0).leave());
    if (fate === "restarts") await pool.restart(0);
    await pool.advance("2s");
    const members = fate === "leaves" ? [1, 2] : [0, 1, 2];
    if (visitor === "simultaneous") visitors.push(...members.map((i) => follow(i)));
    const clients = members.flatMap((i) => [follow(i, saved), follow(i, saved)]);
    await pool.advance("2s");
    await publish(members[0]!, 13);
    await pool.advance("10s");
    for (const { seen, told } of clients) expect({ seen, told }).toEqual({ seen: range(2, 13), told: [] });
    for (const { seen, told } of visitors) expect({ seen, told }).toEqual({ seen: [13], told: [] });
  });
});

test.each(["in turn", "together"])("messages outlast members that leave %s", async (how) => {
  const { pool, node, publish, follow, positionAfter } = await setUp(4);
  const saved = await positionAfter(1);
  await publish(0, 2, 3);
  if (how === "together") await pool.until(Promise.all([0, 3, 2].map((i) => node(i).leave())));
  else for (const i of [0, 3, 2]) await pool.until(node(i).leave());
  const { seen } = follow(1, saved);
  await pool.advance("2s");
  expect(seen).toEqual([2, 3]);
});

test.each([1, 2])("a handover passes the silent member %i", async (silent) => {
  const { pool, node, publish, follow, positionAfter } = await setUp(3);
  const saved = await positionAfter(1);
  await publish(0, 2, 3);
  pool.pause(silent, "3s");
  await pool.until(node(0).leave());
  await pool.advance("5s");
  const { seen } = follow(silent, saved);
  await pool.advance("2s");
  expect(seen).toEqual([2, 3]);
});

test("a handover keeps the newest messages that fit its share, and the others count as missed", async () => {
  const { pool, node, publish, follow, positionAfter } = await setUp(2, { maxTotalBytes: 100_000 });
  const saved = await positionAfter(1);
  await publish(0, ...range(2, 20));
  await pool.until(node(0).leave());
  const { seen } = follow(1, saved);
  await pool.advance("10s");
  expect(seen).toEqual([-14, ...range(16, 20)]);
});

test.each(["age", "space"])("inherited messages are dropped for their %s, and their loss shows", async (cause) => {
  const { pool, node, publish, follow, positionAfter } = await setUp(2, { maxAgeMs: 60_000, maxTotalBytes: 100_000 });
  const saved = await positionAfter(1);
  await publish(0, ...range(2, 6));
  if (cause === "age") await pool.advance("50s");
  await pool.until(node(0).leave());
  if (cause === "age") await pool.advance("30s");
  else await pool.until(node(1).channel("y").publish(new Uint8Array(85_000)));
  const { seen, told } = follow(1, saved);
  await pool.advance("10s");
  expect({ seen, told }).toEqual({ seen: [], told: [5] });
});

test("a further subscription is told of a backlog that no member retains, and the first one is not", async () => {
  const { pool, publish, follow, positionAfter } = await setUp(2, { maxAgeMs: 10_000 });
  const saved = await positionAfter(1);
  await publish(0, 2, 3);
  await pool.advance("20s");
  const [visitor, client] = [follow(1), follow(1, saved)];
  await pool.advance("1s");
  expect(client.told).toEqual([2]);
  await publish(0, 4);
  await pool.advance("1s");
  expect([visitor, client]).toMatchObject([
    { seen: [4], told: [] },
    { seen: [-2, 4], told: [2] },
  ]);
});

test.each(["stays", "leaves", "crashes"].flatMap((fate) => [[], [1]].map((read) => ({ fate, read }))))(
  "a loss shows 10 s after a partition, without a further message: the sender $fate, read $read",
  async ({ fate, read }) => {
    const { pool, node, publish, follow } = await setUp(3, { maxAgeMs: 30_000 });
    const [near, far] = [follow(1), follow(2)];
    await pool.advance("1s");
    await publish(0, ...read);
    await pool.advance("5s");
    pool.partition([0, 1], [2]);
    await pool.advance("30s");
    await publish(0, 2, 3);
    if (fate === "leaves") await pool.until(node(0).leave());
    if (fate === "crashes") await pool.crash(0);
    await pool.advance("3m");
    pool.heal();
    await pool.until(() => node(2).alive().length === (fate === "stays" ? 2 : 1), "5m");
    await pool.advance("10s");
    // The near subscriber cannot know what has expired on the other side.
    expect([near.told, far.told, far.seen, missedOn(node(2))]).toEqual([[1], [2], read, 2]);
    expect(node(2).health().reasons).toContainEqual(expect.objectContaining({ code: "messages-lost" }));
    if (fate !== "stays") return;
    await publish(0, 4);
    await pool.advance("1s");
    expect([far.told, far.seen, missedOn(node(2))]).toEqual([[2], [...read, -2, 4], 2]);
  },
);

test.each(["leave", "crash", "restart"] as const)(
  "a %s wakes only the channel that lacks a message",
  async (end) => {
    const count = isFullTier ? 10_000 : 500;
    const { pool, node, publish, follow } = await setUp(3);
    const names = range(1, count).map((i) => `doc/${i}`);
    const [, far] = [follow(1), follow(2)];
    await pool.until(
      Promise.all(names.flatMap((name) => pool.nodes.map((one) => one.channel(name).subscribe().ready))),
    );
    await pool.until(Promise.all(names.flatMap((name) => [0, 1].map((i) => node(i).channel(name).publish(1)))));
    await pool.advance("100s");
    // The message and its notice do not reach member 2.
    const { send, sendRun } = Transport.prototype;
    const isNear = (to: string) => to !== node(2).name;
    onTestFinished(() => void vi.restoreAllMocks());
    const runs = vi.spyOn(Transport.prototype, "sendRun").mockImplementation(function (this: Transport, targets, run) {
      sendRun.call(this, targets.filter(isNear), run);
    });
    const sends = vi.spyOn(Transport.prototype, "send").mockImplementation(function (this: Transport, ...call) {
      if (isNear(call[0])) send.apply(this, call);
    });
    await publish(0, 1);
    await pool.advance("20s");
    expect(far.seen).toEqual([]);
    runs.mockRestore();
    sends.mockClear().mockImplementation(send);
    const timeouts = vi.spyOn(Channel.prototype, "handleTimeout");
    await (end === "leave" ? pool.until(node(0).leave()) : pool[end](0));
    await pool.advance("100s");
    expect(far.seen).toEqual([1]);
    expect(timeouts.mock.contexts.filter((channel) => (channel as Channel).name !== "x").length).toBe(0);
    const quiet = sends.mock.calls.filter(([, message]) => !("channel" in message && message.channel === "x"));
    expect(quiet.length).toBeLessThan(50 + count / 4);
  },
  300_000,
);

test.each([
  [2, 1],
  [3, 1],
  [3, 2],
])("a handover among %i members does not prolong a leave beside the silent member %i", async (size, silent) => {
  async function leaveMs(...ids: number[]) {
    const { pool, node, publish, positionAfter } = await setUp(size);
    await positionAfter();
    await publish(0, ...ids);
    await pool.advance("5s");
    pool.pause(silent, "20s");
    let [ms, hasLeft] = [0, false];
    void node(0)
      .leave()
      .then(() => (hasLeft = true));
    for (; !hasLeft; ms += 20) await pool.advance(20);
    return ms;
  }
  expect(await leaveMs(1, 2)).toBeLessThanOrEqual((await leaveMs()) + 100);
});

test.each(["unsubscribes later", "leaves too"])("messages outlast a sender whose subscriber %s", async (how) => {
  const { pool, node, publish, follow, positionAfter } = await setUp(3);
  const { stream } = follow(1);
  await pool.advance("2s");
  const saved = await positionAfter(1);
  await publish(0, 2, 3);
  await pool.advance("2s");
  await pool.until(Promise.all((how === "leaves too" ? [0, 1] : [0]).map((i) => node(i).leave())));
  await pool.advance("1s");
  stream.close();
  await pool.advance("1s");
  await pool.until(node(1).leave());
  const { seen, told } = follow(2, saved);
  await pool.advance("10s");
  expect({ seen, told }).toEqual({ seen: [2, 3], told: [] });
});

test.each(
  ["early", "late"].flatMap((visitor) =>
    [[], [1]].flatMap((read) => [0, 40_000].map((cutMs) => ({ visitor, read, cutMs }))),
  ),
)(
  "a backlog whose sender is cut off arrives or counts as missed: visitor $visitor, read $read, cut for $cutMs ms",
  async ({ visitor, read, cutMs }) => {
    const { pool, node, publish, follow, positionAfter } = await setUp(3);
    const saved = await positionAfter(...read);
    await publish(0, 2, 3);
    await pool.advance("5s");
    if (visitor === "early") await pool.until(follow(1).stream.ready);
    pool.partition([0], [1, 2]);
    await pool.advance(cutMs);
    const [other, { seen, told }] = [follow(1), follow(1, saved)];
    await pool.advance("20s");
    pool.heal();
    await pool.until(() => node(1).alive().length === 2, "5m");
    await pool.advance("10s");
    expect({ seen, told }).toEqual(seen.length > 0 ? { seen: [2, 3], told: [] } : { seen: [], told: [2] });
    await publish(0, 4);
    await pool.advance("10s");
    expect({ seen, told }).toEqual(told.length > 0 ? { seen: [-2, 4], told: [2] } : { seen: [2, 3, 4], told: [] });
    expect(other).toMatchObject({ seen: [4], told: [] });
  },
);

describe.each(["the deadline", "their age", "the share"])("messages that are lost for %s", (cause) => {
  const cases = [[], [1]].flatMap((read) => [1, 2].map((leaves) => ({ read, leaves })));
  test.each(cases)("count as missed on every member: read $read, after $leaves leaves", async ({ read, leaves }) => {
    const settings = { maxAgeMs: 60_000, ...(cause === "the share" && { maxTotalBytes: 200_000 }) };
    const { pool, node, publish, follow, positionAfter } = await setUp(4, settings);
    await publish(0, 99);
    await pool.advance("5s");
    const saved = await positionAfter(...read);
    await publish(0, ...range(2, 31));
    await pool.advance("2s");
    const later = await positionAfter();
    if (cause === "the deadline") pool.setLink(0, { bytesPerSecond: 30_000 });
    await pool.until(node(0).leave({ timeoutMs: 1000 }));
    pool.partition([0]);
    await pool.advance(cause === "their age" ? "80s" : "15s");
    if (leaves === 2) await pool.until(node(3).leave());
    const members = range(1, 4 - leaves);
    const visitors = [follow(1, later), follow(1)];
    await pool.advance("1s");
    const clients = members.map((i) => follow(i, saved));
    await pool.advance("10s");
    const received = clients[0]!.seen.filter((id) => id > 0);
    expect(received.length).toBeLessThan(30);
    const outcomes = clients.map(({ seen, told }) => [seen.filter((id) => id > 0), told]);
    expect(outcomes).toEqual(members.map(() => [received, [30 - received.length]]));
    for (const visitor of visitors) expect(visitor).toMatchObject({ seen: [], told: [] });
  });
});

test.each([0, 1, 2, 100])("with enforced claims, messages outlast a subscriber that leaves %i ms later", async (ms) => {
  const { pool, node, publish, follow, positionAfter } = await setUp(3, {}, { signedClaims: "enforce" });
  follow(1);
  await pool.advance("20s");
  const saved = await positionAfter(1);
  await publish(0, 2, 3);
  const left = node(0).leave();
  await pool.advance(ms);
  await pool.until(Promise.all([left, node(1).leave()]));
  const client = follow(2, saved);
  await pool.advance("10s");
  expect(client).toMatchObject({ seen: [2, 3], told: [] });
});

/** Begins a leave in which another transfer lasts until the returned function is called. */
function leaveSlowly(node: HearsayNode): () => Promise<void> {
  let isMoving = true;
  stopOf(node)!.add({ handOver: (phase) => phase.poll(() => isMoving) });
  const left = node.leave({ timeoutMs: 25_000 });
  return () => {
    isMoving = false;
    return left;
  };
}

test.each([
  [3, 1, "crashes"],
  [3, 2, "crashes"],
  [3, 1, "loses power"],
  [3, 2, "loses power"],
  [2, 1, "restarts"],
])("among %i members, messages outlast heir %i that confirms them, and then %s", async (size, heir, fate) => {
  const { pool, node, publish, follow, positionAfter } = await setUp(size);
  const saved = await positionAfter(1);
  await publish(0, 2, 3);
  const finish = leaveSlowly(node(0));
  await pool.advance(200);
  await (fate === "restarts" ? pool.restart(heir) : pool.crash(heir, { powerCut: fate === "loses power" }));
  await pool.advance("2s");
  await pool.until(finish());
  const client = follow(size - heir, saved);
  await pool.advance("20s");
  expect(client).toMatchObject({ seen: [2, 3], told: [] });
});

test("the warning counts all messages beyond the share, also if they are published during the leave", async () => {
  const logger = { trace() {}, debug() {}, info() {}, error() {}, warn: vi.fn() };
  const { pool, node, publish, follow, positionAfter } = await setUp(2, { maxTotalBytes: 200_000 }, { logger });
  const saved = await positionAfter();
  await publish(0, ...range(1, 10));
  const finish = leaveSlowly(node(0));
  await publish(0, ...range(11, 20));
  await pool.until(finish());
  const { seen, told } = follow(1, saved);
  await pool.advance("10s");
  const lost = 20 - seen.filter((id) => id > 0).length;
  expect(told).toEqual([lost]);
  expect(logger.warn).toHaveBeenCalledWith(expect.anything(), expect.stringContaining(`: ${lost} retained`));
});
