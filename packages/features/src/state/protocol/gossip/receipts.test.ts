import { describe, expect, test } from "vitest";
import { maxWaiting } from "../model/updates.ts";
import { AwaitedReceipts, fullReceipt, shortenerFor } from "./receipts.ts";
import { RoundTrip } from "./round-trip.ts";

const updateOf = (owner: string, version: number) => ({ owner, generation: 1, from: version - 1 });
const receiptOf = (owner: string, maxVersion: number, receiver = "self") =>
  shortenerFor(receiver)(fullReceipt({ owner, generation: 1, maxVersion, lastGcVersion: 0, hash: 0 }));

describe("awaited receipts", () => {
  function awaiting(...writes: [owner: string, version: number, since: number][]) {
    const awaited = new AwaitedReceipts(200);
    for (const [owner, version, since] of writes)
      awaited.add(updateOf(owner, version), receiptOf(owner, version), since);
    return awaited;
  }

  test.each([1, 0xffff])("a receipt confirms its owner's versions up to its own, from version %i on", (first) => {
    const awaited = awaiting(["a", first, 0], ["a", first + 1, 0], ["a", first + 2, 0], ["b", first, 0]);
    awaited.onReceipts([receiptOf("a", first + 1)], 10);
    expect(awaited.takeLate(200, 199)).toEqual([]);
    expect(awaited.takeLate(200, 200)).toEqual([updateOf("a", first + 2), updateOf("b", first)]);
  });

  test("a repair ends the waits for its owner's later writes, and no other wait", () => {
    const awaited = awaiting(["a", 1, 0], ["a", 2, 100], ["b", 1, 100]);
    expect(awaited.takeLate(200, 200)).toEqual([updateOf("a", 1)]);
    expect(awaited.takeLate(200, 300)).toEqual([updateOf("b", 1)]);
  });

  test.each([
    { writtenAt: 900, waits: 0 },
    { writtenAt: 3000, waits: 1 },
    { writtenAt: 3_600_000, waits: 1 },
  ])("a write $writtenAt ms after its receipt leaves $waits waits", ({ writtenAt, waits }) => {
    const awaited = awaiting();
    awaited.onReceipts([receiptOf("a", 30_000)], 0);
    awaited.add(updateOf("a", 1), receiptOf("a", 1), writtenAt);
    expect(awaited.size).toBe(waits);
  });

  test("the waits are bounded", () => {
    const awaited = awaiting();
    for (let i = 0; i < 2 * maxWaiting; i++) awaited.add({ key: `${i}` }, { item: i, version: 1 }, 0);
    expect(awaited.size).toBe(maxWaiting);
  });
});

test("two owners whose receipts collide at one neighbour differ at the others", () => {
  const owners = new Map<number, string>();
  let owner = "0";
  for (; !owners.has(receiptOf(owner, 1).item); owner = `${owners.size}`) owners.set(receiptOf(owner, 1).item, owner);
  const twin = owners.get(receiptOf(owner, 1).item)!;
  for (const receiver of ["b", "c", "d"])
    expect(receiptOf(owner, 1, receiver)).not.toEqual(receiptOf(twin, 1, receiver));
});

describe("a round trip", () => {
  test.each([0, 65_500, 1e9])("excludes the neighbour's wait, whatever its clock, at %i ms", (start) => {
    const [here, there] = [new RoundTrip(), new RoundTrip()];
    const skew = 12_345;
    expect(there.measure({ ...here.clocks(start), receipts: [] }, start + skew + 30)).toBe(false);
    expect(here.measure({ ...there.clocks(start + skew + 500), receipts: [] }, start + 530)).toBe(true);
    expect(here.ms).toBe(60);
  });

  test("that was too short by mistake does not count a distance as a queue for good", () => {
    const roundTrip = new RoundTrip();
    roundTrip.measure({ clock: 0, echo: 5000, receipts: [] }, 5000);
    for (let i = 0; i < 1000; i++) roundTrip.measure({ clock: 0, echo: 4850, receipts: [] }, 5000);
    expect(roundTrip.queuedMs).toBe(0);
  });

  test("counts as a second at most, for every echo, and fades", () => {
    const roundTrip = new RoundTrip();
    let longest = 0;
    for (let echo = 0; echo <= 0xffff; echo++) {
      roundTrip.measure({ clock: 0, echo, receipts: [] }, 5000);
      longest = Math.max(longest, roundTrip.ms);
    }
    expect(longest).toBe(1000);
    for (let i = 0; i < 50; i++) roundTrip.measure({ clock: 0, echo: 4990, receipts: [] }, 5000);
    expect(roundTrip.ms).toBe(10);
  });
});
