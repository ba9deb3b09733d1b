/** Congestion control of replicated keys in whole nodes. Each test bounds the traffic that one rule saves on a thin link. */
import { createCache } from "hearsay/cache";
import { describe, expect, test } from "vitest";
import { keyPool, type MapName } from "./key-pool.ts";

const thin = { bytesPerSecond: 32_000 };
const megabit = { bytesPerSecond: 125_000 };

interface Load {
  readonly batches: number;
  readonly keys: number;
  readonly bytes: number;
  readonly everyMs: number;
}

async function start(size: number, map: MapName = "shared") {
  const started = await keyPool(size);
  const { pool, writer, write, countAt, meter } = started;
  const converge = () =>
    pool.until(() => pool.nodes.every((node) => countAt(node, map) === countAt(writer, map)), "3m");
  return {
    ...started,
    remote: pool.nodes[1]!,
    converge,
    /** Lets every node pull a value of each peer, so that the nodes notice their thin links. */
    async pullFromAll(bytes: number) {
      const count = countAt(writer, map) + size;
      for (const node of pool.nodes) await write(map, 1, bytes, node);
      await pool.until(() => pool.nodes.every((node) => countAt(node, map) === count));
    },
    /** Writes batches of new keys, and waits until they have arrived. Returns the meter of one node. */
    async trafficUnder({ batches, keys, bytes, everyMs }: Load, measured = writer) {
      const traffic = meter([measured]);
      for (let i = 0; i < batches; i++) {
        await write(map, keys, bytes);
        await pool.advance(everyMs);
      }
      await converge();
      return traffic;
    },
  };
}

describe("pushes and offers", () => {
  test("a writer pushes no more than its thin link carries, and its calls of a cache are answered meanwhile", async () => {
    const { pool, write, converge } = await start(3);
    const [cache] = pool.nodes.map((node) => createCache(node, { name: "pages", maxBytes: 1e6 }));
    await pool.advance("5s");
    pool.setLink(0, { ...megabit, delayMs: 10 });
    const waits: Promise<number>[] = [];
    // Both peers together need twice the link's speed.
    for (let i = 0; i < 30; i++) {
      await write("shared", 25, 500);
      const began = pool.now();
      waits.push(cache!.set(`page/${i}`, i).then(() => pool.now() - began));
      await pool.advance(100);
    }
    await converge();
    expect(Math.max(...(await Promise.all(waits)))).toBeLessThan(1000);
  });

  test("many offers wait for a stream while the link is slow", async () => {
    const { pool, pullFromAll, trafficUnder } = await start(3);
    const load = { batches: 5, keys: 10, bytes: 4200, everyMs: 1000 };
    const whileFast = (await trafficUnder(load))("streamsSent");
    for (const i of pool.nodes.keys()) pool.setLink(i, thin);
    await pool.advance("1s");
    await pullFromAll(20_000);
    expect(whileFast).toBeLessThan(5);
    expect((await trafficUnder(load))("streamsSent")).toBeGreaterThan(5);
  });
});

describe("pulls", () => {
  test("a node on a slow link waits for its pull, although other peers offer the same value", async () => {
    const { pool, remote, pullFromAll, trafficUnder } = await start(6);
    pool.setLink(1, thin);
    await pullFromAll(8000);
    const traffic = await trafficUnder({ batches: 1, keys: 1, bytes: 60_000, everyMs: 12_000 }, remote);
    expect(traffic("streamBytesReceived")).toBeLessThan(150_000);
  });

  test("anti-entropy does not send the large values that a peer is pulling", async () => {
    const { pool, remote, trafficUnder } = await start(2);
    pool.setLink(1, thin);
    const traffic = await trafficUnder({ batches: 20, keys: 4, bytes: 5000, everyMs: 1000 }, remote);
    expect(traffic("streamBytesReceived")).toBeLessThan(500_000);
  });

  test("anti-entropy starts no repair while pulls of small keys fill the links", async () => {
    const { pool, write, meter, converge } = await start(4);
    for (const i of pool.nodes.keys()) pool.setLink(i, thin);
    const traffic = meter();
    await write("shared", 2000, 10);
    await converge();
    expect(traffic("streamBytesReceived")).toBeLessThan(860_000);
  });

  test("a writer on a thin link sends small chunks, which its peers share", async () => {
    const { pool, writer, write, meter, converge } = await start(4);
    pool.setLink(0, thin);
    const traffic = meter([writer]);
    await write("shared", 60, 5000);
    await converge();
    expect(traffic("streamBytesSent")).toBeLessThan(800_000);
  });

  test("chunks grow with the speed of the link", async () => {
    const { pool, remote, trafficUnder } = await start(2);
    pool.setLink(1, { bytesPerSecond: 1_000_000 });
    const traffic = await trafficUnder({ batches: 1, keys: 200, bytes: 5000, everyMs: 1000 }, remote);
    expect(traffic("streamsSent")).toBeLessThan(10);
  });

  test("the pulls end when the only holder of a value crashes", async () => {
    const { pool, remote, write, meter } = await start(3);
    pool.setLink(0, thin);
    await write("shared", 1, 60_000);
    await pool.advance("500ms");
    pool.crash(0);
    await pool.advance("30s");
    const traffic = meter([remote]);
    await pool.advance("30s");
    // Push/pull and reconnects also open streams.
    expect(traffic("streamsSent")).toBeLessThan(30);
  });
});

describe("repairs", () => {
  /** A pool whose second node has a thin link, and has missed 750 kB of the first node's map. */
  async function afterCut(size: number) {
    const started = await start(size, "state");
    const { pool, write } = started;
    pool.partition([1]);
    await write("state", 150, 5000);
    await pool.advance("25s");
    pool.heal();
    pool.setLink(1, thin);
    return started;
  }

  test("a node admits one slow repair, and its other peers wait", async () => {
    const { remote, meter, converge } = await afterCut(6);
    const traffic = meter([remote]);
    await converge();
    expect(traffic("streamBytesReceived")).toBeLessThan(1_500_000);
  });

  test("a node does not pull the map that a slow repair is bringing", async () => {
    const { remote, trafficUnder } = await afterCut(4);
    const traffic = await trafficUnder({ batches: 30, keys: 1, bytes: 3000, everyMs: 1000 }, remote);
    expect(traffic("streamBytesReceived")).toBeLessThan(1_400_000);
  });
});
