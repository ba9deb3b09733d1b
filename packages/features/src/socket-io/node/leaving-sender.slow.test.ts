/** The news that s0 has left overtakes its last calls to s2. */
import { describe, expect, test } from "vitest";
import { range, startCluster } from "./testing/cluster.ts";

describe.each([false, true])("recovery %s", (recovers) => {
  async function start() {
    const cluster = await startCluster({ routing: "rooms", server: recovers ? { connectionStateRecovery: {} } : {} });
    const client = await cluster.client(2, ["news"]);
    await cluster.client(1, ["other"]);
    await cluster.pool.advance("1s");
    return { cluster, pool: cluster.pool, servers: cluster.servers, client };
  }

  test.each([
    { stallMs: 1300, joins: false },
    { stallMs: 1300, joins: true },
    { stallMs: 3000, joins: false },
  ])("a server that stalls $stallMs ms gets all broadcasts: open join $joins", async ({ stallMs, joins }) => {
    const { cluster, pool, servers, client } = await start();
    if (joins) void client.socket.join("late");
    pool.pause(2, stallMs);
    for (const i of range(5)) {
      await pool.advance(50);
      servers[0]!.to("other").emit("said", "not for s2");
      servers[0]!.to("news").emit("said", i);
    }
    await pool.until(pool.nodes[0]!.leave({ timeoutMs: 9000 }));
    await pool.advance("10s");
    expect([client.heard, cluster.errors]).toEqual([range(5), []]);
  });

  test("no question or join waits for a leaver whose connection does not end", async () => {
    const { cluster, pool, servers, client } = await start();
    cluster.cutLink(0, 2);
    const hasLeft = new Promise((resolve) => pool.nodes[2]!.once("member-leave", resolve));
    const leaving = pool.nodes[0]!.leave({ timeoutMs: 1000 });
    await pool.until(hasLeft);
    const [sockets] = await pool.until(Promise.all([servers[2]!.fetchSockets(), client.socket.join("late")]), 100);
    expect(sockets).toHaveLength(2);
    await pool.until(leaving);
  });
});
