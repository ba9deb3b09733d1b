/** Receivers whose deliveries block the event loop: short turns, order, backpressure and the end, in virtual time. */
import { type Switchboard, switchboardMethod } from "@hearsay/features/socket-io/node/feature";
import { Peer } from "@hearsay/features/socket-io/node/peer";
import { range, startCluster } from "@hearsay/features/socket-io/node/testing/cluster";
import { meterWork } from "@hearsay/node/testing/budgets";
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";

const switchboardOf = (node: HearsayNode) =>
  (node as unknown as Record<symbol, () => Switchboard>)[switchboardMethod]!();
const meterOf = (node: HearsayNode) => meterWork(switchboardOf(node).node.scheduler);

async function startPair() {
  const logger = { trace() {}, debug() {}, info() {}, warn: vi.fn(), error() {} };
  const pool = await createTestPool({ nodes: [{ name: "a" }, { name: "b", logger }] });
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
  return { pool, a, b, meter, read, logger };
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
    expect(messages.length).toBe(20_000);
  });

  test("a blocking reader loses nothing although the windows of its senders exceed its log", async () => {
    await using pool = await createTestPool({ nodes: 13 });
    const [reader, ...senders] = pool.nodes;
    const meter = meterOf(reader!);
    const counts = { read: 0, missed: 0 };
    void (async () => {
      for await (const { missed } of reader!.channel("c")) {
        counts.read++;
        counts.missed += missed;
        meter.block();
      }
    })();
    await pool.advance("1s");
    const value = new Uint8Array(60_000);
    await pool.until(Promise.all(senders.flatMap((node) => range(70).map(() => node.channel("c").publish(value)))));
    await pool.advance("5s");
    expect(counts).toEqual({ read: 840, missed: 0 });
  });
});

describe("the end of a node", () => {
  async function startBacklogs(count: number) {
    const pair = await startPair();
    const { pool, a, b, meter, read } = pair;
    const [messages, changes] = [read(b.channel("c")), read(b.state.watch())];
    const events: string[] = [];
    b.on("state-change", ({ key }) => events.push(key) && meter.block());
    await pool.advance("1s");
    await pool.until(Promise.all(range(count).flatMap((i) => [a.channel("c").publish(i), a.state.set(`k${i}`, i)])));
    await pool.until(() => b.state.of("a").count() === count);
    expect(events.length).toBeLessThan(count);
    return { ...pair, messages, changes, events };
  }

  test.each(["channel", "watch", "listener"])("leave runs the backlog of a %s while calls work", async (kind) => {
    const { pool, a, b, meter } = await startPair();
    const calls: Promise<unknown>[] = [];
    const work = () => calls.push(b.channel("out").publish(1)) && meter.block();
    const loop = async (items: AsyncIterable<unknown>) => {
      for await (const _ of items) work();
    };
    if (kind === "listener") b.on("state-change", work);
    else void loop(kind === "watch" ? b.state.watch() : b.channel("c"));
    await pool.advance("1s");
    await pool.until(
      Promise.all(range(60).map((i) => (kind === "channel" ? a.channel("c").publish(i) : a.state.set(`k${i}`, i)))),
    );
    await pool.until(() => kind === "channel" || b.state.of("a").count() === 60);
    expect(calls.length).toBeLessThan(60);
    await pool.until(b.leave());
    expect(await Promise.all(calls)).toHaveLength(60);
  });

  test.each([
    ["close", 100],
    ["leave", 4000],
  ] as const)("%s ends within %i ms, and no item is lost silently", async (end, ms) => {
    const { pool, b, meter, logger, messages, changes, events } = await startBacklogs(800);
    await pool.until(b[end](), ms);
    await pool.advance("10s");
    const lost = (channel?: string) =>
      logger.warn.mock.calls.findLast(
        ([fields]) => fields.condition === "messages-lost" && fields.channel === channel,
      )![0].messages;
    expect([messages.length + lost("c"), events.length + lost(), changes.length]).toEqual([800, 800, 800]);
    expect(changes.slice(0, events.length).map(({ key }) => key)).toEqual(events);
    expect(meter.longestTurnMs).toBeLessThan(25);
  });
});

describe("state", () => {
  test.each([0, 50])("a watch drops no change of a loop of writes behind %i remote changes", async (remote) => {
    const { pool, a, b, read } = await startPair();
    const changes = read(b.shared.watch());
    for (const i of range(remote)) await a.shared.set(`k${i}`, i);
    await pool.until(() => b.shared.count() === remote);
    for (const i of range(2000)) await b.shared.set("key", new Uint8Array(30_000).fill(i));
    await pool.until(() => changes.length === remote + 2000, remote === 0 ? 1 : "10s");
  });

  test("the write of a listener follows the present event for all listeners", async () => {
    const { pool, a, b, meter } = await startPair();
    const [first, second]: [string[], string[]] = [[], []];
    b.on("shared-change", ({ key }) => {
      meter.block();
      if (first.push(key) === 10) void b.shared.set("own", 1);
    });
    b.on("shared-change", ({ key }) => second.push(key));
    await Promise.all(range(10).map((i) => a.shared.set(`k${i}`, i)));
    await pool.until(() => second.length === 11);
    expect(second).toEqual(first);
  });

  test.each([
    ["leave", "member-leave"],
    ["close", "member-failed"],
  ] as const)("after a %s, the member's changes precede %s", async (end, event) => {
    const { pool, a, b, meter, read } = await startPair();
    const seen: string[] = [];
    // These readers make the backlog outlast the failure detection.
    for (const _ of range(10)) read(b.state.watch());
    b.on("state-change", ({ key }) => seen.push(key) && meter.block());
    b.on(event, () => seen.push(event));
    await Promise.all(range(500).map((i) => a.state.set(`k${i}`, i)));
    await pool.until(() => b.state.of("a").count() === 500);
    await pool.until(a[end]());
    await pool.until(() => seen.includes(event));
    expect(seen.indexOf(event)).toBe(500);
  });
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
