/** Deploys beside a server that is declared failed, and may return. */
import { describe, expect, test } from "vitest";
import { range, startCluster } from "./testing/cluster.ts";

const FAILED = 3;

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

  test.each([1, 2, 6])(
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

  test("a hand-over does not save an outage from before the failure was declared", async () => {
    const { pool, clients, replace, kept } = await start();
    clients[0]!.close();
    await pool.advance("30s");
    await replace(0);
    expect(kept()).toEqual([false, true, true]);
  });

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
