/** Anti-entropy in whole nodes: large differences on thin links, firewalls, leaves, and the health reason `keys-behind`. */
import type { HearsayNode } from "hearsay";
import type { TestPool } from "hearsay/testing";
import { describe, expect, test } from "vitest";
import type { MemoryPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";
import { fullOnly } from "../tiers.ts";
import { keyPool, maps } from "./key-pool.ts";

const megabit = { bytesPerSecond: 125_000 };
const isBehind = (node: HearsayNode) => node.health().reasons.some(({ code }) => code === "keys-behind");
const lossesIn = (warnings: string[]) => warnings.filter((text) => text.includes("lost"));

function blockTcp(pool: TestPool, index: number, ways: ("into" | "from")[]) {
  const { world } = pool as MemoryPool;
  for (const way of ways) world.resetStreams(world.nodes[index]!, way);
}

describe.each(maps)("node.%s", (map) => {
  /** A pool whose second node has missed these keys behind a partition. */
  async function afterCut(size: number, keys: number, bytes: number, cutMs = 25_000, seed?: number) {
    const started = await keyPool(size, {}, seed);
    const { pool, write, countAt } = started;
    const remote = pool.nodes[1]!;
    pool.partition([1]);
    await write(map, keys, bytes);
    await pool.advance(cutMs);
    pool.heal();
    return { ...started, remote, hasAll: () => countAt(remote, map) === keys };
  }

  test("2 MB cross a thin link once, although five peers have them, and then the streams end", async () => {
    // Single runs differ by 0.7 MB.
    const seeds = [1, 2, 3, 4];
    let receivedBytes = 0;
    for (const seed of seeds) {
      const { pool, remote, meter, hasAll } = await afterCut(6, 400, 5000, 25_000, seed);
      pool.setLink(1, megabit);
      const traffic = meter([remote]);
      await pool.until(hasAll, "42s");
      await pool.advance("15s");
      receivedBytes += traffic("streamBytesReceived");
      const later = meter([remote]);
      await pool.advance("20s");
      expect(later("streamBytesReceived")).toBeLessThan(10_000);
    }
    expect(receivedBytes / seeds.length).toBeLessThan(3_200_000);
  });

  test("a second cut loses only the part that was on its way", async () => {
    const { pool, remote, countAt, meter, hasAll } = await afterCut(2, 400, 5000);
    pool.setLink(1, megabit);
    await pool.until(() => countAt(remote, map) >= 250, "42s");
    pool.partition([1]);
    await pool.advance("25s");
    pool.heal();
    pool.setLink(1, megabit);
    const traffic = meter([remote]);
    await pool.until(hasAll, "42s");
    expect(traffic("streamBytesReceived")).toBeLessThan(1_200_000);
  });

  test.each(["into", "from"] as const)("a repair passes a firewall that resets streams %s the member", async (way) => {
    const { pool, hasAll } = await afterCut(3, 100, 5000);
    blockTcp(pool, 1, [way]);
    await pool.advance("20s");
    expect(hasAll()).toBe(true);
  });

  test.each([1, 400])("keys-behind lasts while blocked TCP keeps %i large values away", async (keys) => {
    const { pool, remote, hasAll } = await afterCut(3, keys, 5000, 2000);
    blockTcp(pool, 1, ["into", "from"]);
    for (let minute = 0; minute < 4; minute++) {
      await pool.advance("60s");
      expect([pool.nodes.map(isBehind), remote.health().ready]).toEqual([[false, true, false], true]);
    }
    pool.heal();
    // The longest backoff that the README of the state describes.
    await pool.until(hasAll, "60s");
    expect(isBehind(remote)).toBe(false);
  });

  test("keys-behind appears during a long repair of small keys, and ends with it", async () => {
    const { pool, remote, hasAll } = await afterCut(2, 3000, 400);
    pool.setLink(1, { bytesPerSecond: 16_000 });
    await pool.advance("60s");
    expect(pool.nodes.map(isBehind)).toEqual([false, true]);
    await pool.until(hasAll, "3m");
    await pool.advance("11s");
    expect(isBehind(remote)).toBe(false);
  });

  test("a value that is lost with its writer causes no keys-behind", async () => {
    const { pool, write } = await keyPool(3);
    blockTcp(pool, 0, ["into", "from"]);
    await write(map, 1, 5000);
    await pool.advance("1s");
    pool.crash(0);
    for (let i = 0; i < 30; i++) {
      await write(map, 1, 5000, pool.nodes[1]);
      await pool.advance("2s");
      expect(pool.nodes.slice(1).some(isBehind)).toBe(false);
    }
  });

  test("a batch before a leave crosses the leaver's thin link about once", async () => {
    const { pool, writer, write, inheritedAt, warnings } = await keyPool(4);
    pool.setLink(0, megabit);
    await write(map, 150, 5000);
    await pool.until(writer.leave({ timeoutMs: 9000 }));
    await pool.advance("5s");
    expect([pool.nodes.slice(1).map((node) => inheritedAt(node, map)), lossesIn(warnings)]).toEqual([
      [150, 150, 150],
      [],
    ]);
  });

  test.each([1, 2, 3])("a leave does not depend on the thin link of peer %i", async (thin) => {
    const { pool, writer, write, inheritedAt, warnings } = await keyPool(4);
    pool.setLink(thin, { bytesPerSecond: 30_000 });
    await write(map, 150, 5000);
    await pool.until(writer.leave({ timeoutMs: 5000 }));
    pool.crash(thin);
    await pool.advance("5s");
    expect([inheritedAt(pool.nodes[(thin % 3) + 1]!, map), lossesIn(warnings)]).toEqual([150, []]);
  });

  test.each([1, 2])("a leaver on a thin link does not stay with the thinner link of peer %i", async (thin) => {
    const { pool, writer, write, warnings } = await keyPool(3);
    pool.setLink(0, megabit);
    pool.setLink(thin, { bytesPerSecond: 16_000 });
    await write(map, 150, 5000);
    await pool.until(writer.leave({ timeoutMs: 18_000 }));
    expect(lossesIn(warnings)).toEqual([]);
  });

  test.each([
    [100, 5000],
    [300, undefined],
  ])("a batch before a leave arrives over %i ms of latency, with the deadline %s", async (ms, timeoutMs) => {
    const { pool, writer, write, inheritedAt } = await keyPool(2);
    (pool as MemoryPool).world.network.set({ latency: { kind: "constant", ms } });
    await write(map, 300, 5000);
    await pool.until(writer.leave(timeoutMs ? { timeoutMs } : {}));
    expect(inheritedAt(pool.nodes[1]!, map)).toBe(300);
  });

  test("a newcomer changes from a thin source to a fast one", async () => {
    const { pool, write, countAt } = await keyPool(2);
    await write(map, 300, 5000);
    await pool.advance("5s");
    pool.setLink(0, { bytesPerSecond: 16_000 });
    pool.pause(1, "2s");
    const newcomer = await pool.add({ compression: false });
    await pool.until(newcomer.ready(), "15s");
    expect(countAt(newcomer, map)).toBe(300);
  });

  test("a newcomer does not gossip the keys that it has fetched", async () => {
    const { pool, write, countAt } = await keyPool(4);
    await write(map, 100, 80);
    await pool.advance("5s");
    const newcomer = await pool.add();
    await pool.advance("1s");
    expect(countAt(newcomer, map)).toBe(100);
    expect(newcomer.stats().stateBytesSent).toBeLessThan(1500);
  });
});

test("after TCP was blocked, a large value arrives within a minute, and mostly within 30 s", async () => {
  const { pool, write, countAt } = await keyPool(3);
  const waitsMs: number[] = [];
  for (let outage = 1; outage <= 12; outage++) {
    blockTcp(pool, 1, ["into", "from"]);
    await write("shared", 1, 5000);
    // The outages end in different phases of the backoff.
    await pool.advance(20_000 + outage * 4000);
    pool.heal();
    const healedAt = pool.now();
    await pool.until(() => countAt(pool.nodes[1]!, "shared") === outage, "60s");
    waitsMs.push(pool.now() - healedAt);
  }
  expect(waitsMs.filter((ms) => ms > 30_000).length, `waits: ${waitsMs}`).toBeLessThanOrEqual(2);
});

test("a fetch ends although new writes exceed the link", async () => {
  const { pool, write } = await keyPool(2);
  pool.crash(1);
  await write("shared", 100, 3000);
  await pool.advance("10s");
  pool.setLink(1, { bytesPerSecond: 30_000 });
  await pool.restart(1);
  const newcomer = pool.nodes[1]!;
  for (let second = 0; second < 120 && !newcomer.health().ready; second++) {
    await write("shared", 10, 3000);
    await pool.advance("1s");
  }
  expect(newcomer.health().ready).toBe(true);
  for (let i = 0; i < 100; i++) expect(newcomer.shared.get(`key/${i}`)).toBeDefined();
});

test("a peer with a lower limit gets few repairs", async () => {
  const { pool, write, meter } = await keyPool(2, { 1: { state: { maxSharedKeys: 10 } } });
  await write("shared", 300, 2000);
  await pool.advance("30s");
  const traffic = meter();
  await pool.advance("60s");
  expect(traffic("streamsSent")).toBeLessThan(30);
});

test.each([10, 5000])("no leave of a deploy waits for departed members' values of %i bytes", async (bytes) => {
  const { pool, write, warnings, logger } = await keyPool(4);
  for (const node of pool.nodes) await write("state", 1, bytes, node);
  for (const old of [...pool.nodes]) {
    await pool.advance("5s");
    await pool.until(old.leave({ timeoutMs: 25_000 }), "2s");
    await pool.advance("5s");
    await write("state", 1, bytes, await pool.add({ logger }));
  }
  expect(lossesIn(warnings)).toEqual([]);
});

test("a leave passes a departed member's keys to a slow peer that has met that member", async () => {
  const { pool, writer, write, inheritedAt } = await keyPool(3);
  await write("shared", 1, 1);
  await pool.advance("1s");
  pool.setLink(2, megabit);
  pool.pause(2, "3s");
  await write("state", 100, 5000);
  await pool.until(writer.leave());
  await pool.until(pool.nodes[1]!.leave());
  expect(inheritedAt(pool.nodes[2]!, "state")).toBe(100);
});

test("keys that a member has deleted behind a cut go when the member returns", async () => {
  const { pool, writer, write, countAt } = await keyPool(3);
  for (let cut = 0; cut < 3; cut++) {
    await write("state", 1100, 1);
    await pool.advance("5s");
    pool.partition([0]);
    await pool.advance("30s");
    for (const { key } of writer.state.entries()) await writer.state.delete(key);
    await pool.advance("10s");
    pool.heal();
    await pool.until(() => pool.nodes.every((node) => node.alive().length === 2), "3m");
    await pool.advance("5s");
    expect(pool.nodes.map((node) => countAt(node, "state"))).toEqual([0, 0, 0]);
  }
});

test.each(["45s", ...fullOnly("-45s")])(
  "expiring keys cause no keys-behind beside a clock that is %s off",
  async (offset) => {
    const { pool, writer } = await keyPool(3);
    pool.setClock(1, offset);
    for (let i = 0; i < 200; i++) {
      await writer.shared.set(`code/${i}`, 1, { ttl: 120_000 });
      await pool.advance("3s");
      expect(pool.nodes.map(isBehind)).toEqual([false, false, false]);
    }
  },
);
