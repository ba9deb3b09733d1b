/** The repair of a channel in whole nodes of the test pool: quiet without a loss, and quick after one. */
import type { Machine } from "@hearsay/core";
import type { World } from "@hearsay/sim/world/world";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { fullOnly } from "../../../../../tests/tiers.ts";
import { Transport } from "../protocol/peers/transport.ts";

/** No member is declared dead, so that only the channel's own repair acts. */
const options = { compression: false, crashGraceMs: 0, config: { probeIntervalMs: 0, pushPullIntervalMs: 0 } };

/** A pool in which every member subscribes. `arrivals` has the time of each member's last message. */
async function subscribed(size: number, latencyMs: number) {
  const pool = await createTestPool({ nodes: [options] });
  onTestFinished(() => pool.close());
  await Promise.all(Array.from({ length: size - 1 }, () => pool.add(options)));
  await pool.advance("5s");
  const arrivals = new Map<string, Map<unknown, number>>();
  for (const node of pool.nodes) {
    const times = new Map<unknown, number>();
    arrivals.set(node.name, times);
    void (async () => {
      for await (const { value } of node.channel("x")) times.set(value, pool.now());
    })().catch(() => {});
  }
  await pool.advance("1s");
  const { world } = pool as unknown as { world: World<Machine<unknown>, unknown> };
  world.network.set({ latency: { kind: "constant", ms: latencyMs } });
  const publishInTurn = async (count: number) => {
    for (let i = 0; i < count; i++) {
      pool.nodes[i % size]!.channel("x")
        .publish("busy")
        .catch(() => {});
      await pool.advance(20);
    }
  };
  /** The longest time that a message took to a running member: ms. */
  const slowest = (value: unknown, began: number, dead?: string) =>
    Math.max(...[...arrivals].map(([name, times]) => (name === dead ? 0 : (times.get(value) ?? Infinity) - began)));
  return { pool, world, publishInTurn, slowest };
}

test.each([8, ...fullOnly(20, 200)])(
  "without a loss, each of %i members that all publish sends at most two repair messages a second",
  async (size) => {
    const { publishInTurn } = await subscribed(size, 5);
    await publishInTurn(size + 50);
    const send = vi.spyOn(Transport.prototype, "send");
    onTestFinished(() => send.mockRestore());
    await publishInTurn(225);
    const repairs = send.mock.calls.filter(([, { type }]) => type !== "ack");
    expect(repairs.length / size / 4.5).toBeLessThanOrEqual(2);
    expect(repairs.filter(([, { type }]) => type !== "positions")).toEqual([]);
  },
  600_000,
);

test.each([6, 20])(
  "among %i members, a last message arrives within 5 s although any link of its way is cut",
  async (size) => {
    const { pool, world, publishInTurn, slowest } = await subscribed(size, 5);
    await publishInTurn(size);
    const sendRun = vi.spyOn(Transport.prototype, "sendRun");
    onTestFinished(() => sendRun.mockRestore());
    const channel = pool.nodes[0]!.channel("x");
    await pool.advance("3s");
    await pool.until(channel.publish("trial"));
    await pool.advance("3s");
    const transports = [...new Set(sendRun.mock.contexts)];
    const indexOf = (name: string) => pool.nodes.findIndex((node) => node.name === name);
    const firstHops = sendRun.mock.calls.flatMap(([targets], i) =>
      sendRun.mock.contexts[i] === transports[0] ? targets : [],
    );
    // The forwarders act in the order in which the publisher has sent to them.
    const secondHops = size > 17 ? sendRun.mock.calls.at(-1)![0].map((to) => [firstHops.at(-1)!, to] as const) : [];
    const links = [...firstHops.map((to) => [pool.nodes[0]!.name, to] as const), ...secondHops];
    expect(links.length).toBeGreaterThanOrEqual(5);
    for (const [from, to] of links) {
      const [a, b] = [world.nodes[indexOf(from)]!, world.nodes[indexOf(to)]!];
      world.network.cut(a, b);
      world.network.cut(b, a);
      const began = pool.now();
      await pool.until(channel.publish(`${from} ${to}`));
      await pool.advance("5s");
      expect(slowest(`${from} ${to}`, began), `${from} to ${to}`).toBeGreaterThan(100);
      expect(slowest(`${from} ${to}`, began), `${from} to ${to}`).toBeLessThan(5000);
      world.network.heal(world.nodes);
      // The connection recovers, and the rounds back off.
      await pool.advance("15s");
    }
  },
);

test("a last message arrives within 5 s although its forwarder loses power, while other senders keep the channel busy", async () => {
  const { pool, publishInTurn, slowest } = await subscribed(20, 5);
  await publishInTurn(20);
  const sendRun = vi.spyOn(Transport.prototype, "sendRun");
  onTestFinished(() => sendRun.mockRestore());
  const channel = pool.nodes[19]!.channel("x");
  await pool.advance("3s");
  await pool.until(channel.publish("trial"));
  const [forwarder] = sendRun.mock.calls.findLast(([, { segment }]) => segment)![0];
  pool.crash(
    pool.nodes.findIndex(({ name }) => name === forwarder),
    { powerCut: true },
  );
  const began = pool.now();
  await pool.until(channel.publish("last"));
  for (let round = 0; round < 25 && slowest("last", began, forwarder) === Infinity; round++) await publishInTurn(10);
  expect(slowest("last", began, forwarder)).toBeGreaterThan(100);
  expect(slowest("last", began, forwarder)).toBeLessThan(5000);
});

test("the first message after an idle time waits for one new connection, not for two in a row", async () => {
  const { pool, slowest } = await subscribed(20, 40);
  const began = pool.now();
  await pool.until(pool.nodes[3]!.channel("x").publish("first"));
  await pool.advance("2s");
  // A packet, and a connection with its first frame.
  expect(slowest("first", began)).toBeLessThanOrEqual((1 + 5) * 40 + 10);
});

test("a frozen subscriber that alone was asked to confirm a message delays its publish by a moment only", async () => {
  const { pool } = await subscribed(4, 1);
  const channel = pool.nodes[3]!.channel("x");
  for (let i = 0; i < 5; i++) await pool.until(channel.publish(i));
  pool.pause(0, "3s");
  const began = pool.now();
  await pool.until(channel.publish("last"));
  expect(pool.now() - began).toBeGreaterThan(10);
  expect(pool.now() - began).toBeLessThan(30);
});

test("a subscriber that was cut off while its forwarder and both predecessors tried gets the last message soon after", async () => {
  const { pool, slowest } = await subscribed(20, 1);
  for (const victim of [7, 13, 18]) {
    pool.partition([victim]);
    await pool.until(pool.nodes[0]!.channel("x").publish(victim));
    await pool.advance("20s");
    pool.heal();
    const healed = pool.now();
    await pool.advance("8s");
    expect(slowest(victim, healed), `node ${victim}`).toBeLessThan(7000);
  }
});

test("a stream that is slow, but loses nothing, starts no lasting retransmissions", async () => {
  const { pool, world } = await subscribed(6, 5);
  const { network, nodes } = world;
  const delay = network.streamDelay.bind(network);
  network.streamDelay = (from, to, ...rest) => (from === nodes[0] && to === nodes[1] ? 800 : delay(from, to, ...rest));
  const publish = async (count: number) => {
    for (let i = 0; i < count; i++) {
      void pool.nodes[0]!.channel("x").publish(i);
      await pool.advance(50);
    }
  };
  await publish(200);
  const [send, sendRun] = [vi.spyOn(Transport.prototype, "send"), vi.spyOn(Transport.prototype, "sendRun")];
  onTestFinished(() => void vi.restoreAllMocks());
  await publish(200);
  const streamed = sendRun.mock.calls.reduce((sum, [targets, run]) => sum + targets.length * run.records.length, 0);
  expect(streamed).toBe(5 * 200);
  // Each of the rounds, which have backed off, finds the slow subscriber at most once.
  expect(send.mock.calls.filter(([, { type }]) => type === "data").length).toBeLessThan(10);
});
