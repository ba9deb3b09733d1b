/** Cuts logs into the pieces that calls carry. */
import { utf8Length } from "@hearsay/wire";
import type { LogPlace } from "../model/log-start.ts";
import { ageOf } from "../model/packets.ts";
import { addMark, type Mark, type SenderLog } from "../model/sender-log.ts";
import { recordBytes } from "../model/senders.ts";
import { type Cursor, callOverhead, type Keep, maxSentMarks, type Piece } from "../peers/call-messages.ts";
import { ageBytes, isSameProcess, recordOverhead } from "../peers/messages.ts";

/** The records of a log after one index, up to another. */
export interface Span {
  readonly channel: string;
  readonly log: SenderLog;
  readonly after: number;
  readonly upTo: number;
  /** The records from this index to `after` are omitted, and count as missed. Default: `after`. */
  readonly omittedAfter?: number;
}

/** One call of a transfer. */
export interface KeepCall {
  /** Number of messages that end in it. */
  readonly messages: number;
  make(now: number): Keep;
}

/** A span of up to this size travels with its position, which it hardly delays: bytes. */
const smallBytes = 256;

/** The place of a record, from the one before `first` to `last`. */
function placeOf(log: SenderLog, index: number): LogPlace {
  const next = log.head(index + 1);
  return { index, seq: next ? next.seq - 1 : log.position.seq };
}

/** The first records of a span that fit into a call of this size, but at least one. */
function pieceOf({ channel, log, after, upTo }: Span, bytes: number) {
  const { sender, generation } = log;
  const records = [];
  let left = bytes - callOverhead - utf8Length(channel) - utf8Length(sender);
  for (let index = after + 1; index <= upTo; index++) {
    const record = log.record(index)!;
    left -= record.bytes.length + recordOverhead + ageBytes;
    if (left < 0 && records.length > 0) break;
    records.push(record);
  }
  return { sender, generation, missed: 0, records, ...placeOf(log, after) };
}

/** Dates the messages of a log between two indexes, the dropped ones included. */
function marksOf(log: SenderLog, after: number, upTo: number): Mark[] {
  const marks: Mark[] = [];
  const add = (mark: Mark) => addMark(marks, mark, maxSentMarks / 2);
  for (const mark of log.marks ?? []) if (after <= mark.index && mark.index < upTo) add({ ...mark });
  for (const { after: index, at } of messagesOf({ channel: "", log, after, upTo }))
    add({ ...placeOf(log, index), at, until: at });
  return marks;
}

/** The messages of a span that the log holds, each with the index before it, its weight and its date. */
export function messagesOf(span: Span) {
  const messages = [];
  const { log } = span;
  let after = Math.max(span.after, log.first - 1);
  for (let index = after + 1; index <= span.upTo; index++) {
    const { isEnd, at } = log.head(index)!;
    if (!isEnd) continue;
    const bytes = log.bytesAfter(after) - log.bytesAfter(index) + (index - after) * recordBytes;
    messages.push({ span, after, bytes, at });
    after = index;
  }
  return messages;
}

/** Makes the calls that transfer a span. The first one has its position and its marks, and is short. */
export function keepsOf(span: Span, isHeir: boolean, bytes: number): KeepCall[] {
  const { channel, log, omittedAfter = span.after } = span;
  let after = Math.max(span.after, log.first - 1);
  const upTo = Math.max(after, span.upTo);
  const [start, end] = [placeOf(log, after), upTo === log.last ? log.known : placeOf(log, upTo)];
  const callOf = (piece: ReturnType<typeof pieceOf>, dated: readonly Mark[] = []): KeepCall => ({
    messages: piece.records.filter(({ isEnd }) => isEnd).length,
    make(now) {
      const records = piece.records.map(({ seq, isEnd, bytes, at }) => ({ seq, isEnd, bytes, ageMs: ageOf(at, now) }));
      const marks = dated.map(({ index, seq, until }) => ({ index, seq, ageMs: Math.floor(ageOf(until, now)) }));
      const keep: Keep = { type: "keep", channel, isHeir, start, end, piece: { ...piece, records } };
      return marks.length > 0 ? { ...keep, marks } : keep;
    },
  });
  const size = log.bytesAfter(after) - log.bytesAfter(upTo) + (upTo - after) * (recordOverhead + ageBytes);
  const first = pieceOf({ channel, log, after, upTo: size <= smallBytes ? upTo : after }, bytes);
  const omitted = marksOf(log, omittedAfter, after);
  after += first.records.length;
  const calls = [callOf(first, [...omitted, ...marksOf(log, after, upTo)])];
  while (after < upTo) {
    const piece = pieceOf({ channel, log, after, upTo }, bytes);
    after += piece.records.length;
    calls.push(callOf(piece));
  }
  return calls;
}

/**
 * The earliest piece after a cursor. A piece without records shows that messages exist which these logs lack.
 * @param since where a cursor of generation 0 begins: ms
 */
export function nextPiece(logs: readonly SenderLog[], cursor: Cursor, since: number, bytes: number): Piece | undefined {
  let best: Piece | undefined;
  for (const log of logs) {
    const isSame = cursor.generation > 0 && isSameProcess(log.generation, cursor.generation);
    if (log.sender !== cursor.sender || (!isSame && log.generation < cursor.generation)) continue;
    const passed = isSame ? { last: cursor.index, seq: cursor.seq } : { last: 0, seq: 0 };
    const start = cursor.generation > 0 ? passed : log.startAt(since);
    if (start.last >= log.last || (cursor.generation === 0 && log.endsBefore(since))) continue;
    const piece = pieceOf({ channel: "", log, after: Math.max(start.last, log.first - 1), upTo: log.last }, bytes);
    best = earlier(best, { ...piece, missed: Math.max(0, piece.seq - start.seq) });
  }
  return best;
}

export function earlier(a: Piece | undefined, b: Piece | undefined): Piece | undefined {
  if (!a || !b) return a ?? b;
  const order = isSameProcess(a.generation, b.generation) ? a.index - b.index : a.generation - b.generation;
  return (order || b.missed - a.missed) <= 0 ? a : b;
}
