/** Servers and namespaces that start, end or return at an awkward moment, on a pool in memory. */
import { expect, test } from "vitest";
import { type Cluster, type ClusterOptions, startCluster } from "./testing/cluster.ts";

/** A client of server 0 that can recover. */
async function start(options: ClusterOptions, nsp = "/") {
  const cluster = await startCluster({ ...options, server: { connectionStateRecovery: {}, ...options.server } });
  const client = await cluster.client(0, ["room"], nsp);
  client.socket.emit("said", "first");
  return { cluster, pool: cluster.pool, servers: cluster.servers, client };
}

test.each<[string, number, ClusterOptions["routing"], (cluster: Cluster) => unknown]>([
  ["at once", 0, undefined, () => {}],
  ["at once", 1, "rooms", () => {}],
  [
    "after the failure is declared",
    1,
    undefined,
    ({ pool }) => pool.until(() => pool.nodes[1]!.member("s2")?.status === "failed"),
  ],
  ["after the restart", 0, "rooms", (cluster) => cluster.restart(2).then(() => cluster.pool.advance("3s"))],
])(
  "a crashed server's last call is lost, so a client that returns %s to server %i does not recover",
  async (moment, to, routing, wait) => {
    const { cluster, pool, servers, client } = await start({ routing });
    client.close();
    servers[2]!.to("room").emit("said", "lost");
    pool.crash(2, { powerCut: moment === "after the restart" });
    await wait(cluster);
    await client.connect(to);
    // Until the crash is noticed, the server counts as slow, and its calls as late.
    await pool.until(() => !client.recovered || !client.isOpen, "20s");
    if (!client.isOpen) await client.connect(to);
    expect(client).toMatchObject({ recovered: false, heard: ["first"] });

    await pool.advance("5s");
    const later = await cluster.client(0);
    later.socket.emit("said", "first");
    later.cut();
    expect((await later.connect(1)).recovered).toBe(true);
  },
);

test("a client recovers after a third server's node has left without closing that server", async () => {
  const { pool, client } = await start({ routing: "rooms" });
  await pool.until(pool.nodes[2]!.leave());
  await pool.advance("5s");
  client.cut();
  expect((await client.connect(1)).recovered).toBe(true);
});

test.each(["its session moves", "a middleware runs"])(
  "a dynamic namespace that empties while %s stays open for the client",
  async (moment) => {
    let middleware = (next: () => void) => next();
    const { cluster, pool, servers, client } = await start(
      {
        server: { cleanupEmptyChildNamespaces: true, connectionStateRecovery: { skipMiddlewares: false } },
        setUp: (io) => io.of(/^\/team-/).use((_, next) => middleware(next)),
      },
      "/team-1",
    );
    const last = await cluster.client(1, [], "/team-1");
    middleware = (next) => {
      last.close();
      next();
    };
    client.cut();
    const connecting = client.connect(1);
    if (moment === "its session moves") last.close();
    await connecting;
    await cluster.client(1, [], "/team-1");
    servers[1]!.of("/team-1").to("room").emit("said", "second");
    await pool.advance(100);
    expect(client).toMatchObject({ recovered: true, heard: ["first", "second"] });
  },
);

test("init waits for the node's join, and for at most 10 s", async () => {
  const cluster = await startCluster({ size: 2 });
  const { pool } = cluster;
  async function startCutOff() {
    cluster.crash(1);
    await pool.advance("10s");
    pool.partition([0]);
    await cluster.restart(1);
    return cluster.servers[1]!.of("/").adapter;
  }
  const adapter = await startCutOff();
  const count = Promise.resolve(adapter.init()).then(() => adapter.serverCount());
  await pool.advance("1s");
  pool.heal();
  expect(await pool.until(count)).toBe(2);
  await pool.until(Promise.resolve((await startCutOff()).init()), "11s");
});

test("a server that closes during the handshake of a link does not count as crashed", async () => {
  const { cluster, pool, servers, client } = await start({ size: 2 });
  await pool.add({ name: "job" });
  await pool.advance("2s");
  cluster.slowDown(1_000_000, 0);
  client.close();
  // The question greets the job, which closes between its own hello and the third one.
  const asking = servers[0]!.fetchSockets();
  await pool.advance(50);
  const job = cluster.serve(2);
  await pool.advance(50);
  await pool.until(Promise.all([job.close(), asking]));
  await pool.advance("1s");
  expect((await client.connect(0)).recovered).toBe(true);
});

test.each<[string, (cluster: Cluster) => unknown]>([
  ["a busy server", ({ pool }) => pool.pause(0, "1s")],
  ["a busy job", ({ pool }) => pool.pause(2, "1s")],
])("a job that emits and closes before it has links loses nothing with %s", async (_, delay) => {
  const { cluster, pool, client } = await start({ size: 2, routing: "rooms" });
  await pool.add({ name: "job" });
  delay(cluster);
  cluster.serve(2).to("room").emit("said", "report");
  await pool.until(cluster.stop(2));
  await pool.advance("5s");
  expect([client.heard, cluster.errors]).toEqual([["first", "report"], []]);
});

test("a job reports that it has not joined its pool", async () => {
  const cluster = await startCluster({ size: 2 });
  cluster.crash(1);
  cluster.pool.partition([0]);
  await cluster.restart(1);
  cluster.servers[1]!.emit("said", "report");
  await cluster.pool.until(cluster.stop(1));
  expect(cluster.errors).toMatchObject([{ code: "CLOSED" }]);
});

test("a job reports that one of the servers has never got a link", async () => {
  const { cluster, pool } = await start({ size: 2, routing: "rooms" });
  await pool.add({ name: "job" });
  pool.pause(0, "4s");
  cluster.serve(2).to("room").emit("said", "report");
  await pool.until(cluster.stop(2));
  expect(cluster.errors).toMatchObject([{ code: "CLOSED" }]);
});
