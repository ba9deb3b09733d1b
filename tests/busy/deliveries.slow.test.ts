/** Receivers whose deliveries block the event loop: short turns, order, backpressure and the end, in virtual time. */
import { type Switchboard, switchboardMethod } from "@hearsay/features/socket-io/node/feature";
import { Peer } from "@hearsay/features/socket-io/node/peers";
import { range, startCluster } from "@hearsay/features/socket-io/node/testing/cluster";
import { meterWork } from "@hearsay/node/testing/budgets";
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";

const switchboardOf = (node: HearsayNode) =>
  (node as unknown as Record<symbol, () => Switchboard>)[switchboardMethod]!();
const meterOf = (node: HearsayNode) => meterWork(switchboardOf(node).node.scheduler);

async function startPair() {
  const pool = await createTestPool({ nodes: [{ name: "a" }, { name: "b" }] });
  onTestFinished(() => pool.until(pool.close()));
  const [a, b] = pool.nodes as [HearsayNode, HearsayNode];
  const meter = meterOf(b);
  const read = <T>(items: AsyncIterable<T>, ms = 5) => {
    const all: T[] = [];
    void (async () => {
      for await (const item of items) if (all.push(item)) meter.block(ms);
    })();
    return all;
  };
  return { pool, a, b, meter, read };
}

describe("channels", () => {
  test("a blocking reader slows its sender down, loses nothing, and delays no other channel", async () => {
    const { pool, a, b, meter, read } = await startPair();
    const [busy, other] = [read(b.channel("busy"), 1), read(b.channel("other"))];
    await pool.advance("1s");
    let published = 0;
    const channel = a.channel("busy");
    void Promise.allSettled(range(20_000).map((i) => channel.publish(i).then(() => published++)));
    await pool.advance("5s");
    expect(published - busy.length).toBeLessThan(4096);
    void a.channel("other").publish(1);
    await pool.until(() => other.length === 1, 100);
    await pool.until(() => busy.length === 20_000 && published === 20_000, "17s");
    expect(busy.map(({ value }) => value)).toEqual(range(20_000));
    expect(meter.longestTurnMs).toBeLessThan(25);
  });

  test("backpressure ends when the reader awaits other work", async () => {
    const { pool, a, b, meter } = await startPair();
    void (async () => {
      for await (const { value } of b.channel("c")) await (value === 100 ? new Promise(() => {}) : meter.block());
    })();
    await pool.advance("1s");
    await pool.until(Promise.all(range(6000).map((i) => a.channel("c").publish(i))), "2s");
  });

  test("the readers of one message share the budget", async () => {
    const { pool, a, b, meter, read } = await startPair();
    const readers = range(40).map(() => read(b.channel("c")));
    await pool.advance("1s");
    void a.channel("c").publish(1);
    await pool.until(() => readers.every(({ length }) => length === 1));
    expect(meter.longestTurnMs).toBeLessThan(25);
  });

  test("a loop of publishes that never ends its turn loses nothing for a local reader", async () => {
    const { pool, b, read } = await startPair();
    const messages = read(b.channel("c"), 0.01);
    await pool.until(b.channel("c").publish(0));
    for (let i = 1; i < 20_000; i++) await b.channel("c").publish(i);
    await pool.until(() => messages.length === 20_000);
  });
});

test.each(["close", "leave"] as const)("%s delivers the waiting messages and changes, in short turns", async (end) => {
  const { pool, a, b, meter, read } = await startPair();
  const [messages, changes] = [read(b.channel("c")), read(b.state.watch())];
  const events: string[] = [];
  b.on("state-change", ({ key }) => events.push(key) && meter.block());
  await pool.advance("1s");
  await pool.until(Promise.all(range(500).flatMap((i) => [a.channel("c").publish(i), a.state.set(`k${i}`, i)])));
  await pool.until(() => b.state.of("a").count() === 500);
  expect(events.length).toBeLessThan(500);
  await pool.until(b[end]());
  expect([messages.length, events.length]).toEqual([500, 500]);
  expect(changes.map(({ key }) => key)).toEqual(events);
  expect(meter.longestTurnMs).toBeLessThan(25);
});

test("a watch drops no change because of the budget", async () => {
  const { pool, b, read } = await startPair();
  const changes = read(b.state.watch(), 0.1);
  for (const i of range(3000)) await b.state.set("key", i);
  await pool.until(() => changes.length === 3000);
});

describe.each([undefined, "rooms"] as const)("Socket.IO with routing %s", (routing) => {
  /** Each event for the client blocks its server, s1. */
  async function start() {
    const cluster = await startCluster({ routing, server: { connectionStateRecovery: {} } });
    const { pool, servers } = cluster;
    const client = await cluster.client(1, ["room"]);
    await pool.advance("1s");
    const meter = meterOf(pool.nodes[1]!);
    client.socket.onAnyOutgoing(() => meter.block());
    const flood = (count: number, bytes = 0) => {
      for (const i of range(count)) servers[0]!.to("room").emit("news", i, "x".repeat(bytes));
    };
    return { cluster, pool, servers, client, meter, flood };
  }

  test("a backlog beyond the window causes no replay or relay, and delays no join or other sender", async () => {
    const { cluster, pool, servers, client, meter, flood } = await start();
    const [atSender, neighbour] = [await cluster.client(0), await cluster.client(1)];
    const tell = vi.spyOn(Peer.prototype, "tell");
    onTestFinished(() => tell.mockRestore());
    flood(2000, 2000);
    await pool.advance("3s");
    const links = switchboardOf(pool.nodes[0]!).listeners.get("default")!.links();
    expect(links.find(({ member }) => member === "s1")!.queuedBytes).toBeGreaterThan(1_000_000);
    await pool.until(Promise.all([atSender.socket.join("x"), neighbour.socket.join("y")]), 100);
    servers[2]!.to("y").emit("news", 1);
    await pool.until(() => neighbour.heard.length === 1, 100);
    await pool.advance("8s");
    expect(client.heard).toEqual(range(2000));
    expect(tell.mock.calls.filter(([{ is }]) => ["resume", "unreached", "relay"].includes(is))).toEqual([]);
    expect(meter.longestTurnMs).toBeLessThan(25);
    expect(cluster.errors).toEqual([]);
  });

  test("a socketsJoin behind a backlog gets the later calls for its room", async () => {
    const { cluster, pool, servers, client, flood } = await start();
    await cluster.client(2, ["late"]);
    flood(200);
    servers[0]!.in("room").socketsJoin("late");
    await pool.advance(300);
    servers[0]!.to("late").emit("news", 200);
    await pool.advance("2s");
    expect(client.heard).toEqual(range(201));
  });

  test.each([1, 2])("a client that reconnects to s%i during a backlog gets each call once", async (server) => {
    const { cluster, pool, client, meter, flood } = await start();
    (await cluster.client(1, ["room"])).socket.onAnyOutgoing(() => meter.block());
    flood(600);
    await pool.advance(200);
    client.close();
    await client.connect(server);
    await pool.advance("5s");
    expect([client.recovered, client.heard]).toEqual([true, range(600)]);
  });

  test.each([0, 1])("the backlog is delivered although s%i stops", async (server) => {
    const { cluster, pool, client, flood } = await start();
    flood(600);
    await pool.advance(200);
    await pool.until(cluster.stop(server));
    await pool.advance("5s");
    expect([client.heard, cluster.errors]).toEqual([range(600), []]);
  });
});
