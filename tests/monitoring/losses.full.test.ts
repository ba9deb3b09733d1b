/** Lost messages and slow handlers show in the metrics, the log and `health()`. */

import { type ChannelSubscription, createNode, type HearsayNode, metricsText, registerMetrics } from "hearsay";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { Registry } from "prom-client";
import { expect, onTestFinished, test, vi } from "vitest";
import type { LinkActivity } from "../../packages/features/src/socket-io/node/metrics.ts";
import { Peers } from "../../packages/features/src/socket-io/node/peers.ts";
import { startCluster } from "../../packages/features/src/socket-io/node/testing/cluster.ts";
import { activityOf } from "../../packages/node/src/activity.ts";

/** The samples whose names begin with `hearsay_PREFIX_`, by the rest of the name and their label values. */
function valuesOf(node: HearsayNode, prefix: string): Record<string, number> {
  const start = `hearsay_${prefix}_`;
  const samples = node.metrics().flatMap((family) => (family.name.startsWith(start) ? family.samples : []));
  return Object.fromEntries(
    samples.map(({ name, labels, value }) => [[name.slice(start.length), ...Object.values(labels)].join(" "), value]),
  );
}

const codesOf = (node: HearsayNode) => node.health().reasons.map(({ code }) => code);

async function start(options: TestNodeOptions = {}) {
  const warnings: string[] = [];
  const warn = (fields: object, line: string) => "cause" in fields && warnings.push(line);
  const logger = { trace() {}, debug() {}, info() {}, warn, error: warn };
  const pool = await createTestPool({ nodes: ["a", "b"].map((name) => ({ name, logger, ...options })) });
  onTestFinished(() => pool.until(pool.close()));
  const [a, b] = pool.nodes as [HearsayNode, HearsayNode];
  const publish = (node: HearsayNode, count: number) =>
    pool.until(Promise.all(Array.from({ length: count }, (_, i) => node.channel("orders").publish(i))));
  return { pool, a, b, warnings, publish };
}

/** Reads in the background, and sums up what the program sees. */
function read(subscription: ChannelSubscription) {
  const seen = { delivered: 0, missed: 0 };
  void (async () => {
    for await (const { missed } of subscription) {
      seen.delivered++;
      seen.missed += missed;
    }
  })();
  return seen;
}

test("a stuck reader: its loss shows before it reads again, and counts once", async () => {
  const { pool, a, b, warnings, publish } = await start();
  const stuck = b.channel("orders").subscribe();
  const quick = read(b.channel("orders").subscribe());
  await pool.until(stuck.ready);
  await publish(a, 16_384);
  expect(valuesOf(b, "channel")).toMatchObject({ unread_messages: 16_384, "missed_total slow-reader": 0 });
  expect([warnings, codesOf(b)]).toEqual([[], []]);
  await publish(a, 500);
  const lost = { "missed_total slow-reader": 500, "missed_total not-kept": 0 };
  expect(valuesOf(b, "channel")).toMatchObject({ ...lost, delivered_total: 16_884 });
  expect(valuesOf(a, "channel")).toMatchObject({ published_total: 16_884, publishes_waiting: 0 });
  expect(b.health()).toMatchObject({ ready: true, reasons: [{ code: "messages-lost", severity: "warning" }] });
  expect(warnings).toEqual([expect.stringContaining('from a in the channel "orders": a subscriber is reading too')]);
  const late = read(stuck);
  await pool.advance("55s");
  expect([quick.missed, late.missed, warnings.length]).toEqual([0, 500, 1]);
  expect(valuesOf(b, "channel")).toMatchObject({ ...lost, unread_messages: 0 });
  // The second warning has the losses of the first minute.
  await pool.advance("2m");
  expect([warnings.slice(1), codesOf(b)]).toEqual([[expect.stringContaining("(500 so far)")], ["messages-lost"]]);
  await pool.advance("10s");
  expect([warnings.length, codesOf(b)]).toEqual([2, []]);
});

test("a subscription loses none of the messages that it ignores", async () => {
  const { pool, b, publish } = await start();
  const others = b.channel("orders").subscribe({ self: false });
  read(b.channel("orders").subscribe());
  await pool.until(others.ready);
  await publish(b, 16_000);
  await publish(b, 500);
  expect(valuesOf(b, "channel")).toMatchObject({ "missed_total slow-reader": 0, delivered_total: 16_500 });
});

test("a partition that outlasts the retention; without a logger, process warnings at once and after a minute", async () => {
  const emitWarning = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => emitWarning.mockRestore());
  const { pool, a, b, publish } = await start({ logger: undefined, channels: { maxMessages: 10 } } as never);
  const subscription = b.channel("orders").subscribe();
  const seen = read(subscription);
  await pool.until(subscription.ready);
  for (let round = 0; round < 2; round++) {
    await publish(a, 1);
    pool.partition([0], [1]);
    const first = a.channel("orders").publish("waits");
    await pool.advance("1s");
    expect(valuesOf(a, "channel").publishes_waiting).toBe(1);
    await pool.until(first);
    await publish(a, 100);
    pool.heal();
    await pool.advance("2m");
  }
  expect(seen.missed).toBeGreaterThan(150);
  expect(valuesOf(b, "channel")).toMatchObject({
    delivered_total: seen.delivered,
    "missed_total not-kept": seen.missed,
    "missed_total slow-reader": 0,
  });
  expect(emitWarning.mock.calls).toEqual([
    [expect.stringContaining("no member kept"), expect.objectContaining({ code: "HEARSAY_MESSAGES_LOST" })],
    [expect.stringContaining("messages-lost for a minute"), expect.objectContaining({ code: "HEARSAY_HEALTH" })],
  ]);
  // A count in the only warning would understate the loss.
  expect(emitWarning.mock.calls[0]![0]).toMatch(/^\D*node\.health\(\)\D*$/);
});

test("durations by handler, with bounded labels, also in a registry that is older than the first request", async () => {
  const { pool, a, b } = await start();
  const registry = new Registry();
  registerMetrics(b, registry);
  let finish = () => {};
  b.handle("slow", () => new Promise((_, reject) => (finish = () => reject(new Error("failed")))));
  const reply = a.request("b", "slow", 1).catch(() => {});
  await pool.advance("2s");
  const waiting = { open: 1, oldestMs: expect.closeTo(2000, -2) };
  expect(activityOf(a)!.read().features.requests).toMatchObject({ awaited: [{ member: "b", ...waiting }] });
  expect(activityOf(b)!.read().features.requests).toMatchObject({ handlers: [{ name: "slow", ...waiting }] });
  finish();
  await pool.until(reply);
  for (let i = 0; i < 100; i++) {
    b.handle(`quick-${i}`, () => i);
    await pool.until(a.request("b", `quick-${i}`, 1));
  }
  const values = valuesOf(b, "request_duration");
  expect(values).toMatchObject({
    "seconds_bucket slow 1": 0,
    "seconds_bucket slow 2.5": 1,
    "seconds_bucket quick-0 0.001": 1,
    "seconds_count others": 37,
  });
  expect(Object.keys(values).filter((name) => name.startsWith("seconds_count"))).toHaveLength(65);
  await registry.metrics();
  expect(await registry.metrics()).toContain('hearsay_request_duration_seconds_count{node="b",handler="slow"} 1');
});

test("a ring's requests are timed under the names of the program's handlers", async () => {
  const { pool, a, b } = await start();
  const key = Array.from({ length: 100 }, (_, i) => `key-${i}`).find((one) => a.ring().owner(one)?.name === "b")!;
  let finish = () => {};
  b.handle("get", () => "value");
  b.handle("put", () => new Promise((resolve) => (finish = () => resolve("stored"))));
  b.handle("broken", () => JSON.parse("{"));
  const replies = ["put", "get", "broken", "unknown"].map((name) =>
    a
      .ring()
      .request(key, name, 1)
      .catch(({ code }) => code),
  );
  await pool.advance("2s");
  expect(activityOf(b)!.read().features.requests).toMatchObject({
    handlers: [{ name: "put", open: 1 }, { name: "get", open: 0 }, { name: "broken" }],
  });
  finish();
  expect(await pool.until(Promise.all(replies))).toEqual(["stored", "value", "HANDLER_FAILED", "NO_HANDLER"]);
  expect(valuesOf(b, "request_duration")).toMatchObject({
    "seconds_bucket put 1": 0,
    "seconds_bucket put 2.5": 1,
    "seconds_bucket get 0.001": 1,
    "seconds_count broken": 1,
  });
});

test.each(["member", "ring"])(
  "a blocking handler adds no time to later or earlier synchronous ones: %s",
  async (way) => {
    const realNow = performance.now.bind(performance);
    let blockedMs = 0;
    const clock = vi.spyOn(performance, "now").mockImplementation(() => realNow() + blockedMs);
    onTestFinished(() => clock.mockRestore());
    await using node = await createNode({ name: "a", bind: "127.0.0.1:0" });
    node.handle("quick", () => 0);
    node.handle("blocking", () => (blockedMs += 60_000));
    const caller = way === "ring" ? node.ring() : node;
    await Promise.all(
      ["quick", "blocking", "quick"].map((name) => caller.request("a", name, 1, { timeoutMs: 600_000 })),
    );
    expect(valuesOf(node, "request_duration")).toMatchObject({
      "seconds_bucket quick 10": 2,
      "seconds_bucket blocking 10": 0,
      "seconds_count blocking": 1,
    });
  },
);

test.each([
  { size: 2, routing: undefined },
  { size: 3, routing: undefined },
  { size: 2, routing: "rooms" },
  { size: 3, routing: "rooms" },
] as const)("Socket.IO: a frozen server of a living member shows as silent, %j", async (options) => {
  const cluster = await startCluster(options);
  const { pool, servers } = cluster;
  const client = await cluster.client(1);
  const silentAfterCall = async () => {
    servers[0]!.emit("news", 1);
    await pool.advance("15s");
    const { links } = activityOf(pool.nodes[0]!)!.read().features["socket-io"] as { links: LinkActivity[] };
    return links.filter(({ silentMs }) => silentMs > 1000).map(({ member, state }) => `${member} ${state}`);
  };
  expect(await silentAfterCall()).toEqual([]);
  // As with `isolate` and a blocked main thread, the node receives frames, but the server does not read them.
  const { onFrame } = Peers.prototype;
  const unread: (() => void)[] = [];
  const freeze = vi.spyOn(Peers.prototype, "onFrame").mockImplementation(function (this: Peers, from, kind, body) {
    if (this.all.has("s1")) onFrame.call(this, from, kind, body);
    else unread.push(onFrame.bind(this, from, kind, Buffer.from(body)));
  });
  onTestFinished(() => freeze.mockRestore());
  expect(await silentAfterCall()).toEqual(["s1 up"]);
  freeze.mockRestore();
  for (const readFrame of unread) readFrame();
  expect(await silentAfterCall()).toEqual([]);
  expect(client.heard).toHaveLength(3);
});

test("Socket.IO: with routing, only the links that carry calls are checked, every ten seconds", async () => {
  const cluster = await startCluster({ size: 3, routing: "rooms" });
  const { pool, servers } = cluster;
  void (await cluster.client(1)).socket.join("room");
  await pool.advance("2s");
  const request = vi.spyOn(Peers.prototype, "request");
  onTestFinished(() => request.mockRestore());
  for (let second = 0; second < 20; second++) {
    servers[0]!.to("room").emit("news", second);
    await pool.advance("1s");
  }
  expect(request.mock.calls.map(([peer]) => peer.name)).toEqual(["s1", "s1"]);
});

test("Socket.IO: calls, recoveries, a silent server and lost calls", async () => {
  const cluster = await startCluster({ server: { connectionStateRecovery: {} } });
  const { pool, servers } = cluster;
  const [a, b, c] = pool.nodes as [HearsayNode, HearsayNode, HearsayNode];
  const client = await cluster.client(1);
  servers[0]!.emit("news", 1);
  await pool.advance("1s");
  client.close();
  await client.connect(1);
  Object.assign(client, { pid: "unknown" }).close();
  await client.connect(1);
  expect(valuesOf(a, "socket_io").published_total).toBe(1);
  const recoveries = { "recoveries_total recovered": 1, "recoveries_total failed": 1 };
  expect(valuesOf(b, "socket_io")).toMatchObject({ delivered_total: 1, ...recoveries });

  pool.partition([0, 1], [2]);
  for (let i = 0; i < 20; i++) servers[0]!.emit("news", "x".repeat(1_000_000));
  await pool.advance("3s");
  expect(valuesOf(a, "socket_io").queue_bytes).toBeGreaterThan(10_000_000);
  const { links } = activityOf(a)!.read().features["socket-io"] as { links: LinkActivity[] };
  expect(links.filter(({ silentMs }) => silentMs > 1000).map(({ member }) => member)).toEqual(["s2"]);
  await pool.advance("1m");
  pool.heal();
  await pool.until(() => codesOf(c).includes("messages-lost"), "3m");
  await pool.advance("10s");
  const { delivered_total: delivered, "missed_total not-kept": missed } = valuesOf(c, "socket_io");
  expect([missed! > 0, delivered! + missed!]).toEqual([true, 21]);
  expect(c.health().reasons[0]!.message).toContain('from s0 in the Socket.IO application "default"');
  expect(metricsText(b.metrics())).toContain('hearsay_socket_io_missed_total{cause="not-kept"} 0');
});

test("the activity has the size of a backlog of few, large messages", async () => {
  const pool = await createTestPool(1);
  onTestFinished(() => pool.until(pool.close()));
  const channel = pool.nodes[0]!.channel("pictures");
  await pool.until(channel.subscribe().ready);
  for (let i = 0; i < 9; i++) await pool.until(channel.publish(new Uint8Array(1_000_000)));
  expect(activityOf(pool.nodes[0]!)!.read().features.channels).toMatchObject({
    subscribed: [{ unread: 9, unreadBytes: expect.closeTo(9_000_000, -5) }],
  });
});
