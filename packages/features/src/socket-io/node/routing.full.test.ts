/** The routing by rooms, late calls, and crashed senders, on a pool in memory. */
import { describe, expect, test } from "vitest";
import { type Cluster, range, startCluster } from "./testing/cluster.ts";

const routing = "rooms";

/** The copies of 100 messages of 1 kB that travel between the servers. */
async function copies(cluster: Cluster, emit: (text: string) => void): Promise<number> {
  await cluster.pool.advance(100);
  const before = cluster.streamBytes();
  for (const _ of range(100)) {
    emit("x".repeat(1000));
    await cluster.pool.advance(1);
  }
  await cluster.pool.advance(20);
  return (cluster.streamBytes() - before) / 120_000;
}

test("a message to a room of two costs the same bytes with 3 and with 30 servers", async () => {
  const costs = [];
  for (const size of [3, 30]) {
    const cluster = await startCluster({ size, routing });
    const [speaker, listener] = [await cluster.client(0, ["room"]), await cluster.client(1, ["room"])];
    costs.push(await copies(cluster, (text) => speaker.socket.to("room").emit("said", text)));
    expect(listener.heard).toHaveLength(100);
  }
  expect(costs[0]).toBeCloseTo(1, 0);
  expect(costs[1]! / costs[0]!).toBeCloseTo(1, 1);
});

test("ids and unknown names go to all servers, local ids to none, and servers without the option get everything", async () => {
  const cluster = await startCluster({ size: 4, routing });
  const [local, remote] = [await cluster.client(0), await cluster.client(1, ["room"])];
  const to = async (name: string) =>
    Math.round(await copies(cluster, (text) => cluster.servers[0]!.to(name).emit("said", text)));
  expect([await to(local.id), await to(remote.id), await to("nobody"), await to("room")]).toEqual([0, 3, 3, 1]);
  await cluster.pool.until(cluster.servers[3]!.close());
  cluster.serve(3, {});
  const plain = await cluster.client(3, ["room"]);
  expect(await to("room")).toBe(2);
  remote.socket.leave("room");
  expect(await to("room")).toBe(3);
  expect([local, remote, plain].map(({ heard }) => heard.length)).toEqual([100, 300, 200]);
});

test("a client gets the calls for its id while others join a room of that name", async () => {
  const cluster = await startCluster({ routing });
  const [owner, guest] = [await cluster.client(0), await cluster.client(1)];
  void guest.socket.join(owner.id);
  for (const i of range(200)) {
    cluster.servers[2]!.to(owner.id).emit("said", i);
    await cluster.pool.advance(0.1);
  }
  cluster.servers[0]!.to(owner.id).emit("said", 200);
  await cluster.pool.advance(100);
  expect([owner.heard.toSorted((a, b) => Number(a) - Number(b)), guest.heard.length]).toEqual([range(201), 201]);
});

test("a message arrives right after a join or a socketsJoin, and calls keep their order across rooms", async () => {
  const cluster = await startCluster({ routing });
  const io = cluster.servers[0]!;
  const rooms = range(20).map((i) => `room${i}`);
  await cluster.client(2, rooms);
  const [client, other] = [await cluster.client(1, ["own"]), await cluster.client(1)];
  for (const [i, room] of rooms.entries()) {
    if (i % 2) io.in("own").socketsJoin(room);
    else {
      // The second client of a room waits for the first one's announcement.
      void other.socket.join(room);
      await cluster.pool.until(Promise.resolve(client.socket.join(room)));
    }
    io.to(room).emit("said", 2 * i);
    io.emit("said", 2 * i + 1);
  }
  await cluster.pool.advance(100);
  expect(client.heard).toEqual(range(40));
});

test.each<[string, (cluster: Cluster) => void]>([
  ["paused", ({ pool }) => pool.pause(0, "4s")],
  ["cut off", ({ pool }) => pool.partition([0])],
])("only the first join waits for a server that is %s, and its messages arrive in order", async (_, fault) => {
  const cluster = await startCluster({ routing });
  const { pool, servers } = cluster;
  await cluster.client(2, ["one", "two"]);
  const client = await cluster.client(1);
  await pool.advance("1s");
  servers[0]!.to("one").emit("said", "before the join");
  await pool.advance(100);
  fault(cluster);
  await pool.until(Promise.resolve(client.socket.join("one")), 1000);
  await pool.until(Promise.resolve(client.socket.join("two")), 50);
  for (const i of range(30)) (i % 3 ? servers[0]!.to(i % 3 === 1 ? "one" : "two") : servers[0]!).emit("said", i);
  await pool.advance("2s");
  pool.heal();
  await pool.until(() => client.heard.includes(29), "1m");
  expect([client.heard, cluster.errors]).toEqual([range(30), []]);
  await pool.advance("2s");
  await cluster.client(1, ["three"]);
  expect(await copies(cluster, (text) => servers[0]!.to("three").emit("said", text))).toBeCloseTo(1, 0);
});

test("a new server gets all rooms", async () => {
  const cluster = await startCluster({ routing });
  const client = await cluster.client(1, range(12_000).map(String));
  await cluster.pool.until(cluster.stop(0));
  await cluster.restart(0);
  await cluster.pool.advance("2s");
  expect(await copies(cluster, (text) => cluster.servers[0]!.to("11999").emit("said", text))).toBeCloseTo(1, 0);
  expect(client.heard).toHaveLength(100);
});

describe.each([undefined, "rooms"] as const)("routing %s", (routing) => {
  test.each([3000, 40_000])("after a partition of %i ms, calls concern only the clients of their time", async (ms) => {
    const cluster = await startCluster({ routing });
    const { pool, servers } = cluster;
    pool.setClock(0, "1h");
    const [early, kicked] = [await cluster.client(1, ["user"]), await cluster.client(1, ["logout"])];
    pool.partition([0]);
    servers[0]!.to("user").emit("said", "old");
    servers[0]!.volatile.emit("said", "volatile");
    servers[0]!.timeout(1000).emit("said", "expired", () => {});
    servers[0]!.socketsJoin("joined");
    servers[0]!.socketsLeave("user");
    servers[0]!.in("logout").disconnectSockets();
    await pool.advance(100);
    const late = await cluster.client(1, ["user", "logout"]);
    await pool.advance(ms);
    pool.heal();
    servers[0]!.emit("said", "new");
    await pool.until(() => late.heard.length > 0, "2m");
    expect([early.heard, late.heard, kicked.isKicked, late.isKicked]).toEqual([["old", "new"], ["new"], true, false]);
    expect([early, late].map(({ socket }) => [...socket.rooms].slice(1))).toEqual([["joined"], ["user", "logout"]]);
  });

  test("a client that connects after its server's pause does not get the calls that have waited", async () => {
    const cluster = await startCluster({ routing });
    cluster.pool.pause(1, "3s");
    cluster.servers[0]!.disconnectSockets();
    await cluster.pool.advance("2s");
    const late = await cluster.client(1);
    await cluster.pool.advance("3s");
    expect(late.isKicked).toBe(false);
  });

  /** What a client hears, and the servers report, if its server is cut off until this long after the sender's stop. */
  async function outcomeOfCut(afterStopMs: number) {
    const cluster = await startCluster({ routing });
    const client = await cluster.client(1, ["room"]);
    cluster.pool.partition([1]);
    cluster.servers[0]!.emit("said", 1);
    await cluster.pool.until(cluster.stop(0));
    await cluster.pool.advance(afterStopMs);
    cluster.pool.heal();
    await cluster.pool.advance("1m");
    return [client.heard, cluster.errors.map(({ code }) => code)];
  }

  test("a server that was cut off while another closed gets that server's calls, or is told", async () => {
    const [heard, told] = [
      [[1], []],
      [[], ["MESSAGES_MISSED"]],
    ];
    // After a cut of a few seconds, TCP may still retransmit the call.
    expect(routing ? [heard, told] : [heard]).toContainEqual(await outcomeOfCut(0));
    expect(await outcomeOfCut(30_000)).toEqual(routing ? told : heard);
  });

  test("a server that closes while it is cut off reports that its last calls may be lost", async () => {
    const cluster = await startCluster({ routing });
    cluster.pool.partition([0]);
    cluster.servers[0]!.emit("said", 1);
    await cluster.pool.until(cluster.servers[0]!.close());
    expect(cluster.errors).toMatchObject([{ code: "CLOSED" }]);
  });

  test("a worker's calls arrive if it closes right after its start", async () => {
    const cluster = await startCluster({ routing });
    const client = await cluster.client(1, ["room"]);
    await cluster.pool.add({ name: "worker" });
    cluster.serve(3).to("room").emit("said", "done");
    await cluster.pool.until(cluster.stop(3));
    await cluster.pool.advance("5s");
    expect([client.heard, cluster.errors]).toEqual([["done"], []]);
  });
});

test("without routing, a broadcast that has reached one server reaches all after its sender's crash", async () => {
  const cluster = await startCluster({ size: 4 });
  const clients = [await cluster.client(1), await cluster.client(2), await cluster.client(3)];
  cluster.pool.partition([2, 3]);
  await cluster.pool.advance("20s");
  for (const i of range(50)) cluster.servers[0]!.emit("said", i);
  await cluster.pool.advance(100);
  cluster.crash(0);
  cluster.pool.heal();
  await cluster.pool.advance("2m");
  expect([clients.map(({ heard }) => heard), cluster.errors]).toEqual([Array(3).fill(range(50)), []]);
});

test("without routing, calls reach a server whose link to the sender is cut, once and in order", async () => {
  const cluster = await startCluster({ size: 4 });
  const { pool, servers } = cluster;
  const client = await cluster.client(1);
  cluster.cutLink(0, 1);
  // The connection is first only silent, and later lost.
  for (const i of range(10)) {
    servers[0]!.emit("said", i);
    await pool.advance("5s");
    expect(client.heard).toEqual(range(i + 1));
  }
  servers[0]!.emit("said", 10);
  pool.heal();
  await pool.advance("30s");
  expect([client.heard, cluster.errors]).toEqual([range(11), []]);
});

test("with routing, a crash reports missed messages only on a server that had lost its link before", async () => {
  const cluster = await startCluster({ size: 4, routing });
  await cluster.client(1, ["room"]);
  await cluster.client(2, ["room"]);
  cluster.pool.partition([2]);
  await cluster.pool.advance("20s");
  cluster.servers[0]!.to("room").emit("said", 1);
  await cluster.pool.advance(100);
  cluster.crash(0);
  await cluster.restart(0);
  await cluster.pool.advance("10s");
  cluster.pool.pause(3, "4s");
  await cluster.pool.advance("10s");
  expect(cluster.errors).toEqual([]);
  cluster.pool.heal();
  await cluster.pool.advance("1m");
  expect(cluster.errors).toMatchObject([{ code: "MESSAGES_MISSED" }]);
});

test("a partition of over ten minutes loses no call that is still kept, and reports none", async () => {
  const cluster = await startCluster({ routing: "rooms" });
  const { pool, servers } = cluster;
  const client = await cluster.client(1, ["room"]);
  servers[0]!.emit("said", "before");
  await pool.advance(100);
  pool.partition([1]);
  await pool.advance("11m");
  servers[0]!.emit("said", "during");
  // The other server's position arrives first.
  pool.heal();
  cluster.cutLink(0, 1);
  await pool.until(() => pool.nodes[1]!.member("s2")?.status === "alive", "5m");
  await pool.advance("5s");
  pool.heal();
  await pool.advance("1m");
  expect([client.heard, cluster.errors]).toEqual([["before", "during"], []]);
});
