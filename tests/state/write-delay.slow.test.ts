/** A write leaves after a twentieth of the gossip interval, and frequent writes share their batches. */
import { describe, expect, test } from "vitest";
import { keyPool, maps } from "./key-pool.ts";

describe.each(maps)("node.%s", (map) => {
  test.each([100, 3000])("%i bytes reach ten members within 40 ms, before and after a burst", async (bytes) => {
    const { pool, writer, write, countAt } = await keyPool(10);
    for (let episode = 0; episode < 2; episode++) {
      await write(map, 1, bytes);
      await pool.advance(40);
      expect(pool.nodes.map((node) => countAt(node, map))).toEqual(Array(10).fill(countAt(writer, map)));
      await write(map, 100, 100);
      await pool.advance("5s");
    }
  });

  test("a second rare write does not wait for the pause after the first", async () => {
    const { pool, write, countAt } = await keyPool(10);
    for (const count of [1, 2]) {
      await write(map, 1, 100);
      await pool.advance(14);
      expect(pool.nodes.map((node) => countAt(node, map))).toEqual(Array(10).fill(count));
    }
  });

  test("keys that are set within 10 ms arrive together, but an endless row does not wait", async () => {
    const { pool, write } = await keyPool(3);
    const times: number[] = [];
    pool.nodes[1]!.on(`${map}-change`, () => times.push(pool.now()));
    for (let i = 0; i < 10; i++) {
      await write(map, 1, 10);
      await pool.advance(1);
    }
    await pool.advance("1s");
    expect(times).toEqual(Array(10).fill(times[0]));
    for (let i = 0; i < 12; i++) {
      await write(map, 1, 10);
      await pool.advance(5);
    }
    expect(times.length).toBeGreaterThan(10);
  });

  test("frequent writes share packets, and a longer interval saves packets", async () => {
    const packetsPerSecond = async (gossipIntervalMs: number) => {
      const { pool, meter } = await keyPool(6, Array(6).fill({ state: { gossipIntervalMs } }));
      const traffic = meter();
      for (let i = 0; i < 500; i++) {
        await pool.nodes[i % 6]![map].set(`load/${i % 6}`, i);
        await pool.advance(10);
      }
      return traffic("statePacketsSent") / 6 / 5;
    };
    expect(await packetsPerSecond(200)).toBeLessThan(60);
    expect(await packetsPerSecond(1000)).toBeLessThan(20);
  });
});
