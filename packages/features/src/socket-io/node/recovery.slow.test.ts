/** Connection state recovery on a pool in memory. */
import { Rng } from "@hearsay/core";
import { describe, expect, test } from "vitest";
import { fullOnly, isFullTier } from "../../../../../tests/tiers.ts";
import { type Client, type ClusterOptions, range, startCluster } from "./testing/cluster.ts";

describe.each([...fullOnly(undefined), "rooms"] as const)("routing %s", (routing) => {
  /** A client of server 0 in a room, with data and a first event. */
  async function start(options: ClusterOptions = {}, nsp = "/") {
    const server = { connectionStateRecovery: { maxDisconnectionDuration: 60_000 }, ...options.server };
    const cluster = await startCluster({ routing, ...options, server });
    const client = await cluster.client(0, ["room"], nsp);
    client.socket.data = { user: "ann" };
    client.socket.emit("said", "first");
    client.heard.length = 0;
    const say = (from: number, value: unknown, room = "room") =>
      cluster.servers[from]!.of(nsp).to(room).emit("said", value);
    return { cluster, pool: cluster.pool, servers: cluster.servers, client, say };
  }

  test.each([
    ["close", 0],
    ["close", 1],
    ["cut", 0],
    ["cut", 1],
  ] as const)("after a %s, a client recovers on server %i with its rooms, data and messages", async (end, to) => {
    const { cluster, pool, servers, client, say } = await start();
    const { id } = client;
    client[end]();
    say(2, 0);
    servers[2]!.except("room").emit("said", "not for the room");
    servers[2]!.in("room").socketsJoin("new");
    say(2, 1, "new");
    servers[2]!.in(id).socketsLeave("room");
    say(2, "not after the leave");
    say(2, 2, id);
    await pool.advance("30s");
    await client.connect(to);
    say(2, 3, "new");
    await pool.advance(100);
    expect(client).toMatchObject({ id, recovered: true, heard: range(4) });
    expect([client.socket.data, [...client.socket.rooms]]).toEqual([{ user: "ann" }, [id, "new"]]);
    expect([(await pool.until(servers[2]!.fetchSockets())).length, cluster.errors]).toEqual([1, []]);
  });

  test.each<[string, (setup: Awaited<ReturnType<typeof start>>) => unknown]>([
    ["its time is over", ({ pool }) => pool.advance("61s")],
    ["disconnectSockets has ended its session", ({ servers }) => servers[2]!.in("room").disconnectSockets()],
    ["its offset is unknown", ({ client }) => (client.offset = "other")],
    ["its server has crashed", ({ cluster }) => cluster.crash(0)],
    [
      "its events were dropped",
      ({ servers }) => range(22).map(() => servers[0]!.local.emit("said", "x".repeat(3 << 20))),
    ],
  ])("a client does not recover if %s", async (_, cause) => {
    const setup = await start();
    setup.client.close();
    await cause(setup);
    await setup.pool.advance(100);
    expect(await setup.client.connect(1)).toMatchObject({ recovered: false, heard: [] });
  });

  test("an idle client recovers although its last event is long dropped", async () => {
    const { pool, client, say } = await start();
    await pool.advance("3m");
    client.cut();
    say(1, 0);
    expect(await client.connect(2)).toMatchObject({ recovered: true, heard: [0] });
  });

  test("a closing server hands over the sessions of a dynamic namespace, beside a frozen server", async () => {
    const setUp: ClusterOptions["setUp"] = (io) => io.of(/^\/team-/);
    const { cluster, pool, client, say } = await start(
      { size: 4, setUp, server: { cleanupEmptyChildNamespaces: true } },
      "/team-1",
    );
    pool.pause(1, "3s");
    await pool.until(cluster.stop(0));
    say(3, 0);
    await pool.advance("5s");
    expect(await client.connect(1)).toMatchObject({ recovered: true, heard: [0] });
  });

  test("the only client of a dynamic namespace recovers on a server that still takes it for connected", async () => {
    const setUp: ClusterOptions["setUp"] = (io) => io.of(/^\/team-/);
    const { pool, client, say } = await start({ setUp, server: { cleanupEmptyChildNamespaces: true } }, "/team-1");
    client.cut();
    await client.connect(0);
    say(0, 0);
    say(1, 1);
    await pool.advance(100);
    expect(client).toMatchObject({ recovered: true, heard: range(2) });
  });

  test("a client that has connected to a closing server does not recover, because it lacks messages", async () => {
    const { cluster, pool, servers, say } = await start();
    say(0, "keeps the server from closing at once");
    pool.pause(2, "400ms");
    const closing = cluster.stop(0);
    const late = await cluster.client(0);
    late.socket.emit("said", "first");
    servers[1]!.emit("said", "missed");
    await pool.advance(10);
    late.cut();
    await late.connect(1);
    await pool.until(closing);
    expect(late).toMatchObject({ recovered: false, heard: ["first"] });
  });

  test("an event that a listener emits while the client leaves its rooms is recovered once", async () => {
    const { servers, client } = await start();
    servers[0]!.of("/").adapter.on("leave-room", (room) => room === "room" && servers[0]!.emit("said", "left"));
    client.close();
    expect(await client.connect(1)).toMatchObject({ recovered: true, heard: ["left"] });
  });

  test("calls apply to a recovered client that waits in a middleware", async () => {
    let proceed = () => {};
    const { pool, servers, client, say } = await start({
      server: { connectionStateRecovery: { skipMiddlewares: false } },
    });
    servers[1]!.use((_, next) => (proceed = next));
    client.cut();
    say(2, 0);
    client.begin(1);
    await pool.advance("1s");
    say(2, 1);
    servers[2]!.socketsJoin("new");
    await pool.advance("1s");
    proceed();
    await pool.until(() => client.isConnected);
    say(2, 2, "new");
    await pool.advance(100);
    expect(client).toMatchObject({ recovered: true, heard: range(3) });
  });

  test.each(range(4))(
    "a moved session gets a delayed call from the moment of its connection: seed %i",
    async (seed) => {
      const cluster = await startCluster({ routing, seed, server: { connectionStateRecovery: {} } });
      const { pool, servers } = cluster;
      pool.partition([2]);
      servers[0]!.on("connection", (socket) => {
        socket.emit("said", "first");
        servers[2]!.emit("said", "delayed");
      });
      const client = await cluster.client(0);
      client.cut();
      await client.connect(1);
      pool.heal();
      await pool.advance("20s");
      expect(client).toMatchObject({ recovered: true, heard: ["first", "delayed"] });
    },
  );

  test("a client recovers while a sender is cut off, and gets that sender's messages later", async () => {
    // In this profile, the partition ends before the sender is declared failed.
    const { pool, client, say } = await start({ size: 4, node: { profile: "wan" } });
    say(2, 0);
    await pool.advance(100);
    pool.partition([2]);
    say(2, 1);
    for (const to of [1, 3]) {
      client.cut();
      await client.connect(to);
    }
    say(2, 2);
    await pool.advance("15s");
    pool.heal();
    await pool.until(() => client.heard.includes(2), "2m");
    expect(client).toMatchObject({ recovered: true, heard: range(3) });
  });

  test.each(["restarts", "stays down", "stays silent"])(
    "without routing, a session ends if it lacks calls whose sender %s",
    async (fate) => {
      const { cluster, pool, client, say } = await start({ routing: undefined });
      pool.partition([0]);
      say(2, 0);
      // Server 1 no longer keeps the first call, and so cannot pass it on.
      for (const _ of range(2)) say(2, "x".repeat(2 << 20), "empty");
      await pool.advance(500);
      pool.partition([2]);
      client.cut();
      expect(await client.connect(1)).toMatchObject({ recovered: true, heard: [] });
      pool.crash(2, { powerCut: fate === "stays silent" });
      pool.heal();
      if (fate === "restarts") await cluster.restart(2);
      await pool.advance("30s");
      expect(client.isConnected).toBe(false);
      expect((await client.connect(1)).recovered).toBe(false);
    },
  );

  test("a session whose data cannot be sent is reported, and does not hold back the others", async () => {
    const { cluster, pool, client } = await start();
    const other = await cluster.client(0);
    other.socket.emit("said", "first");
    client.socket.data = { size: 1n };
    await pool.until(cluster.stop(0));
    expect([(await client.connect(1)).recovered, (await other.connect(1)).recovered]).toEqual([false, true]);
    expect(cluster.errors).toMatchObject([{ code: "BAD_VALUE", message: expect.stringContaining("cannot transfer") }]);
  });

  // With seed 4, a server learns of a restarted server while it closes.
  const seeds = [...new Set([...range(Number(process.env.SEEDS ?? (isFullTier ? 20 : 1))), 4])];
  test.each(seeds.flatMap((seed) => [false, true].map((hasFaults) => ({ seed, hasFaults }))))(
    "random moves and restarts lose, double and reorder nothing: seed $seed, faults $hasFaults",
    async ({ seed, hasFaults }) => {
      const rng = new Rng(seed);
      const pick = (count: number) => Math.floor(rng.float() * count);
      const cluster = await startCluster({ size: 4, seed, routing, server: { connectionStateRecovery: {} } });
      const { pool, servers } = cluster;
      const rooms = ["a", "b", "c"];
      const clients: Client[] = [];
      for (const i of range(9)) clients.push(await cluster.client(i % 4, [rooms[i % 3]!]));
      for (const { socket } of clients) socket.emit("said", [-1]);
      /** By client: the messages for it, as sender and number. */
      const expected = clients.map((): number[][] => []);
      /** The clients that have once failed to recover. */
      const lost = new Set<Client>();
      const pids = clients.map(({ pid }) => pid);
      const runs = range(4);
      let stopped: { at: number; isGone: boolean } | undefined;
      let [healAt, calmAt] = [0, 0];
      const running = () => range(4).filter((i) => i !== stopped?.at);
      const reconnect = () => {
        for (const [i, client] of clients.entries()) {
          if (client.pid !== pids[i]) lost.add(client);
          if (!client.isOpen) client.begin(running()[pick(running().length)]!);
        }
      };
      for (let step = 0; step < 1000; step++) {
        const [from, target] = [running()[pick(running().length)]!, pick(13)];
        const isFor = (i: number) => target === 12 || target === i || target === 9 + (i % 3);
        const names = target === 12 ? [] : [target < 9 ? clients[target]!.id : rooms[target - 9]!];
        servers[from]!.to(names).emit("said", [runs[from], step]);
        for (const i of range(9).filter(isFor)) expected[i]!.push([runs[from]!, step]);
        const client = clients[pick(9)]!;
        if (pick(15) === 0 && client.isConnected) client[pick(2) ? "cut" : "close"]();
        if (pick(3) === 0) reconnect();
        if (stopped?.isGone) {
          await cluster.restart(stopped.at);
          runs[stopped.at] = 4 + step;
          stopped = undefined;
        } else if (!stopped && pool.now() > calmAt && pick(100) === 0) {
          const at = pick(4);
          if (hasFaults && pick(2)) {
            const ms = 500 + pick(15_000);
            calmAt = pool.now() + ms + 40_000;
            pool.partition([at]);
            healAt = pool.now() + ms;
          } else {
            const stop = { at, isGone: false };
            stopped = stop;
            void cluster.stop(at).then(() => (stop.isGone = true));
          }
        }
        if (pool.now() > healAt) pool.heal();
        await pool.advance(rng.float() ** 4 * (pool.now() < calmAt ? 600 : 10));
      }
      pool.heal();
      await pool.advance("5s");
      reconnect();
      await pool.advance("1m");
      reconnect();
      const bySender = (list: unknown[]) =>
        (list as number[][])
          .filter(([from]) => from! >= 0)
          .toSorted((a, b) => a[0]! - b[0]!)
          .join(" ");
      for (const [i, client] of clients.entries())
        if (!lost.has(client)) expect(bySender(client.heard)).toBe(bySender(expected[i]!));
      expect(cluster.errors).toEqual([]);
      expect(lost.size).toBeLessThanOrEqual(hasFaults ? 8 : 0);
    },
  );
});
