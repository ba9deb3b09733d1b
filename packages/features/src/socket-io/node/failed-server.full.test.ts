/** Deploys beside a server that is silent or declared failed, and may return. */
import { Rng } from "@hearsay/core";
import { describe, expect, test } from "vitest";
import { fullOnly, isFullTier } from "../../../../../tests/tiers.ts";
import { type Client, range, startCluster } from "./testing/cluster.ts";

const FAILED = 3;
const seeds = range(Number(process.env.SEEDS ?? (isFullTier ? 20 : 1)));

describe.each([undefined, "rooms"] as const)("routing %s", (routing) => {
  /** Each of three servers has a client. The fourth server has made calls, and is now cut off. */
  async function start() {
    const cluster = await startCluster({ size: 4, routing, server: { connectionStateRecovery: {} } });
    const { pool, servers } = cluster;
    const clients = [await cluster.client(0, ["room"])];
    for (const at of [1, 2]) clients.push(await cluster.client(at, ["room"]));
    const said: number[] = [];
    const say = () => servers[FAILED]!.to("room").emit("said", said.push(said.length + 1));
    await pool.until(Promise.resolve(clients[2]!.socket.join("other")));
    await pool.advance("1s");
    say();
    // With routing, the positions of the servers now differ.
    servers[FAILED]!.to("other").socketsLeave("other");
    await pool.advance("2s");
    pool.partition([FAILED]);
    say();
    async function replace(at: number, next = (at + 1) % 3) {
      await pool.until(cluster.stop(at));
      for (const client of clients) if (!client.isOpen) await client.connect(next);
      await cluster.restart(at);
      await pool.advance("2s");
    }
    const pids = clients.map(({ pid }) => pid);
    const kept = () => pids.map((pid, i) => clients[i]!.isConnected && clients[i]!.pid === pid);
    return { cluster, pool, servers, clients, said, say, replace, kept };
  }

  test.each([1, ...fullOnly(2), 6])(
    "clients recover through %i stops, and get the server's calls when it returns",
    async (stops) => {
      const { cluster, pool, clients, said, say, replace, kept } = await start();
      await pool.advance("30s");
      for (const turn of range(stops)) {
        await replace(turn % 3, (turn + 1 + (turn % 2)) % 3);
        say();
      }
      pool.heal();
      await pool.advance("2m");
      expect([kept(), cluster.errors]).toEqual([[true, true, true], []]);
      for (const { heard } of clients) expect(heard).toEqual(said);
    },
  );

  test("a session that began on a new server moves through the old ones", async () => {
    const { cluster, pool, clients, replace } = await start();
    await pool.advance("30s");
    await replace(0);
    const late = await cluster.client(0);
    late.socket.emit("said", "first");
    late.close();
    await late.connect(1);
    clients.push(late);
    await replace(1, 2);
    expect(late.recovered).toBe(true);
  });

  test("after a power cut, moved clients have all that a connected client has", async () => {
    const { cluster, pool, clients, replace, kept } = await start();
    pool.crash(FAILED, { powerCut: true });
    await pool.advance("30s");
    await replace(0);
    await replace(1, 0);
    pool.heal();
    await cluster.restart(FAILED);
    await pool.advance("30s");
    expect(kept()).toEqual([true, true, true]);
    for (const { heard } of clients) expect(heard).toEqual([1]);
  });

  test.each([
    ["stays silent", true],
    ["proves its crash by a restart", false],
  ])("an outage spans the verdict on a server that %s: recovered is %s", async (_, recovers) => {
    const { cluster, pool, clients, replace, kept } = await start();
    clients[0]!.close();
    await pool.advance("30s");
    clients[1]!.close();
    if (!recovers) {
      pool.crash(FAILED, { powerCut: true });
      pool.heal();
      await cluster.restart(FAILED);
      await pool.advance("5s");
    }
    await replace(0);
    expect(kept()).toEqual([recovers, true, true]);
  });

  test("a session moves although a failed server's last call, for another room, has not reached its holder", async () => {
    const cluster = await startCluster({ size: 4, routing, server: { connectionStateRecovery: {} } });
    const { pool, servers } = cluster;
    const client = await cluster.client(0, ["room"]);
    await cluster.client(1, ["other"]);
    await pool.advance("2s");
    pool.cut(0, FAILED);
    servers[0]!.emit("said", "first");
    await pool.advance("90s");
    servers[FAILED]!.to("other").emit("said", "not for the client");
    await pool.advance("1s");
    pool.partition([FAILED]);
    await pool.advance("30s");
    client.close();
    expect(await client.connect(2)).toMatchObject({ recovered: true, heard: ["first"] });
  });

  test("a moved session outlasts the return of a removed server that its holder has forgotten", async () => {
    const cluster = await startCluster({ routing, server: { connectionStateRecovery: {} } });
    const { pool, servers } = cluster;
    const client = await cluster.client(0);
    client.socket.emit("said", "first");
    await pool.until(cluster.stop(1));
    await cluster.restart(1);
    await pool.advance("2s");
    client.close();
    await client.connect(1);
    servers[2]!.emit("said", "second");
    await pool.advance("2s");
    pool.partition([2]);
    await pool.advance("30s");
    await pool.until(pool.nodes[0]!.forceLeave("s2"));
    await pool.advance("12m");
    pool.heal();
    await pool.advance("2m");
    servers[2]!.emit("said", "third");
    await pool.advance("1s");
    expect([client.isConnected, client.heard]).toEqual([true, ["first", "second", "third"]]);
  });

  test("a session gets the calls of a server that none of its holders has met", async () => {
    const { cluster, pool, clients, say, replace } = await start();
    await replace(0);
    const late = await cluster.client(0, ["room"]);
    late.socket.emit("said", "first");
    say();
    await pool.advance("30s");
    await replace(1);
    late.close();
    await late.connect(1);
    pool.heal();
    await pool.advance("2m");
    expect([late.recovered, late.heard, clients[2]!.heard]).toEqual([true, ["first", 3], [1, 2, 3]]);
  });

  test.each([500, 1000, 1500])(
    "a server that was frozen during a leave releases sessions at once, %i ms later",
    async (ms) => {
      const cluster = await startCluster({ size: 4, routing, server: { connectionStateRecovery: {} } });
      const { pool, servers } = cluster;
      await cluster.client(1, ["room"]);
      const older = await cluster.client(FAILED, ["room"]);
      older.socket.emit("said", "first");
      await pool.advance("2s");
      const thawsAt = pool.now() + 4000;
      pool.pause(FAILED, 4000);
      cluster.cutLink(0, FAILED);
      servers[0]!.to("room").emit("said", "last");
      await pool.until(pool.nodes[0]!.leave({ timeoutMs: 1000 }));
      await pool.advance(thawsAt + ms - pool.now());
      const client = await cluster.client(FAILED);
      client.socket.emit("said", "first");
      await pool.advance(10);
      client.close();
      client.begin(1);
      await pool.advance(100);
      expect(client).toMatchObject({ isConnected: true, recovered: true });
      older.close();
      await older.connect(1);
      expect([older.recovered, older.heard]).toEqual(routing ? [false, ["first"]] : [true, ["first", "last"]]);
    },
  );

  test.each(seeds.flatMap((seed) => [false, true].map((thaws) => ({ seed, thaws }))))(
    "pairs of servers leave within a second after their successors have joined: seed $seed, thaws $thaws",
    async ({ seed, thaws }) => {
      const rng = new Rng(seed);
      const pick = (count: number) => Math.floor(rng.float() * count);
      const cluster = await startCluster({ size: 4, seed, routing, server: { connectionStateRecovery: {} } });
      const { pool, servers } = cluster;
      const running = range(3);
      const any = () => running[pick(running.length)]!;
      const clients: Client[] = [];
      for (const i of range(9)) clients.push(await cluster.client(i % 3, ["room"]));
      let calls = 0;
      async function serveWhile(goesOn: () => boolean) {
        while (goesOn()) {
          servers[any()]!.to("room").emit("said", calls++);
          for (const client of clients) if (!client.isOpen && pick(2)) client.begin(any());
          await pool.advance(100);
        }
      }
      const serveUntil = (end: number) => serveWhile(() => pool.now() < end);
      for (const count of [2, 1, 2, 1]) {
        pool.pause(FAILED, thaws ? 2000 + pick(7000) : 20_000);
        for (const _ of range(count)) {
          await pool.add();
          running.push(servers.length);
          cluster.serve(servers.length);
        }
        await serveUntil(pool.now() + 200 + pick(6000));
        let left = 0;
        for (const at of running.splice(0, count))
          void pool.nodes[at]!.leave({ timeoutMs: 1000 }).finally(() => left++);
        await serveWhile(() => left < count);
        await serveUntil(pool.now() + pick(4000));
      }
      await serveWhile(() => clients.some(({ isConnected }) => !isConnected));
      await pool.advance("40s");
      for (const { isConnected, recovered, heard } of clients)
        expect([isConnected, recovered, (heard as number[]).toSorted((a, b) => a - b)]).toEqual([
          true,
          true,
          range(calls),
        ]);
    },
  );

  const fates = ["is frozen", "is cut off", "is cut off and removed", "loses power", "loses power and reboots"];
  test.each(fates.flatMap((fate) => seeds.map((seed) => ({ fate, seed }))))(
    "a server $fate: deploys and outages at random times end no session, seed $seed",
    async ({ fate, seed }) => {
      const rng = new Rng(seed);
      const pick = (count: number) => Math.floor(rng.float() * count);
      const cluster = await startCluster({ size: 4, seed, routing, server: { connectionStateRecovery: {} } });
      const { pool, servers } = cluster;
      // The silent server itself misses the calls of the servers that stop meanwhile.
      servers[FAILED]!.of("/")
        .adapter.removeAllListeners("error")
        .on("error", () => {});
      const isCutOff = fate.startsWith("is cut off");
      const clients: { client: Client; id: string; expected: string[] }[] = [];
      async function addClient(at: number) {
        const client = await cluster.client(at, ["room"]);
        client.socket.emit("said", "first");
        clients.push({ client, id: client.id, expected: ["first"] });
      }
      let calls = 0;
      function say(from: number) {
        const text = `${from}: ${calls++}`;
        servers[from]!.to("room").emit("said", text);
        for (const { expected } of clients) expected.push(text);
      }
      for (const i of range(6)) await addClient(i % 3);
      say(FAILED);
      await pool.advance(100 + pick(2000));
      // The last calls reach only some servers. With routing, only their sender can supply them.
      if (isCutOff || (!routing && fate !== "is frozen")) {
        for (const _ of range(2)) {
          pool.cut(FAILED, pick(3));
          say(FAILED);
          servers[FAILED]!.to("empty").volatile.emit("said");
          await pool.advance(20);
        }
      }
      if (isCutOff) pool.partition([FAILED]);
      else if (fate === "is frozen") pool.pause(FAILED, "90s");
      else pool.crash(FAILED, { powerCut: true });

      await pool.advance(pick(8000));
      for (const _ of range(7)) {
        const at = pick(3);
        const other = () => (at + 1 + pick(2)) % 3;
        await addClient(pick(3));
        clients[pick(clients.length)]!.client[pick(2) ? "cut" : "close"]();
        say(at);
        if (isCutOff) say(FAILED);
        await pool.until(cluster.stop(at));
        say(other());
        for (const { client } of clients) if (!client.isOpen) client.begin(other());
        await pool.until(() => clients.every(({ client }) => client.isConnected), "10s");
        await cluster.restart(at);
        await pool.advance(100 + pick(3000));
        const judge = pool.nodes[other()]!;
        if (fate.endsWith("removed") && judge.member("s3")?.status === "failed")
          await pool.until(judge.forceLeave("s3"));
      }
      await pool.advance("30s");
      pool.heal();
      if (fate.endsWith("reboots")) await cluster.restart(FAILED);
      await pool.advance(fate === "loses power" ? "11m" : "2m");
      const bySender = (texts: unknown[]) => (texts as string[]).toSorted((a, b) => a.charCodeAt(0) - b.charCodeAt(0));
      for (const { client, id, expected } of clients)
        expect([client.isConnected, client.id, bySender(client.heard)]).toEqual([true, id, bySender(expected)]);
      // A closing server reports a member that it has never reached.
      expect(cluster.errors.filter(({ message }) => !message.includes("s3 did not confirm"))).toEqual([]);
    },
  );

  test("moved sessions end if the server returns without their calls", async () => {
    const { pool, replace, kept } = await start();
    await pool.advance("30s");
    for (const at of range(3)) await replace(at);
    await pool.advance("10m");
    expect(kept()).toEqual([true, true, true]);
    pool.heal();
    await pool.advance("2m");
    expect(kept()).toEqual([false, false, false]);
  });

  test("moved sessions end if the server returns only to other servers, and closes", async () => {
    const { cluster, pool, clients, replace, kept } = await start();
    await pool.advance("30s");
    await replace(0);
    await replace(1, 0);
    pool.heal();
    cluster.cutLink(0, FAILED);
    await pool.until(() => clients[2]!.heard.length === 2, "2m");
    await pool.until(cluster.stop(FAILED));
    await pool.advance("5s");
    expect(kept()).toEqual([false, false, true]);
  });
});

describe.each([
  ["holder", 0, 1],
  ["taker", 1, 0],
])("a move waits for a frozen server, and the %s stops with little time", (_, stopping, staying) => {
  test.each([0, 50, 150, 400, 850])("%i ms later: all clients recover", async (laterMs) => {
    const cluster = await startCluster({ server: { connectionStateRecovery: {} } });
    const { pool, servers } = cluster;
    const clients = [await cluster.client(0), await cluster.client(0), await cluster.client(1)];
    servers[2]!.emit("said", "before");
    await pool.advance("3s");
    pool.pause(2, 3000);
    clients[0]!.close();
    clients[0]!.begin(1);
    await pool.advance(laterMs);
    // PM2's default `kill_timeout` reserves this time for the leave.
    await pool.until(pool.nodes[stopping]!.leave({ timeoutMs: 800 }));
    for (const connection of cluster.connections[stopping]!) connection.close();
    for (const client of clients) if (!client.isOpen) await client.connect(staying);
    await pool.advance("5s");
    servers[2]!.emit("said", "after");
    await pool.advance("1s");
    expect([clients[0]!.recovered, clients[1 + stopping]!.recovered]).toEqual([true, true]);
    for (const { heard } of clients) expect(heard).toEqual(["before", "after"]);
  });
});
