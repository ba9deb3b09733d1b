/** A client moves from s0 to s1 while s2 is slow, and s0 then stops. */
import { describe, expect, test } from "vitest";
import { type Client, type Cluster, range, startCluster } from "./testing/cluster.ts";

const outcome = ({ isConnected, recovered, heard }: Client) => [isConnected, recovered, heard];

describe.each([undefined, "rooms"] as const)("routing %s", (routing) => {
  async function start() {
    const cluster = await startCluster({ routing, server: { connectionStateRecovery: {} } });
    const [mover, other, third] = [await cluster.client(0), await cluster.client(0), await cluster.client(2)];
    await cluster.client(1, ["bulk"]);
    cluster.servers[2]!.emit("said", "before");
    await cluster.pool.advance("3s");
    return { cluster, pool: cluster.pool, servers: cluster.servers, mover, other, third };
  }

  async function leave({ pool, connections }: Cluster, timeoutMs: number) {
    await pool.nodes[0]!.leave({ timeoutMs });
    for (const connection of connections[0]!) connection.close();
  }

  test.each([
    [10_000, 800, 600, true],
    [800, 400, 330, true],
    [10_000, 800, 600, false],
  ])(
    "all recover: timeout %i, s2 stalls %i ms, its client moves at %i ms, running move %s",
    async (limit, stallMs, atMs, moves) => {
      const { cluster, pool, mover, third } = await start();
      third.close();
      await pool.advance(100);
      pool.pause(2, stallMs);
      if (moves) {
        mover.close();
        mover.begin(1);
      }
      await pool.advance(50);
      const left = leave(cluster, limit);
      await pool.advance(atMs - 50);
      await third.connect(1);
      await pool.until(left);
      expect(third.recovered).toBe(true);
    },
  );

  const fates = ["stays", "stops"];
  test.each(fates.flatMap((fate) => [800, 10_000].flatMap((limit) => [300, 700].map((ms) => ({ fate, limit, ms })))))(
    "all recover: timeout $limit, s2 stalls $ms ms, emits and $fate",
    async ({ fate, limit, ms }) => {
      const { cluster, pool, servers, mover, other } = await start();
      pool.pause(2, ms);
      servers[2]!.to([mover.id, other.id]).emit("said", "during");
      mover.close();
      mover.begin(1);
      await pool.advance(50);
      const left = leave(cluster, limit);
      await pool.advance(ms - 50);
      if (fate === "stops") await pool.until(cluster.stop(2));
      await pool.until(left);
      await other.connect(1);
      await pool.advance("10s");
      const wanted = [true, true, ["before", "during"]];
      expect([mover, other].map(outcome)).toEqual([wanted, wanted]);
    },
  );

  test.each([800, 10_000].flatMap((limit) => [1, 50].map((count) => ({ limit, count }))))(
    "all recover: timeout $limit, s2 sends 100 kB in $count messages on a thin link",
    async ({ limit, count }) => {
      const { cluster, pool, servers, mover, other, third } = await start();
      third.close();
      pool.setLink(2, { bytesPerSecond: routing ? 200_000 : 400_000 });
      await pool.advance(100);
      for (const i of range(count)) {
        servers[2]!.to("bulk").emit("said", i, "x".repeat(100_000 / count));
        await pool.advance(1);
      }
      servers[2]!.emit("said", "during");
      mover.close();
      mover.begin(1);
      await pool.advance(50);
      const left = leave(cluster, limit);
      await pool.advance(220);
      third.begin(1);
      await pool.until(left);
      await other.connect(1);
      await pool.advance("10s");
      const wanted = [true, true, ["before", "during"]];
      expect([mover, other, third].map(outcome)).toEqual([wanted, wanted, wanted]);
    },
  );
});

test.each([7, 9, 11])("a call in flight from a frozen server delays no quick stop: sent at %i ms", async (sentMs) => {
  const cluster = await startCluster({ server: { connectionStateRecovery: {} } });
  const { pool, servers } = cluster;
  const { world } = pool as unknown as { world: { network: { set(conditions: object): void } } };
  world.network.set({ latency: { kind: "constant", ms: 5 } });
  const [moving, offered] = [await cluster.client(0), await cluster.client(0)];
  servers[2]!.emit("said", "before");
  await pool.advance("3s");
  moving.close();
  moving.begin(1);
  // The taker sends its `watch` at 10 ms. The call crosses that request, which arrives after the freeze.
  await pool.advance(sentMs);
  servers[2]!.emit("said", "in flight");
  await pool.advance(2);
  pool.pause(2, 3000);
  await pool.advance(10);
  expect(moving.isConnected).toBe(false);
  await pool.until(pool.nodes[0]!.leave({ timeoutMs: 800 }));
  offered.close();
  await offered.connect(1);
  await pool.advance("5s");
  for (const { recovered, heard } of [moving, offered])
    expect([recovered, heard]).toEqual([true, ["before", "in flight"]]);
});

test("a frozen third server delays each move by 50 ms", async () => {
  const cluster = await startCluster({ routing: "rooms", server: { connectionStateRecovery: {} } });
  const { pool, servers } = cluster;
  const movers = [await cluster.client(0), await cluster.client(0)];
  servers[2]!.emit("said", "before");
  await pool.advance("1s");
  pool.pause(2, 2000);
  for (const mover of movers) {
    mover.close();
    mover.begin(1);
    await pool.advance(80);
    expect(outcome(mover)).toEqual([true, true, ["before"]]);
  }
});

test("steady moves do not hold back the calls of a distant third server", async () => {
  const cluster = await startCluster({ routing: "rooms", server: { connectionStateRecovery: {} } });
  const { pool, servers } = cluster;
  const resident = await cluster.client(1);
  const movers: Client[] = [];
  for (const _ of range(30)) movers.push(await cluster.client(0));
  for (const { socket } of movers) socket.emit("said", "before");
  pool.setLink(2, { delayMs: 75 });
  for (const [i, mover] of movers.entries()) {
    mover.close();
    mover.begin(1);
    servers[2]!.emit("said", i);
    await pool.advance(100);
    expect(resident.heard.length).toBeGreaterThan(i - 6);
  }
  await pool.advance("2s");
  for (const mover of movers) expect(outcome(mover)).toEqual([true, true, ["before", ...range(30)]]);
});
