import fc from "fast-check";
import { expect, test } from "vitest";
import { Feed, unknownSeq } from "./feed.ts";

/** A feed with messages of one record each, all of which were read. */
function feedWith(count: number): Feed {
  const feed = new Feed("a", 1, 0);
  for (let i = 1; i <= count; i++) feed.add(i, { seq: i, isEnd: true, bytes: new Uint8Array(10) }, i);
  while (feed.read());
  return feed;
}

const limits = { maxMessages: 1000, maxBytes: 1e6, maxAgeMs: 1e6 };

test.each([
  ["their number", { maxMessages: 0 }],
  ["their size", { maxBytes: 0 }],
  ["their age", { maxAgeMs: 0 }],
])("no message that others still need is dropped because of %s", (_, limit) => {
  const feed = feedWith(10);
  feed.evict(100, { ...limits, ...limit }, 4);
  expect(feed.first).toBe(4);
  feed.evict(100, { ...limits, ...limit });
  expect(feed.first).toBe(11);
  expect(feed.bytes).toBe(0);
});

test("only the oldest messages beyond a limit are dropped", () => {
  const few = feedWith(10);
  few.evict(10, { ...limits, maxMessages: 3 });
  expect([few.first, few.last]).toEqual([8, 10]);
  const small = feedWith(10);
  small.evict(10, { ...limits, maxBytes: 45 });
  expect([small.first, small.bytes]).toEqual([7, 40]);
  const young = feedWith(10);
  young.evict(10, { ...limits, maxAgeMs: 5 });
  expect(young.first).toBe(5);
});

test("messages that were not read yet are kept", () => {
  const feed = new Feed("a", 1, 0);
  for (let i = 1; i <= 3; i++) feed.add(i, { seq: i, isEnd: true, bytes: new Uint8Array(10) }, i);
  feed.read();
  feed.evict(1e9, { ...limits, maxMessages: 0 });
  expect(feed.first).toBe(2);
});

const record = (seq: number, isEnd = true, size = 1) => ({ seq, isEnd, bytes: new Uint8Array(size).fill(seq) });

test("messages leave whole and in order, once, in whatever order their records arrive", () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 4 }), { minLength: 1, maxLength: 8 });
  fc.assert(
    fc.property(sizes, fc.array(fc.nat()), (counts, picks) => {
      const records = counts.flatMap((count, i) =>
        Array.from({ length: count }, (_, part) => ({
          ...record(i + 1, part === count - 1),
          bytes: Uint8Array.of(i, part),
        })),
      );
      const feed = new Feed("a", 1, 0);
      const read: unknown[] = [];
      const seen = new Set<number>();
      for (const at of [...picks.map((pick) => pick % records.length), ...records.keys()]) {
        const isNew = feed.add(at + 1, records[at]!, 0);
        expect(isNew).toBe(!seen.has(at));
        seen.add(at);
        for (let message = feed.read(); message; message = feed.read()) read.push(message);
      }
      let index = 0;
      const expected = counts.map((count, i) => {
        index += count;
        const value = Uint8Array.from({ length: 2 * count }, (_, byte) => (byte % 2 === 0 ? i : byte >> 1));
        return { index, seq: i + 1, value, at: 0 };
      });
      expect(read).toEqual(expected);
      expect([feed.bytes, feed.last, feed.isComplete]).toEqual([2 * index, index, true]);
    }),
    { numRuns: 30 },
  );
});

test("a position names the first record after a gap, and a record too far beyond it is refused", () => {
  const feed = new Feed("a", 7, 0);
  for (const index of [1, 2, 9, 5]) feed.add(index, record(index), 0);
  expect(feed.position).toEqual({ sender: "a", generation: 7, first: 1, last: 2, seq: 2, next: 5 });
  expect(feed.isComplete).toBe(false);
  expect([feed.add(2 + 4096, record(9), 0), feed.add(3 + 4096, record(9), 0)]).toEqual([true, false]);
  for (const index of [3, 4]) feed.add(index, record(index), 0);
  expect(feed.position).toMatchObject({ last: 5, next: 9 });
});

test("a feed continues after records that no member holds, and notes when it lost them", () => {
  const feed = new Feed("a", 1, 0);
  for (const index of [1, 3, 6]) feed.add(index, record(index, true, 10), 0);
  feed.skipTo(2, 5);
  expect([feed.first, feed.droppedAt]).toEqual([1, Number.NEGATIVE_INFINITY]);
  feed.skipTo(5, 50);
  expect([feed.first, feed.last, feed.bytes, feed.droppedAt]).toEqual([5, 4, 10, 50]);
  feed.add(5, record(5), 60);
  expect([feed.last, feed.read()?.index, feed.read()?.index, feed.read()]).toEqual([6, 5, 6, undefined]);
  feed.evict(70, { ...limits, maxMessages: 1 });
  expect(feed.droppedAt).toBe(60);
});

test("the position at a time is after the last whole message from before it", () => {
  const feed = new Feed("a", 1, 0);
  feed.add(1, record(1), 100);
  feed.add(2, record(2, false), 200);
  feed.add(3, record(2), 300);
  // From another zone, 150 ms after its publication.
  feed.add(4, { ...record(3), ageMs: 150 }, 600);
  const at = (time: number, before?: number) => {
    const { first, last, seq } = feed.positionAt(time, before);
    return [first, last, seq];
  };
  expect([at(100), at(101), at(300), at(301), at(450), at(451)]).toEqual([
    [1, 0, 0],
    [2, 1, 1],
    [2, 1, 1],
    [4, 3, 2],
    [4, 3, 2],
    [5, 4, 3],
  ]);
  expect([at(999, 4), at(999, 3)]).toEqual([
    [4, 3, 2],
    [2, 1, 1],
  ]);
  expect(feed.latestAt).toBe(450);
  while (feed.read());
  feed.evict(1e9, { ...limits, maxMessages: 0 });
  expect([at(0), feed.isEmpty, feed.latestAt]).toEqual([[5, 4, 3], true, Number.NEGATIVE_INFINITY]);
});

test("a feed can be read again from a position, as far as it is kept", () => {
  const feed = feedWith(5);
  feed.evict(5, { ...limits, maxMessages: 3 });
  feed.rewind({ index: 1, seq: 1 });
  expect([feed.counted, feed.read()?.seq]).toEqual([1, 3]);
  feed.rewind({ index: 4, seq: 4 });
  expect([feed.readPlace, feed.read()?.seq, feed.read()]).toEqual([{ index: 4, seq: 4 }, 5, undefined]);
});

test("the first record shows the number of a feed that begins at an unknown message", () => {
  const begin = (lacksStart: boolean) => {
    const feed = new Feed("a", 1, 0, { index: 9, seq: unknownSeq });
    feed.lacksStart = lacksStart;
    expect(feed.position.seq).toBe(0);
    feed.add(10, record(4), 0);
    return [feed.readPlace, feed.counted];
  };
  expect([begin(false), begin(true)]).toEqual([
    [{ index: 9, seq: 3 }, 3],
    [{ index: 9, seq: 3 }, 2],
  ]);
});

test("pauses of this node prolong a wait by at most ten seconds", () => {
  const feed = new Feed("a", 1, 0);
  feed.notePause(3000);
  feed.gap = { last: 0, next: 2, since: 0, waitMs: 0, pausedMs: 0 };
  feed.notePause(4000);
  expect([feed.pausedMs, feed.gap.pausedMs]).toEqual([7000, 4000]);
  feed.notePause(9000);
  expect([feed.pausedMs, feed.gap.pausedMs]).toEqual([10_000, 10_000]);
});

test("messages that are dropped within 100 ms share a mark, also when the list of marks is full", () => {
  const feed = new Feed("a", 1, 0);
  const starts = new Set<number>();
  for (let at = 1; at <= 20_000; at++) {
    feed.add(at, { seq: at, isEnd: true, bytes: new Uint8Array(1) }, at);
    feed.read();
    feed.evict(at, { ...limits, maxMessages: 0 });
    starts.add(feed.marks!.at(-1)!.at);
    expect(at - feed.marks!.at(-1)!.at).toBeLessThan(100);
  }
  expect([starts.size, feed.marks!.length]).toEqual([200, 32]);
});
