/** Cuts logs into the pieces that calls carry. */
import { utf8Length } from "@hearsay/wire";
import { ageOf } from "../common/packets.ts";
import type { LogPlace, SenderLog } from "../common/sender-log.ts";
import { type Cursor, callOverhead, type Keep, type Piece } from "../peers/call-messages.ts";
import { ageBytes, isSameProcess, recordOverhead } from "../peers/messages.ts";

/** The records of a log after one index, up to another. */
export interface Span {
  readonly channel: string;
  readonly log: SenderLog;
  readonly after: number;
  readonly upTo: number;
}

/** The place of a record, from the one before `first` to `last`. */
function placeOf(log: SenderLog, index: number): LogPlace {
  const next = log.record(index + 1);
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

/** Makes the calls that transfer a span. An empty span has one call, for its position. */
export function* keepsOf(span: Span, isHeir: boolean, bytes: number): Iterable<(now: number) => Keep> {
  const { channel, log } = span;
  let after = Math.max(span.after, log.first - 1);
  const upTo = Math.max(after, span.upTo);
  const [start, end] = [placeOf(log, after), upTo === log.last ? log.known : placeOf(log, upTo)];
  do {
    const piece = pieceOf({ channel, log, after, upTo }, bytes);
    after += piece.records.length;
    yield (now) => {
      const records = piece.records.map(({ seq, isEnd, bytes, at }) => ({ seq, isEnd, bytes, ageMs: ageOf(at, now) }));
      return { type: "keep", channel, isHeir, start, end, piece: { ...piece, records } };
    };
  } while (after < upTo);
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
