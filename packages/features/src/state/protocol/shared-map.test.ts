import { describe, expect, it } from "vitest";
import { compareStamps, HybridClock, maxStampCount, noStamp } from "./codec/hlc.ts";
import type { SharedWrite } from "./codec/messages.ts";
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
    shared.completeFromMs = 0;
    shared.write("k", value, 0, "n", 1000);
    shared.write("k", null, 0, "n", 2000);
    shared.collect(2000 + graceMs - 1, true);
    expect(shared.size).toBe(1);
    shared.collect(2000 + graceMs, false);
    expect(shared.size).toBe(1);
    shared.collect(2000 + graceMs, true);
    expect(shared.size).toBe(0);
    expect(shared.gc).toEqual({ ms: 2000, count: 0 });
  });

  it("does not raise its watermark for the time before it was in touch", () => {
    const shared = map();
    shared.completeFromMs = 3000;
    shared.write("k", null, 0, "n", 2000);
    shared.collect(2000 + graceMs, true);
    expect(shared.size).toBe(0);
    expect(shared.gc).toEqual(noStamp);
    shared.becomeComplete({ ms: 2500, count: 1 });
    expect(shared.gc).toEqual({ ms: 2500, count: 1 });
    shared.becomeComplete({ ms: 2400, count: 1 });
    expect(shared.gc).toEqual({ ms: 2500, count: 1 });
  });

  it("accepts a key below its watermark only from nodes with the same watermark or a higher one", () => {
    const shared = map();
    shared.becomeComplete({ ms: 5000, count: 0 });
    expect(shared.apply(write("old", 4000), { ms: 4999, count: 0 }, 200_000)).toBe("leftover");
    expect(shared.apply(write("new", 5001), noStamp, 200_000)).toBe("applied");
    expect(shared.apply(write("old", 4000), { ms: 5000, count: 0 }, 200_000)).toBe("applied");
  });

  it("deletes a key that a peer with a higher watermark lacks", () => {
    const shared = map();
    shared.apply(write("old", 4000, { ttlMs: 999_999 }), noStamp, 200_000);
    shared.apply(write("new", 6000), noStamp, 200_000);
    const othersGc = { ms: 5000, count: 0 };
    expect(shared.isLeftover(shared.get("old")!, othersGc)).toBe(true);
    expect(shared.isLeftover(shared.get("old")!, { ms: 3999, count: 0 })).toBe(false);
    expect(shared.isLeftover(shared.get("new")!, othersGc)).toBe(false);
    const same = map();
    same.apply(write("old", 4000, { ttlMs: 999_999 }), noStamp, 200_000);
    shared.makeTombstone("old", 200_000);
    expect(shared.get("old")?.dead).toBe(true);
    // The tombstone spreads to other nodes with the same leftover key, and is kept for long enough.
    expect(same.apply(shared.get("old")!, shared.gc, 200_000)).toBe("applied");
    shared.collect(200_000, true);
    expect(shared.get("old")?.dead).toBe(true);
    shared.collect(200_000 + graceMs, true);
    expect(shared.get("old")).toBeUndefined();
  });

  it("does not request keys deleted here, old tombstones or stamps in the future", () => {
    const shared = map();
    shared.becomeComplete({ ms: 5000, count: 0 });
    const line = { key: "k", count: 0, writer: "n", hash: 0 };
    expect(shared.isWorthFetching({ ...line, ms: 4000, dead: false }, noStamp, 6000)).toBe(false);
    expect(shared.isWorthFetching({ ...line, ms: 4000, dead: false }, shared.gc, 6000)).toBe(true);
    expect(shared.isWorthFetching({ ...line, ms: 5500, dead: false }, noStamp, 6000)).toBe(true);
    expect(shared.isWorthFetching({ ...line, ms: 5500, dead: true }, noStamp, 6000)).toBe(true);
    expect(shared.isWorthFetching({ ...line, ms: 5500, dead: true }, noStamp, 5500 + graceMs)).toBe(false);
    expect(shared.isWorthFetching({ ...line, ms: 7001, dead: false }, noStamp, 6000)).toBe(false);
  });

  it("accepts up to four times the local limit of keys from other nodes", () => {
    const shared = map();
    for (let k = 0; k < 12; k++) expect(shared.apply(write(`k${k}`, 5000), noStamp, 6000)).toBe("applied");
    expect(shared.apply(write("k12", 5000), noStamp, 6000)).toBe("too-many-keys");
    expect(shared.apply(write("k3", 5001), noStamp, 6000)).toBe("applied");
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
      shared.apply(write("k", 0), noStamp, 1e9 - 1);
      shared.makeTombstone("k", 1e9);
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

it("a key that has expired for its sender shows a wrong clock only if over a second is left here", () => {
  const tombstone = write("k", 0, { ttlMs: 5000, value: null });
  const outcomes = [3999, 4000, 4999].map((wallMs) => map().apply(tombstone, noStamp, wallMs));
  expect(outcomes).toEqual(["clock-drift", "stale", "stale"]);
});
