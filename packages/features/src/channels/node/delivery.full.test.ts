/** The promises of channels under faults, in whole nodes of the test pool. */
import type { ChannelMessage, HearsayNode, SubscribeOptions } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";

/** Members that stay alive through the pauses and partitions of these tests. */
const longTimeouts = { config: { suspicionMult: 200 } };
const named = (...names: string[]) => names.map((name) => ({ name }));
const upTo = (count: number) => Array.from({ length: count }, (_, i) => i + 1);

async function listen(pool: TestPool, node: HearsayNode, options?: SubscribeOptions) {
  const subscription = node.channel("x").subscribe(options);
  const got: ChannelMessage[] = [];
  void (async () => {
    for await (const message of subscription) got.push(message);
  })().catch(() => {});
  await pool.until(subscription.ready);
  const missed = () => got.reduce((sum, message) => sum + message.missed, 0);
  return { subscription, got, missed, values: () => got.map(({ value }) => value) };
}

const burst = (node: HearsayNode, count: number) => Promise.all(upTo(count).map((i) => node.channel("x").publish(i)));

test("a burst waits for the slowest subscriber, but for at most five seconds in a minute", async () => {
  const pool = await createTestPool({ nodes: [longTimeouts, longTimeouts, longTimeouts] });
  const [fast, slow] = [await listen(pool, pool.nodes[1]!), await listen(pool, pool.nodes[2]!)];
  pool.pause(2, "2s");
  await pool.until(burst(pool.nodes[0]!, 3000));
  await pool.advance("1s");
  expect([slow.got.length, slow.missed()]).toEqual([3000, 0]);
  pool.pause(2, "8s");
  const began = pool.now();
  await pool.until(burst(pool.nodes[0]!, 3000));
  expect(Math.round((pool.now() - began) / 1000)).toBe(5);
  await pool.advance("15s");
  expect([fast.got.length, slow.got.length + slow.missed(), slow.got.at(-1)!.seq]).toEqual([6000, 6000, 6000]);
});

test("publish waits for a silent member that might subscribe, and rejects after 30 s", async () => {
  const pool = await createTestPool({ nodes: [longTimeouts, longTimeouts] });
  const reader = await listen(pool, pool.nodes[1]!);
  pool.pause(1, "40s");
  const began = pool.now();
  const channel = pool.nodes[0]!.channel("x");
  const outcomes = await pool.until(Promise.allSettled([channel.publish(1), channel.subscribers()]));
  expect(outcomes).toMatchObject([{ reason: { code: "TIMED_OUT" } }, { reason: { code: "TIMED_OUT" } }]);
  expect(Math.round((pool.now() - began) / 1000)).toBe(30);
  await pool.until(() => reader.got.length === 1);
});

test("minReceivers waits for subscribers that come later, delays no other message, and rejects without them", async () => {
  const pool = await createTestPool(3);
  const channel = pool.nodes[0]!.channel("x");
  await listen(pool, pool.nodes[1]!);
  let isDone = false;
  const two = channel.publish(1, { minReceivers: 2 }).then(() => (isDone = true));
  await pool.until(channel.publish(2));
  await pool.advance("5s");
  expect(isDone).toBe(false);
  const late = await listen(pool, pool.nodes[2]!);
  await pool.until(two);
  expect(late.values()[0]).toBe(1);
  await expect(pool.until(channel.publish(3, { minReceivers: 3 }))).rejects.toThrow("2 of 3 subscribers");
  await expect(channel.publish(4, { minReceivers: -1 })).rejects.toMatchObject({ code: "BAD_OPTION" });
});

test("leave warns of messages that no other member has", async () => {
  const warnings: string[] = [];
  const ignore = () => {};
  const warn = (_: object, text: string) => void warnings.push(text);
  const logger = { trace: ignore, debug: ignore, info: ignore, warn, error: ignore };
  const pool = await createTestPool({ nodes: [{ logger }, {}] });
  await listen(pool, pool.nodes[1]!);
  await pool.until(pool.nodes[0]!.channel("unheard").publish(1));
  await pool.until(burst(pool.nodes[0]!, 3));
  pool.partition([0], [1]);
  burst(pool.nodes[0]!, 2).catch(ignore);
  await pool.until(pool.nodes[0]!.leave().catch(ignore));
  expect(warnings).toContainEqual(
    expect.stringMatching(/: 3 retained .*\. 2 channel messages were lost before reaching another member/),
  );
});

test("a subscriber waits for messages that their absent sender keeps, although a newer subscriber lacks them", async () => {
  const pool = await createTestPool(3);
  const channel = pool.nodes[0]!.channel("x");
  const reader = await listen(pool, pool.nodes[1]!);
  await pool.until(channel.publish(1));
  pool.partition([0, 2], [1]);
  await pool.advance("15s");
  await pool.until(channel.publish(2));
  await pool.advance("1s");
  await listen(pool, pool.nodes[2]!);
  await pool.until(channel.publish(3));
  pool.partition([0], [1, 2]);
  await pool.advance("1m");
  pool.heal();
  await pool.until(() => reader.got.at(-1)!.seq === 3, "2m");
  expect(reader.values()).toEqual([1, 2, 3]);
});

test("a continued subscription gets the kept messages of all processes of a sender", async () => {
  const pool = await createTestPool(3);
  const { subscription } = await listen(pool, pool.nodes[1]!);
  await listen(pool, pool.nodes[2]!);
  pool.crash(1);
  await pool.advance("2s");
  await pool.until(pool.nodes[0]!.channel("x").publish("first process"));
  await pool.until((await pool.restart(0)).channel("x").publish("second process"));
  await pool.advance("5s");
  const later = await listen(pool, await pool.restart(1), { position: subscription.position });
  await pool.advance("10s");
  expect(later.values()).toEqual(["first process", "second process"]);
});

test("missed counts the messages that a sender has dropped before it learned of the subscription", async () => {
  const pool = await createTestPool({ nodes: [{ channels: { maxMessages: 2 } }, {}] });
  pool.partition([0], [1]);
  await pool.advance("15s");
  await pool.until(burst(pool.nodes[0]!, 5));
  await pool.advance("1s");
  const reader = await listen(pool, pool.nodes[1]!);
  await pool.advance("1s");
  await pool.until(burst(pool.nodes[0]!, 7));
  pool.heal();
  await pool.until(() => reader.got.length === 2, "2m");
  expect([reader.values(), reader.missed()]).toEqual([[6, 7], 5]);
});

test("a position forgets a sender that is long gone", async () => {
  const options = { tombstoneTimeoutMs: 5000, channels: { maxAgeMs: 1000 } };
  const pool = await createTestPool({ nodes: [options, { name: "job" }] });
  const { subscription } = await listen(pool, pool.nodes[0]!);
  await pool.until(burst(pool.nodes[1]!, 1));
  await pool.until(pool.nodes[1]!.leave());
  expect(subscription.position).toHaveProperty("job");
  await pool.until(() => !("job" in subscription.position));
});

test("subscribers lists the living subscribers, and self: false leaves out the node's own messages", async () => {
  const pool = await createTestPool({ nodes: named("a", "b", "c", "d") });
  const [a, b, c] = pool.nodes;
  const [own, ofB] = [await listen(pool, a!, { self: false }), await listen(pool, b!)];
  await listen(pool, c!);
  expect(await pool.until(a!.channel("x").subscribers())).toEqual(["a", "b", "c"]);
  await pool.until(Promise.all([a!, b!].map((node) => node.channel("x").publish(node.name))));
  ofB.subscription.close();
  pool.crash(2);
  await pool.advance("10s");
  expect([own.values(), await pool.until(pool.nodes[3]!.channel("x").subscribers())]).toEqual([["b"], ["a"]]);
});

test.each([{ mtu: 1280 }, { blocksUdp: true }])("long messages arrive over a link with %o", async (link) => {
  const pool = await createTestPool(3);
  pool.setLink(1, link);
  await pool.advance("10s");
  const readers = [await listen(pool, pool.nodes[1]!), await listen(pool, pool.nodes[2]!)];
  for (const i of [0, 1]) await pool.until(pool.nodes[i]!.channel("x").publish(new Uint8Array(20_000)));
  await pool.until(() => readers.every(({ got }) => got.length === 2));
});

test("thousands of channels are announced in a few packets, and those without subscribers cost none", async () => {
  const pool = await createTestPool(3);
  const [a, b] = pool.nodes;
  const names = upTo(2000).map((i) => `room/${i}`);
  await pool.until(a!.channel("unheard").publish(0));
  await pool.advance("1s");
  const packets = () => pool.nodes.reduce((sum, node) => sum + node.stats().packetsSent, 0);
  const before = packets();
  const subscriptions = names.map((name) => b!.channel(name).subscribe());
  await pool.until(Promise.all(subscriptions.map(({ ready }) => ready)));
  await pool.until(Promise.all(names.flatMap((name) => [name, `no ${name}`].map((to) => a!.channel(to).publish(to)))));
  const messages = await pool.until(Promise.all(subscriptions.map((subscription) => subscription.next())));
  expect(messages.map(({ value }) => value!.value)).toEqual(names);
  expect(packets() - before).toBeLessThan(names.length / 10);
});

test("a short message does not wait for a comparison behind a long one of another channel", async () => {
  const pool = await createTestPool(2);
  const [a, b] = pool.nodes;
  await pool.until(Promise.all([b!.channel("long").subscribe().ready, listen(pool, b!)]));
  await pool.until(burst(a!, 1));
  const began = pool.now();
  await pool.until(Promise.all([a!.channel("long").publish(new Uint8Array(4_000_000)), burst(a!, 1)]));
  expect(pool.now() - began).toBeLessThan(200);
});

test("an aborted wait for minReceivers does not hold up later messages", async () => {
  const pool = await createTestPool(2);
  await listen(pool, pool.nodes[1]!);
  const stop = new AbortController();
  const waiting = pool.nodes[0]!.channel("x").publish(0, { minReceivers: 2, signal: stop.signal });
  await pool.advance("1s");
  stop.abort();
  await expect(waiting).rejects.toMatchObject({ code: "ABORTED" });
  await pool.until(burst(pool.nodes[0]!, 1100), "5s");
});

test.each([
  ["maxBytes", {}, 420],
  ["maxTotalBytes", { maxTotalBytes: 1024 * 1024 }, 115],
])("the first burst of a channel stops at %s while a subscriber is paused", async (_, channels, most) => {
  const pool = await createTestPool({ nodes: [{ ...longTimeouts, channels }, longTimeouts, longTimeouts] });
  const [own, fast, slow] = [
    await listen(pool, pool.nodes[0]!),
    await listen(pool, pool.nodes[1]!),
    await listen(pool, pool.nodes[2]!),
  ];
  pool.pause(2, "2s");
  const all = Promise.all(upTo(800).map(() => pool.nodes[0]!.channel("x").publish(new Uint8Array(10_000))));
  await pool.advance("1s");
  expect(own.got.length).toBeLessThanOrEqual(most);
  await pool.until(all);
  await pool.advance("1s");
  expect([fast.got.length, slow.got.length, slow.missed()]).toEqual([800, 800, 0]);
});
