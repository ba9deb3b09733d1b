/** Two servers stop shortly after each other, as in a reload of PM2. The first one offers its sessions to the second one. */
import { expect, test } from "vitest";
import { type Cluster, range, startCluster } from "./testing/cluster.ts";

function setLatency({ pool }: Cluster, ms: number) {
  const { world } = pool as unknown as { world: { network: { set(conditions: object): void } } };
  world.network.set({ latency: { kind: "constant", ms } });
}

const stories = [
  { story: "a frozen server, PM2's timeout", size: 5, latencyMs: 45, firstMs: 1160, secondMs: 1160 },
  { story: "a frozen server, a shorter timeout", size: 5, latencyMs: 30, firstMs: 800, secondMs: 800 },
  { story: "the holder has no time for another heir", size: 5, latencyMs: 60, firstMs: 800, secondMs: 1750 },
  { story: "the only other heir is frozen", size: 3, latencyMs: 30, firstMs: 800, secondMs: 1750 },
  { story: "the other heir stops, too", size: 4, latencyMs: 2, firstMs: 1160, secondMs: 9000, thirdMs: 9000 },
  { story: "the heir closes before its leave", size: 5, latencyMs: 45, firstMs: 1160, secondMs: 1160, closes: true },
];

test.each(stories.flatMap((story) => [200, 250, 300].map((gapMs) => ({ ...story, gapMs }))))(
  "all sessions survive: $story, stops $gapMs ms apart",
  async ({ size, latencyMs, firstMs, secondMs, thirdMs, closes, gapMs }) => {
    const cluster = await startCluster({ size, server: { connectionStateRecovery: {} } });
    const { pool, servers } = cluster;
    setLatency(cluster, latencyMs);
    const clients = [await cluster.client(0), await cluster.client(1)];
    servers[2]!.emit("said", "before");
    await pool.advance("1s");
    pool.pause(2, 1300);
    // The first server that answers becomes the heir.
    for (let i = 3; i < size; i++) pool.pause(i, latencyMs + 3);
    const first = pool.nodes[0]!.leave({ timeoutMs: firstMs });
    await pool.advance(gapMs);
    if (closes) {
      void servers[1]!.close();
      await pool.advance(1);
    }
    const second = pool.nodes[1]!.leave({ timeoutMs: secondMs });
    await pool.until(Promise.all([first, second, thirdMs && pool.nodes[3]!.leave({ timeoutMs: thirdMs })]));
    servers[2]!.emit("said", "after");
    for (const client of clients) {
      client.close();
      await client.connect(2);
    }
    await pool.advance("5s");
    for (const { recovered, heard } of clients) expect([recovered, heard]).toEqual([true, ["before", "after"]]);
  },
);

/** The heir stops after it has begun the second batch. The holder has no time left for another heir. */
const batches = [
  { story: "large sessions", bytes: 10_000, slowStartMs: 4 * 120, waits: false, gaps: [440, 480, 520] },
  { story: "a client that waits at the heir", bytes: 0, slowStartMs: 0, waits: true, gaps: [320, 340, 360] },
];

test.each(batches.flatMap((story) => story.gaps.map((gapMs) => ({ ...story, gapMs }))))(
  "the heir finishes a second batch: $story, stops $gapMs ms apart",
  async ({ bytes, slowStartMs, waits, gapMs }) => {
    const cluster = await startCluster({ size: 4, server: { connectionStateRecovery: {} } });
    const { pool, servers } = cluster;
    const clients = [];
    for (const _ of range(30)) clients.push(await cluster.client(0));
    for (const { socket } of clients) socket.data = { text: "x".repeat(bytes) };
    setLatency(cluster, 60);
    servers[2]!.emit("said", "before");
    await pool.advance("1s");
    if (waits) {
      clients[0]!.close();
      clients[0]!.begin(1);
      await pool.advance(48);
    }
    for (const other of [2, 3]) pool.pause(other, 63);
    const timeoutMs = 1160 + slowStartMs;
    const first = pool.nodes[0]!.leave({ timeoutMs });
    await pool.advance(gapMs + slowStartMs);
    await pool.until(Promise.all([first, pool.nodes[1]!.leave({ timeoutMs })]));
    for (const client of clients) {
      client.close();
      await client.connect(2);
    }
    expect(clients.filter(({ recovered }) => !recovered).length).toBe(0);
  },
);
