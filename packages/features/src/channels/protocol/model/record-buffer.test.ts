/** Long logs, which pack their records, answer like a plain list of the same records. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { type LogMessage, SenderLog } from "./sender-log.ts";

const unlimited = { maxMessages: 1e9, maxBytes: 1e9, maxAgeMs: 1e9 };
const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");

/** The records of messages with these lengths of their parts. The record with index i is `records[i - 1]`. */
function recordsOf(messages: readonly (readonly number[])[], firstSeq = 1) {
  let count = 0;
  return messages.flatMap((lengths, i) =>
    lengths.map((length, part) => {
      const index = ++count;
      const bytes = Uint8Array.from({ length }, (_, byte) => index + byte);
      return { seq: firstSeq + i, isEnd: part === lengths.length - 1, bytes, at: index / 3 };
    }),
  );
}

type Records = ReturnType<typeof recordsOf>;

/** Compares all that a log says about its records with the list. Returns the number of records that the log has copied. */
function compare(log: SenderLog, records: Records, arrived: ReadonlySet<number>): number {
  const held = [...arrived].filter((index) => index >= log.first);
  const bytesOf = (indexes: number[]) => indexes.reduce((sum, index) => sum + records[index - 1]!.bytes.length, 0);
  expect([log.size, log.bytes, log.record(log.first - 1)]).toEqual([held.length, bytesOf(held), undefined]);
  const text = (one: Omit<Records[number], "bytes">, bytes: Uint8Array) => [one.seq, one.isEnd, one.at, hex(bytes)];
  const expected = held.map((index) => text(records[index - 1]!, records[index - 1]!.bytes)).join();
  expect(held.map((index) => text(log.record(index)!, log.record(index)!.bytes)).join()).toBe(expected);
  expect(held.map((index) => text(log.head(index)!, records[index - 1]!.bytes)).join()).toBe(expected);
  const middle = (log.first + log.last) >> 1;
  expect(log.bytesAfter(middle)).toBe(bytesOf(held.filter((index) => index > middle && index <= log.last)));
  return held.filter((index) => log.record(index)!.bytes !== records[index - 1]!.bytes).length;
}

const messageLists = fc.constantFrom(3, 300, 1200).chain((most) => {
  const parts = fc.array(fc.nat(most), { minLength: 1, maxLength: 3 });
  return fc.array(parts, { minLength: 100, maxLength: 200 });
});
const steps = fc.array(
  fc.record({
    /** Records that arrive, the last one first if `isReversed`. The first `lost` of them arrive in the next step. */
    count: fc.integer({ min: 1, max: 90 }),
    isReversed: fc.boolean(),
    lost: fc.constantFrom(0, 0, 0, 2),
    jump: fc.constantFrom("none", "none", "none", "none", "rewind", "skip"),
    maxMessages: fc.constantFrom(5, 40, 70, 1000, 1000),
    unconfirmed: fc.nat(40),
  }),
  { minLength: 6, maxLength: 12 },
);

test("a long log keeps its records and messages through gaps, trimming, rewinds and skips", () => {
  let copied = 0;
  // Peers can name any number.
  const firstSeqs = fc.constantFrom(1, Number.MAX_SAFE_INTEGER - 200);
  fc.assert(
    fc.property(messageLists, firstSeqs, steps, (messages, firstSeq, steps) => {
      const records = recordsOf(messages, firstSeq);
      const log = new SenderLog("a", 1, 0, { index: 0, seq: firstSeq - 1 });
      const arrived = new Set<number>();
      const read: LogMessage[] = [];
      let nextSeq = firstSeq;
      for (const { count, isReversed, lost, jump, maxMessages, unconfirmed } of steps) {
        const indexes = records.map((_, i) => i + 1).slice(log.last + lost, log.last + count);
        for (const index of isReversed ? indexes.reverse() : indexes) {
          log.add(index, records[index - 1]!, records[index - 1]!.at);
          arrived.add(index);
        }
        const skipped = records.findIndex(({ isEnd }, i) => isEnd && i >= log.last);
        if (jump === "skip" && skipped >= 0) {
          log.skipTo({ index: skipped + 1, seq: records[skipped]!.seq }, 0);
          nextSeq = records[skipped]!.seq + 1;
        } else if (jump === "rewind" && log.last >= log.first) {
          nextSeq = records[log.first - 1]!.seq;
          log.rewind({ index: log.first - 1, seq: nextSeq - 1 });
        }
        for (let message = log.read(); message; message = log.read()) {
          expect(message.seq).toBe(nextSeq++);
          read.push(message);
        }
        const whole = records.slice(log.first - 1, log.last).filter(({ isEnd }) => isEnd);
        expect(whole.at(-1)?.seq ?? nextSeq - 1).toBe(nextSeq - 1);
        log.evict(0, { ...unlimited, maxMessages }, log.last + 1 - unconfirmed);
        copied += compare(log, records, arrived);
      }
      // A reader may keep a value for any time.
      const published = (seq: number) => records.flatMap((one) => (one.seq === seq ? hex(one.bytes) : [])).join("");
      expect(read.map(({ value }) => hex(value))).toEqual(read.map(({ seq }) => published(seq)));
    }),
    { numRuns: 20 },
  );
  expect(copied).toBeGreaterThan(0);
});

/** A log that has received and read these records, whose payloads are views of one frame. */
function received(count: number, length: number) {
  const frame = new Uint8Array(count * length);
  const log = new SenderLog("a", 1, 0);
  for (let i = 0; i < count; i++)
    log.add(i + 1, { seq: i + 1, isEnd: true, bytes: frame.subarray(i * length, (i + 1) * length) }, 0);
  while (log.read());
  log.evict(0, unlimited);
  const buffers = () => new Set(Array.from({ length: log.size }, (_, i) => log.record(log.first + i)!.bytes.buffer));
  return { log, frame, buffers };
}

test.each([64, 65, 95, 200])("none of %i short records keeps their frame alive", (count) => {
  const { frame, buffers } = received(count, 100);
  expect(buffers().has(frame.buffer)).toBe(false);
});

test("long records are not copied", () => {
  const { frame, buffers } = received(200, 1000);
  expect([buffers().size, buffers().has(frame.buffer)]).toEqual([1, true]);
});

test.each([1, 31])("a log that has shrunk to %i records keeps no page alive", (maxMessages) => {
  const { log, buffers } = received(200, 100);
  log.evict(0, { ...unlimited, maxMessages });
  expect([...buffers()].reduce((sum, { byteLength }) => sum + byteLength, 0)).toBe(maxMessages * 100);
});
