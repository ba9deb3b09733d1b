/** Transfers of keys and counters between distant members: TCP's round trips do not count as a thin link. */
import type { HearsayNode } from "hearsay";
import { describe, expect, test } from "vitest";
import { keyPool, maps } from "./key-pool.ts";

const otherContinent = { delayMs: 75 };
/** One TCP connection carries 2 MB over this link in about 7 s. */
const satellite = { delayMs: 300, bytesPerSecond: 625_000 };
const lossesIn = (warnings: string[]) => warnings.filter((text) => text.includes("lost"));

describe.each(maps)("node.%s", (map) => {
  test("a newcomer behind a satellite fetches 2 MB within 2.5 times the time of plain TCP", async () => {
    const { pool, write, countAt } = await keyPool(2);
    await pool.until(pool.nodes[1]!.leave());
    await write(map, 400, 5000);
    await pool.advance("5s");
    pool.setLink(1, satellite);
    const newcomer = await pool.restart(1, { wait: false });
    await pool.until(newcomer.ready(), 17_500);
    expect(countAt(newcomer, map)).toBe(400);
  });

  test.each([
    [100, "15s"],
    [400, "27s"],
  ])("a batch of %i large values crosses a satellite within %s", async (keys, duration) => {
    const { pool, write, countAt } = await keyPool(2);
    pool.setLink(1, satellite);
    await write(map, keys, 5000);
    await pool.advance(duration);
    expect(countAt(pool.nodes[1]!, map)).toBe(keys);
  });
});

test.each([
  ["state", 125_000, 200],
  ["shared", 32_000, 60],
] as const)("a leave without a deadline passes node.%s over a distant link of %i B/s", async (map, rate, keys) => {
  const { pool, writer, write, inheritedAt, warnings } = await keyPool(2);
  pool.setLink(0, { ...satellite, bytesPerSecond: rate });
  await write(map, keys, 5000);
  await pool.until(writer.leave(), "2m");
  expect([inheritedAt(pool.nodes[1]!, map), lossesIn(warnings)]).toEqual([keys, []]);
});

test.each([
  [800, 9000],
  [4000, 15_000],
])("a distant leaver adds 2 MB to %i keys, and gets its confirmation within %i ms", async (keys, timeoutMs) => {
  const { pool, writer, write, warnings } = await keyPool(2);
  await write("shared", keys, 20);
  await pool.advance("10s");
  pool.setLink(0, otherContinent);
  await write("shared", 400, 5000);
  await pool.until(writer.leave({ timeoutMs }));
  expect([pool.nodes[1]!.shared.count(), lossesIn(warnings)]).toEqual([keys + 400, []]);
});

test.each([900, 6000])("a leaver with a small batch does not list all %i keys of the map", async (keys) => {
  const { pool, writer, write, meter } = await keyPool(2);
  await write("shared", keys, 1);
  await pool.advance("10s");
  pool.setLink(0, otherContinent);
  const heir = pool.nodes[1]!;
  const traffic = meter([heir]);
  await writer.shared.set("key/0", new Uint8Array(5000));
  await pool.until(writer.leave());
  expect(heir.shared.get("key/0")).toHaveLength(5000);
  expect(traffic("streamBytesReceived")).toBeLessThan(20_000);
});

test("a repair crosses a satellite less than three times, although seven peers have the keys", async () => {
  const { pool, write, meter } = await keyPool(8);
  const remote = pool.nodes[1]!;
  pool.partition([1]);
  await write("shared", 400, 5000);
  await pool.advance("15s");
  pool.heal();
  pool.setLink(1, satellite);
  const traffic = meter([remote]);
  await pool.advance("35s");
  expect(remote.shared.count()).toBe(400);
  expect(traffic("streamBytesReceived")).toBeLessThan(6_000_000);
});

describe.each(["zone", "all"] as const)("in the scope %s, a repair across a satellite", (scope) => {
  /** Writes behind a short partition, and resolves to the remote node after the repair's time. */
  async function repaired(write: (node: HearsayNode) => Promise<void>, duration: string) {
    const zones = ["near", "far"].map((zone) => ({ tags: { zone }, levels: {} }));
    const { pool, writer } = await keyPool(2, scope === "all" ? zones : {});
    pool.partition([1]);
    await write(writer);
    await pool.advance("2s");
    pool.heal();
    pool.setLink(1, satellite);
    await pool.advance(duration);
    return pool.nodes[1]!;
  }

  test("brings 2 MB of keys", async () => {
    const remote = await repaired(async ({ shared }) => {
      for (let i = 0; i < 400; i++) await shared.set(`key/${i}`, new Uint8Array(5000), { scope });
    }, "27s");
    expect(remote.shared.count({ scope })).toBe(400);
  });

  test("brings 3,000 counters", async () => {
    const remote = await repaired(async (node) => {
      for (let i = 0; i < 3000; i++) await node.counter(`${i}`.padEnd(120, "x"), { scope }).add();
    }, "45s");
    expect(remote.counters({ scope })).toHaveLength(3000);
  });
});
