/** Congestion control of replicated keys in whole nodes. Each test bounds the traffic that one rule saves on a thin link. */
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
      for (const node of pool.nodes) await write(map, 1, bytes, node);
      await pool.until(() => pool.nodes.every((node) => countAt(node, map) === size));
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

describe("packets", () => {
  /** A pool on thin links, whose nodes have just had slow streams. */
  async function congested() {
    const started = await start(3);
    const { pool, pullFromAll } = started;
    for (const i of pool.nodes.keys()) pool.setLink(i, thin);
    await pullFromAll(20_000);
    const recover = () => {
      pool.heal();
      return pool.advance("15s");
    };
    return { ...started, recover };
  }

  test("batches make room for streams while the link is slow", async () => {
    const { trafficUnder, recover } = await congested();
    const load = { batches: 20, keys: 4, bytes: 500, everyMs: 250 };
    expect((await trafficUnder(load))("stateBytesSent")).toBeLessThan(55_000);
    await recover();
    expect((await trafficUnder(load))("stateBytesSent")).toBeGreaterThan(70_000);
  });

  test("many offers wait for a stream while the link is slow", async () => {
    const { trafficUnder, recover } = await congested();
    const whileSlow = await trafficUnder({ batches: 20, keys: 20, bytes: 80, everyMs: 250 });
    expect(whileSlow("stateBytesSent")).toBeLessThan(40_000);
    await recover();
    const later = await trafficUnder({ batches: 10, keys: 10, bytes: 3000, everyMs: 1000 });
    expect(later("streamsSent")).toBeLessThan(10);
  });

  test("single writes share their packets while the link is slow", async () => {
    const { trafficUnder, recover } = await congested();
    const load = { batches: 70, keys: 1, bytes: 1, everyMs: 70 };
    expect((await trafficUnder(load))("statePacketsSent")).toBeLessThan(175);
    await recover();
    expect((await trafficUnder(load))("statePacketsSent")).toBeGreaterThan(175);
  });

  test("batches make room for streams while they overflow the packets of every round", async () => {
    const { pool, trafficUnder } = await start(3);
    pool.setLink(0, megabit);
    const load = { batches: 30, keys: 10, bytes: 400 };
    expect((await trafficUnder({ ...load, everyMs: 200 }))("stateBytesSent")).toBeLessThan(105_000);
    expect((await trafficUnder({ ...load, everyMs: 1000 }))("stateBytesSent")).toBeGreaterThan(105_000);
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
