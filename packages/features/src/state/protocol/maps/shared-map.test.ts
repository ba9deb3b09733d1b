import { describe, expect, it } from "vitest";
import { compareStamps, HybridClock, maxStampCount } from "../codec/hlc.ts";
import type { SharedWrite } from "../codec/messages.ts";
import { compareLines, compareWrites, SharedMap } from "./shared-map.ts";

const graceMs = 100_000;
const limits = { maxSharedKeys: 3, maxSharedBytes: 1e9, tombstoneGraceMs: graceMs, maxDriftMs: 1000 };
const value = Uint8Array.of(1);

function map(): SharedMap {
  return new SharedMap(
    limits,
    () => {},
    () => {},
  );
}

function write(key: string, ms: number, parts: Partial<SharedWrite> = {}): SharedWrite {
  return { key, ms, count: 0, writer: "n", ttlMs: 0, value, ...parts };
}

describe("HybridClock", () => {
  it("never goes back, and is ahead of the wall clock only as far as necessary", () => {
    const clock = new HybridClock();
    expect(clock.next(1000)).toEqual({ ms: 1000, count: 0 });
    expect(clock.next(1000)).toEqual({ ms: 1000, count: 1 });
    expect(clock.next(900.7)).toEqual({ ms: 1000, count: 2 });
    clock.witness({ ms: 2000, count: 7 });
    clock.witness({ ms: 1500, count: 9 });
    expect(clock.next(1001)).toEqual({ ms: 2000, count: 8 });
    expect(clock.next(2001)).toEqual({ ms: 2001, count: 0 });
  });

  it("advances to the next ms when its counter is full", () => {
    const clock = new HybridClock();
    clock.witness({ ms: 5, count: maxStampCount });
    expect(clock.next(5)).toEqual({ ms: 6, count: 0 });
    expect(compareStamps({ ms: 6, count: 0 }, { ms: 5, count: maxStampCount })).toBeGreaterThan(0);
  });
});

describe("SharedMap", () => {
  it("drops a tombstone after the grace period, unless other nodes may not know it", () => {
    const shared = map();
    shared.write("k", value, 0, "n", 1000);
    shared.write("k", null, 0, "n", 2000);
    shared.collect(2000 + graceMs - 1, true);
    expect(shared.size).toBe(1);
    shared.collect(2000 + graceMs, false);
    expect(shared.size).toBe(1);
    shared.collect(2000 + graceMs, true);
    expect(shared.size).toBe(0);
    expect(shared.record.lines).toMatchObject([{ ms: 2000, count: 0 }]);
  });

  it("accepts a key that is older than a dropped tombstone, unless that tombstone has deleted the key", () => {
    const shared = map();
    shared.apply(write("gone", 5000, { value: null }), 5000);
    shared.collect(200_000, true);
    expect(shared.size).toBe(0);
    for (const key of ["gone", "other"]) shared.apply(write(key, 4000), 200_000);
    expect([shared.get("gone")?.dead, shared.get("other")?.dead]).toEqual([true, false]);
  });

  it("requests keys of any age, but no old tombstones or stamps in the future", () => {
    const shared = map();
    const line = { key: "k", count: 0, writer: "n", hash: 0 };
    expect(shared.isWorthFetching({ ...line, ms: 5500, dead: false }, 5500 + graceMs)).toBe(true);
    expect(shared.isWorthFetching({ ...line, ms: 5500, dead: true }, 6000)).toBe(true);
    expect(shared.isWorthFetching({ ...line, ms: 5500, dead: true }, 5500 + graceMs)).toBe(false);
    expect(shared.isWorthFetching({ ...line, ms: 7001, dead: false }, 6000)).toBe(false);
  });

  it("accepts up to four times the local limit of keys from other nodes", () => {
    const shared = map();
    for (let k = 0; k < 12; k++) expect(shared.apply(write(`k${k}`, 5000), 6000)).toBe("applied");
    expect(shared.apply(write("k12", 5000), 6000)).toBe("too-many-keys");
    expect(shared.apply(write("k3", 5001), 6000)).toBe("applied");
    expect(shared.hasSpaceFor("k3", Uint8Array.of(1))).toBe(true);
    expect(shared.hasSpaceFor("k99", Uint8Array.of(1))).toBe(false);
  });

  it("keeps a deletion for a minute after it was received, however old it is", () => {
    const keptMs = (tombstoneGraceMs: number) => {
      const shared = new SharedMap(
        { ...limits, tombstoneGraceMs },
        () => {},
        () => {},
      );
      shared.apply(write("k", 0), 1e9 - 1);
      shared.apply(write("k", 1, { value: null }), 1e9);
      let ms = 0;
      for (; shared.size > 0; ms += 1000) shared.collect(1e9 + ms, true);
      return ms - 1000;
    };
    expect([keptMs(1e8), keptMs(80_000)]).toEqual([60_000, 40_000]);
  });

  it("expires each key at its time, and those within 50 ms together", () => {
    const shared = map();
    for (const [key, ttlMs] of [
      ["a", 100],
      ["b", 120],
      ["c", 500],
      ["d", 0],
    ] as const)
      shared.write(key, value, ttlMs, "n", 1000);
    const due: number[] = [];
    while (shared.expiresAt < Number.POSITIVE_INFINITY) {
      due.push(shared.expiresAt - 1000);
      shared.expire(shared.expiresAt);
      if (due.length > 9) break;
    }
    // The last time is that of their tombstones.
    expect(due).toEqual([100, 150, 500, 2000]);
    expect([shared.liveCount, shared.get("d")?.dead]).toEqual([1, false]);
  });

  it("orders the lines of a digest like the writes themselves", () => {
    const writes = [write("k", 1), write("k", 1, { count: 1 }), write("k", 2), write("k", 2, { writer: "o" })];
    writes.push({ ...writes.at(-1)!, value: null });
    const lines = writes.map((each) => ({ ...each, dead: each.value === null }));
    for (const [i, a] of lines.entries())
      for (const [j, b] of lines.entries()) {
        expect(Math.sign(compareLines(a, b))).toBe(Math.sign(i - j));
        expect(Math.sign(compareWrites(a, b))).toBe(Math.sign(i - j));
      }
  });
});

it("a key that has expired for its sender shows a wrong clock only if over five seconds are left here", () => {
  const tombstone = write("k", 0, { ttlMs: 9000, value: null });
  const outcomes = [3999, 4000, 8999].map((wallMs) => map().apply(tombstone, wallMs));
  expect(outcomes).toEqual(["clock-drift", "stale", "stale"]);
});
