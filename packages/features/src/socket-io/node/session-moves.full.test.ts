/** The cost of moving sessions, and moves and recoveries that are interrupted. */
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { fullOnly } from "../../../../../tests/tiers.ts";
import { Peer } from "./peer.ts";
import { Client, type ClusterOptions, range, startCluster } from "./testing/cluster.ts";

/** Clients of server 0 in a room, with a first event. */
async function start(count: number, options: ClusterOptions = {}) {
  const cluster = await startCluster({ routing: "rooms", server: { connectionStateRecovery: {} }, ...options });
  const { pool, servers } = cluster;
  const clients = range(count).map(() => new Client(cluster, "/"));
  async function connectAll(...to: number[]) {
    for (const [i, client] of clients.entries()) client.begin(to[i % to.length]!);
    await pool.until(() => clients.every(({ isConnected }) => isConnected));
  }
  await connectAll(0);
  await pool.until(Promise.all(clients.map(({ socket }) => socket.join("room"))));
  const said: number[] = [];
  function say(from: number, events = 1, bytes = 0) {
    for (const _ of range(events))
      servers[from]!.to("room").emit("said", said.push(said.length + 1), "x".repeat(bytes));
  }
  say(0);
  async function bytesOf(step: () => Promise<unknown>) {
    const before = cluster.streamBytes();
    await step();
    return cluster.streamBytes() - before;
  }
  function expectRecovered() {
    const outcomes = new Set(clients.map(({ recovered, heard }) => `${recovered} ${heard}`));
    expect([[...outcomes], cluster.errors]).toEqual([[`true ${said}`], []]);
  }
  return { cluster, pool, servers, clients, client: clients[0]!, connectAll, say, bytesOf, expectRecovered };
}

test("a close sends each event once, and a client's move only the missed events", async () => {
  const { cluster, pool, connectAll, say, bytesOf, expectRecovered } = await start(30);
  say(0, 300, 5000);
  expect(await bytesOf(() => pool.until(cluster.stop(0)))).toBeLessThan(1_600_000);
  say(1, 2, 5000);
  expect(await bytesOf(() => connectAll(1, 2))).toBeLessThan(100_000);
  expectRecovered();
});

test("clients that return together share their missed events", async () => {
  const { clients, connectAll, say, bytesOf, expectRecovered } = await start(20);
  for (const client of clients) client.close();
  say(0, 12, 100_000);
  expect(await bytesOf(() => connectAll(1))).toBeLessThan(1_300_000);
  expectRecovered();
});

test.each(["during", "after"])(
  "a hand-over on a thin link goes on while bytes arrive; clients return %s it",
  async (when) => {
    const { cluster, pool, servers, clients, connectAll, say, expectRecovered } = await start(8);
    for (const { id } of clients) servers[0]!.to(id).emit("said", "own", "x".repeat(300_000));
    for (const { heard } of clients) heard.pop();
    pool.setLink(0, { bytesPerSecond: 200_000 });
    const stopping = cluster.stop(0);
    await (when === "during" ? pool.advance(500) : pool.until(stopping));
    say(1);
    await connectAll(1, 2);
    await pool.until(stopping);
    expectRecovered();
  },
);

describe.each([undefined, ...fullOnly("rooms")] as const)("routing %s", (routing) => {
  test.each(["a client's return", "a close"])("a move for %s is repeated if its link is lost", async (cause) => {
    const { cluster, pool, client, connectAll, say, expectRecovered } = await start(1, { routing, size: 2 });
    const { reply } = Peer.prototype;
    let releases = 0;
    const spy = vi.spyOn(Peer.prototype, "reply").mockImplementation(function (this: Peer, request, value) {
      if (request.is !== "release" || ++releases > 1) return reply.call(this, request, value);
      this.link.reset();
      say(1);
    });
    onTestFinished(() => spy.mockRestore());
    client.close();
    say(1);
    if (cause === "a close") await pool.until(cluster.stop(0));
    await connectAll(1);
    expect(releases).toBe(2);
    expectRecovered();
  });

  test.each([true, false])("the copy of an unconfirmed move serves no client; session ended: %s", async (hasEnded) => {
    const { pool, client, connectAll, say, expectRecovered } = await start(1, { routing });
    const { tell } = Peer.prototype;
    const spy = vi.spyOn(Peer.prototype, "tell").mockImplementation(function (this: Peer, control, maxBytes) {
      if (control.is !== "settle") tell.call(this, control, maxBytes);
    });
    onTestFinished(() => spy.mockRestore());
    client.close();
    await connectAll(1);
    client.socket.data = "changed";
    if (hasEnded) client.socket.disconnect();
    client.close();
    say(2);
    await pool.advance(100);
    expect((await client.connect(0)).recovered).toBe(!hasEnded);
    if (hasEnded) return;
    expect(client.socket.data).toBe("changed");
    expectRecovered();
  });

  test.each(["late", "lost"])("the holder's calls for a moved id arrive if the confirmation is %s", async (fate) => {
    const { pool, servers, client, connectAll } = await start(1, { routing });
    const { tell } = Peer.prototype;
    let holder: Peer | undefined;
    const spy = vi.spyOn(Peer.prototype, "tell").mockImplementation(function (this: Peer, control, maxBytes) {
      if (control.is === "settle" && !holder) holder = this;
      else tell.call(this, control, maxBytes);
    });
    onTestFinished(() => spy.mockRestore());
    client.close();
    await connectAll(1);
    await pool.advance(100);
    if (fate === "lost") holder!.link.reset();
    servers[0]!.to(client.id).emit("said", "private");
    await pool.advance("3s");
    expect(client).toMatchObject({ recovered: true, heard: [1, "private"] });
  });

  /** A client whose recovery waits in a middleware of server 1. Later attempts pass at once. */
  async function startInMiddleware() {
    const setup = await start(1, { routing, server: { connectionStateRecovery: { skipMiddlewares: false } } });
    let proceed: (() => void) | undefined;
    setup.servers[1]!.use((_, next) => (proceed ? next() : (proceed = next)));
    setup.client.close();
    setup.say(2);
    await setup.pool.advance(100);
    setup.client.begin(1);
    await setup.pool.until(() => proceed !== undefined);
    return { ...setup, proceed: proceed! };
  }

  test.each([
    ["close", 1],
    ["cut", 1],
    ["cut", 0],
    ["stop", 0],
  ] as const)("a %s during a recovery's middleware loses and doubles nothing on server %i", async (end, to) => {
    const { cluster, pool, client, connectAll, say, proceed, expectRecovered } = await startInMiddleware();
    if (end === "stop") await pool.until(cluster.stop(1));
    else client[end]();
    say(2);
    await connectAll(to);
    proceed();
    await pool.advance(100);
    say(2);
    await pool.advance(100);
    expectRecovered();
  });

  test("a client whose session ends during a middleware is never told that it has recovered", async () => {
    const { pool, servers, client, proceed } = await startInMiddleware();
    servers[1]!.disconnectSockets();
    proceed();
    await pool.advance(100);
    expect([client.recovered, client.isOpen]).toEqual([false, false]);
  });

  test("a second cut during a move loses nothing", async () => {
    const { pool, client, connectAll, say, expectRecovered } = await start(1, { routing });
    client.close();
    say(2);
    pool.pause(0, "500ms");
    client.begin(1);
    await pool.advance(100);
    client.close();
    await connectAll(1);
    expectRecovered();
  });

  test.each(["stays down", "restarts", "restarts during the outage"])(
    "a crash does not matter to earlier and later outages, if the server %s",
    async (fate) => {
      const { cluster, pool, client, connectAll, say, expectRecovered } = await start(1, { routing, size: 8 });
      client.close();
      await connectAll(1);
      await pool.advance("2s");
      cluster.crash(7);
      if (fate === "restarts") await cluster.restart(7);
      await pool.advance("10s");
      expect(client.isConnected).toBe(true);
      for (const to of range(7)) {
        client[to % 2 ? "cut" : "close"]();
        say(0);
        if (to === 0 && fate === "restarts during the outage") await cluster.restart(7);
        await pool.advance("1s");
        await connectAll(to);
        await pool.advance("1s");
        expectRecovered();
      }
    },
  );

  test.each(["close", "cut"] as const)(
    "a crash after a %s prevents the recovery, also on a new server",
    async (end) => {
      const { cluster, pool, client } = await start(1, { routing });
      client[end]();
      cluster.crash(2);
      await cluster.restart(2);
      await pool.advance("10s");
      expect((await client.connect(2)).recovered).toBe(false);
    },
  );

  test("a lost machine denies no recovery, before or after the time for which calls are kept", async () => {
    const { pool, clients } = await start(2, { routing });
    pool.crash(2, { powerCut: true });
    for (const [i, wait] of (["9m", "2m"] as const).entries()) {
      await pool.advance(wait);
      clients[i]!.close();
      await clients[i]!.connect(1);
    }
    expect(clients.map(({ recovered, isConnected }) => recovered && isConnected)).toEqual([true, true]);
  });
});
