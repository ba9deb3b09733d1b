import fc from "fast-check";
import { expect, test } from "vitest";
import { SenderLog, unknownSeq } from "./sender-log.ts";

/** A log with messages of one record each, all of which were read. */
function logWith(count: number): SenderLog {
  const log = new SenderLog("a", 1, 0);
  for (let i = 1; i <= count; i++) log.add(i, { seq: i, isEnd: true, bytes: new Uint8Array(10) }, i);
  while (log.read());
  return log;
}

const limits = { maxMessages: 1000, maxBytes: 1e6, maxAgeMs: 1e6 };

test.each([
  ["their number", { maxMessages: 0 }],
  ["their size", { maxBytes: 0 }],
  ["their age", { maxAgeMs: 0 }],
])("no message that others still need is dropped because of %s", (_, limit) => {
  const log = logWith(10);
  log.evict(100, { ...limits, ...limit }, 4);
  expect(log.first).toBe(4);
  log.evict(100, { ...limits, ...limit });
  expect(log.first).toBe(11);
  expect(log.bytes).toBe(0);
});

test("only the oldest messages beyond a limit are dropped", () => {
  const few = logWith(10);
  few.evict(10, { ...limits, maxMessages: 3 });
  expect([few.first, few.last]).toEqual([8, 10]);
  const small = logWith(10);
  small.evict(10, { ...limits, maxBytes: 45 });
  expect([small.first, small.bytes]).toEqual([7, 40]);
  const young = logWith(10);
  young.evict(10, { ...limits, maxAgeMs: 5 });
  expect(young.first).toBe(5);
});

test("messages that were not read yet are kept", () => {
  const log = new SenderLog("a", 1, 0);
  for (let i = 1; i <= 3; i++) log.add(i, { seq: i, isEnd: true, bytes: new Uint8Array(10) }, i);
  log.read();
  log.evict(1e9, { ...limits, maxMessages: 0 });
  expect(log.first).toBe(2);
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
      const log = new SenderLog("a", 1, 0);
      const read: unknown[] = [];
      const seen = new Set<number>();
      for (const at of [...picks.map((pick) => pick % records.length), ...records.keys()]) {
        const isNew = log.add(at + 1, records[at]!, 0);
        expect(isNew).toBe(!seen.has(at));
        seen.add(at);
        for (let message = log.read(); message; message = log.read()) read.push(message);
      }
      let index = 0;
      const expected = counts.map((count, i) => {
        index += count;
        const value = Uint8Array.from({ length: 2 * count }, (_, byte) => (byte % 2 === 0 ? i : byte >> 1));
        return { index, seq: i + 1, value, at: 0 };
      });
      expect(read).toEqual(expected);
      expect([log.bytes, log.last, log.isComplete]).toEqual([2 * index, index, true]);
    }),
    { numRuns: 30 },
  );
});

test("a position names the first record after a gap, and a record too far beyond it is refused", () => {
  const log = new SenderLog("a", 7, 0);
  for (const index of [1, 2, 9, 5]) log.add(index, record(index), 0);
  expect(log.position).toEqual({ sender: "a", generation: 7, first: 1, last: 2, seq: 2, next: 5 });
  expect(log.isComplete).toBe(false);
  expect([log.add(2 + 4096, record(9), 0), log.add(3 + 4096, record(9), 0)]).toEqual([true, false]);
  for (const index of [3, 4]) log.add(index, record(index), 0);
  expect(log.position).toMatchObject({ last: 5, next: 9 });
});

test("a log continues after records that no member holds, and dates them", () => {
  const log = new SenderLog("a", 1, 0);
  for (const index of [1, 3, 6]) log.add(index, record(index, true, 10), 0);
  log.skipTo({ index: 1, seq: 0 }, 5);
  expect([log.first, log.droppedAt]).toEqual([1, Number.NEGATIVE_INFINITY]);
  log.skipTo({ index: 4, seq: 0 }, 50, 20);
  expect([log.first, log.last, log.bytes, log.droppedAt]).toEqual([5, 4, 10, 20]);
  log.add(5, record(5), 60);
  expect([log.last, log.read()?.index, log.read()?.index, log.read()]).toEqual([6, 5, 6, undefined]);
  log.evict(70, { ...limits, maxMessages: 1 });
  expect(log.droppedAt).toBe(60);
});

test("the position at a time is after the last whole message from before it", () => {
  const log = new SenderLog("a", 1, 0);
  log.add(1, record(1), 100);
  log.add(2, record(2, false), 200);
  log.add(3, record(2), 300);
  // From another zone, 150 ms after its publication.
  log.add(4, { ...record(3), ageMs: 150 }, 600);
  const at = (time: number, before?: number) => {
    const { first, last, seq } = log.positionAt(time, before);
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
  expect(log.latestAt).toBe(450);
  while (log.read());
  log.evict(1e9, { ...limits, maxMessages: 0 });
  expect([at(0), log.isEmpty, log.latestAt]).toEqual([[5, 4, 3], true, Number.NEGATIVE_INFINITY]);
});

test("a log can be read again from a position, as far as it is kept", () => {
  const log = logWith(5);
  log.evict(5, { ...limits, maxMessages: 3 });
  log.rewind({ index: 1, seq: 1 });
  expect([log.counted, log.read()?.seq]).toEqual([1, 3]);
  log.rewind({ index: 4, seq: 4 });
  expect([log.readPlace, log.read()?.seq, log.read()]).toEqual([{ index: 4, seq: 4 }, 5, undefined]);
});

test("the first record shows the number of a log that begins at an unknown message", () => {
  const begin = (isLate: boolean) => {
    const log = new SenderLog("a", 1, 0, { index: 9, seq: unknownSeq });
    log.start.isLate = isLate;
    expect(log.position.seq).toBe(0);
    log.add(10, record(4), 0);
    return [log.readPlace, log.counted];
  };
  expect([begin(false), begin(true)]).toEqual([
    [{ index: 9, seq: 3 }, 3],
    [{ index: 9, seq: 3 }, 2],
  ]);
});

test("pauses of this node prolong a wait by at most ten seconds", () => {
  const { reception } = new SenderLog("a", 1, 0);
  reception.notePause(3000);
  reception.openGap(0, { to: { index: 2, seq: 0 }, isOffered: true, waitMs: 0 }, 0);
  reception.notePause(4000);
  expect([reception.pausedMs, reception.gapAfter(0)?.pausedMs]).toEqual([7000, 4000]);
  reception.notePause(9000);
  expect([reception.pausedMs, reception.gapAfter(0)?.pausedMs]).toEqual([10_000, 10_000]);
});

test("messages that are dropped within 100 ms share a mark, also when the list of marks is full", () => {
  const log = new SenderLog("a", 1, 0);
  const starts = new Set<number>();
  for (let at = 1; at <= 20_000; at++) {
    log.add(at, { seq: at, isEnd: true, bytes: new Uint8Array(1) }, at);
    log.read();
    log.evict(at, { ...limits, maxMessages: 0 });
    starts.add(log.marks!.at(-1)!.at);
    expect(at - log.marks!.at(-1)!.at).toBeLessThan(100);
  }
  expect([starts.size, log.marks!.length]).toEqual([200, 32]);
});

test("a log that begins or continues at any record yields only whole messages", () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 1, maxLength: 6 });
  const ways = fc.constantFrom("start", "skip");
  fc.assert(
    fc.property(sizes, fc.nat(), ways, (counts, pick, way) => {
      const records = counts.flatMap((count, i) =>
        Array.from({ length: count }, (_, k) => ({ seq: i + 1, isEnd: k === count - 1, bytes: Uint8Array.of(k) })),
      );
      const index = pick % records.length;
      const place = { index, seq: records[index - 1]?.seq ?? 0 };
      const log = new SenderLog("a", 1, 0, way === "start" ? place : undefined);
      if (way === "skip") log.skipTo(place, 0);
      for (let i = records.length; i > index; i--) log.add(i, records[i - 1]!, 0);
      const read = [];
      for (let message = log.read(); message; message = log.read()) read.push(message);
      for (const { seq, value } of read) expect([...value]).toEqual([0, 1, 2].slice(0, counts[seq - 1]));
      expect(read).toHaveLength(counts.length - place.seq);
    }),
  );
});

test("a member is a witness only of times since which it has had all records", () => {
  const log = new SenderLog("a", 1, 100, { index: 5, seq: 5 });
  log.add(6, record(6), 200);
  const knows = (time: number) => log.isWitness(time, log.startAt(time));
  expect([50, 150, 250].map(knows)).toEqual([false, true, true]);
  log.skipTo({ index: 9, seq: 9 }, 300);
  expect([150, 250, 350].map(knows)).toEqual([false, false, true]);
});
