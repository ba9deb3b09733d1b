/** The cost of late joins and of replays, on a pool in memory. */
import { expect, onTestFinished, test, vi } from "vitest";
import { Peer } from "./peer.ts";
import { type Client, range, startCluster } from "./testing/cluster.ts";
import { runThinLinks } from "./testing/thin-links.ts";

const routing = "rooms";
const text = "x".repeat(20_000);

test("delivery catches up on half-used links of 1 MB/s", async () => {
  await runThinLinks(1, 3, false);
});

test("delivery is complete and in order on such links with packet loss", async () => {
  await runThinLinks(1, 3, true);
});

test.each([undefined, "rooms"] as const)(
  "with routing %s, a server is not silent while its bytes arrive, even if no frame is complete",
  async (routing) => {
    const cluster = await startCluster({ routing });
    const { pool, servers } = cluster;
    const client = await cluster.client(1, ["room"]);
    await cluster.client(2, ["room"]);
    pool.setLink(1, { bytesPerSecond: 100_000 });
    const before = cluster.streamBytes();
    for (const i of range(30)) servers[0]!.to("room").emit("said", i, text);
    await pool.until(Promise.resolve(client.socket.join("new")));
    if (routing) expect(client.heard).toEqual(range(30));
    await pool.advance("20s");
    expect(client.heard).toEqual(range(30));
    expect(cluster.streamBytes() - before).toBeLessThan(1.1 * 2 * 30 * text.length);
  },
);

test.each([
  ["a pause", 0],
  ["a short partition", 2000],
  ["a lost link", 40_000],
])("after %s, a server gets only its own calls, and each once", async (_, partitionMs) => {
  const cluster = await startCluster({ routing });
  const { pool, servers } = cluster;
  const [client, local] = [await cluster.client(1, ["own"]), await cluster.client(0, ["late", "added"])];
  await cluster.client(2, ["other"]);
  await pool.advance("1s");
  if (partitionMs > 0) pool.partition([0]);
  else pool.pause(0, "3s");
  await pool.until(Promise.resolve(client.socket.join("late")));
  await pool.advance(partitionMs);
  const before = cluster.streamBytes();
  servers[0]!.in("own").socketsJoin("added");
  for (const i of range(30)) {
    for (const room of [local.id, "other", ["own", "late", "added"][i % 3]!])
      servers[0]!.to(room).emit("said", i, text);
  }
  servers[0]!.to(client.id).emit("said", 30);
  pool.heal();
  await pool.advance("1m");
  expect([client.heard, cluster.errors]).toEqual([range(31), []]);
  expect(cluster.streamBytes() - before).toBeLessThan(1.1 * 2 * 30 * text.length);
});

test("a replay has the calls for a socket id of any form", async () => {
  const cluster = await startCluster({ routing });
  const { pool, servers } = cluster;
  servers[1]!.use((socket, next) => next(void Object.assign(socket, { id: "ann" })));
  const client = await cluster.client(1);
  pool.partition([0]);
  await pool.advance("40s");
  servers[0]!.to("ann").emit("said", 1);
  pool.heal();
  await pool.until(() => client.heard.length === 1, "2m");
});

test("a replay keeps its progress while its sender falls silent again and again", async () => {
  const cluster = await startCluster({ routing, node: { profile: "wan" } });
  const { pool, servers } = cluster;
  const client = await cluster.client(1);
  await cluster.client(0, range(4).map(String));
  pool.setLink(1, { bytesPerSecond: 1_000_000 });
  await pool.advance("1s");
  const before = cluster.streamBytes();
  for (const round of range(4)) {
    pool.pause(0, "3s");
    const joining = client.socket.join(`${round}`);
    await pool.advance(2900);
    await pool.until(Promise.resolve(joining), 1);
    expect(client.heard.length).toBeGreaterThanOrEqual(10 * round);
    for (const i of range(100)) servers[0]!.to(`${round}`).emit("said", 100 * round + i, text);
    await pool.advance(700);
  }
  await pool.advance("20s");
  expect([client.heard, cluster.errors]).toEqual([range(400), []]);
  expect(cluster.streamBytes() - before).toBeLessThan(1.1 * 400 * text.length);
});

test("the replay for one moved session puts no later session behind", async () => {
  const cluster = await startCluster({ routing, server: { connectionStateRecovery: {} } });
  const { pool, servers } = cluster;
  const movers: Client[] = [];
  for (const _ of range(120)) movers.push(await cluster.client(0));
  for (const { socket } of movers) socket.emit("said", "first");
  cluster.slowDown(1_000_000, 0);
  const tell = vi.spyOn(Peer.prototype, "tell");
  onTestFinished(() => tell.mockRestore());
  pool.pause(2, "2s");
  for (const [i, mover] of movers.entries()) {
    if (i === 80) tell.mockClear();
    mover.cut();
    mover.begin(1);
    servers[2]!.emit("said", i);
    await pool.advance(75);
  }
  expect(tell.mock.calls.filter(([{ is }]) => is === "resume")).toEqual([]);
  await pool.advance("5s");
  for (const { heard } of movers) expect(heard).toEqual(["first", ...range(120)]);
});

test.each([1, 20])("steady moves do not repeat a replay of 2 MB in %i calls on a thin link", async (calls) => {
  const cluster = await startCluster({ routing, server: { connectionStateRecovery: {} } });
  const { pool, servers } = cluster;
  const resident = await cluster.client(1, ["large"]);
  const movers = [await cluster.client(0, ["large"])];
  for (const _ of range(20)) movers.push(await cluster.client(0));
  for (const { socket } of movers) socket.emit("said", "first");
  // The first session leaves its server before the large calls arrive there.
  pool.cut(0, 2);
  const large = range(calls).map((i) => `large ${i}`);
  for (const name of large) servers[2]!.to("large").emit("said", name, "x".repeat(2_000_000 / calls));
  await pool.until(() => resident.heard.length === calls);
  pool.setLink(2, { bytesPerSecond: 1_000_000 });
  const before = cluster.streamBytes();
  for (const [i, mover] of movers.entries()) {
    if (i === 2) {
      pool.heal();
      pool.setLink(2, { bytesPerSecond: 1_000_000 });
    }
    mover.cut();
    mover.begin(1);
    servers[2]!.to(resident.id).emit("said", i);
    await pool.advance(500);
  }
  expect(resident.heard).toEqual([...large, ...range(21)]);
  expect(movers[0]!.heard).toEqual(["first", ...large]);
  expect(movers.filter(({ recovered }) => !recovered)).toEqual([]);
  expect(cluster.streamBytes() - before).toBeLessThan(7_000_000);
});
