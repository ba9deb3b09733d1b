/**
 * The messages of one sender's process in one channel, as one member holds them: records with consecutive indexes. Records may
 * arrive out of order; messages leave in order.
 */
import type { ChannelRecord, Position } from "./messages.ts";

export interface Retention {
  /** Messages kept of each sender. */
  readonly maxMessages: number;
  /** Payload bytes kept of each sender. */
  readonly maxBytes: number;
  /** Time for which messages are kept: ms. */
  readonly maxAgeMs: number;
}

/** A complete message. */
export interface FeedMessage {
  /** Index of its last record. */
  readonly index: number;
  readonly seq: number;
  readonly value: Uint8Array;
  /** When it was published, as far as is known: ms. */
  readonly at: number;
}

/** Index of a record, and the number of its message. */
export interface FeedPlace {
  readonly index: number;
  readonly seq: number;
}

interface Stored extends ChannelRecord {
  readonly at: number;
}

/** In a `FeedPlace`: the first record that arrives shows the number. */
export const unknownSeq = -1;

/** Most records that are kept beyond a gap. */
const maxBeyondGap = 4096;

/** Longest time that is added to a wait for other members if this node pauses: ms. An overloaded one does so all the time. */
const maxPausedMs = 10_000;

export class Feed {
  readonly sender: string;
  /** Generation of the sender's process. It can change only in this node's own feed. */
  generation: number;
  readonly createdAt: number;
  /** Pauses of this node since `createdAt`: ms, up to a limit. */
  pausedMs = 0;
  /** Since when no member is known to hold the record after `last`. Undefined if some member may hold it. */
  gap: { readonly last: number; readonly since: number; pausedMs: number } | undefined;
  /** Highest index of a record that any member is known to hold, and the number of its message. */
  known: FeedPlace;
  /** Number of the last message that was delivered, or counted as missed. */
  counted: number;
  /** When the latest record before `first` was published, by this process or an earlier one: ms. -Infinity: there was none. */
  droppedAt = Number.NEGATIVE_INFINITY;
  /** Number of the last message before the subscription. */
  #startSeq: number;
  /** Whether messages before the first one that arrives belong to the subscription. Their number is not known. */
  lacksStart = false;
  readonly #records = new Map<number, Stored>();
  #first: number;
  #last: number;
  /** The last record that was read. */
  #read: FeedPlace;
  /** Indexes at which complete messages end: those that are kept, and of these, those that were not read yet. */
  readonly #ends: number[] = [];
  readonly #unread: number[] = [];
  #bytes = 0;

  /** @param position the feed begins after it */
  constructor(sender: string, generation: number, now: number, position: FeedPlace = { index: 0, seq: 0 }) {
    this.sender = sender;
    this.generation = generation;
    this.createdAt = now;
    this.#first = position.index + 1;
    this.#last = position.index;
    this.#read = position;
    this.known = position;
    this.counted = position.seq;
    this.#startSeq = position.seq;
  }

  /** The subscription began after this message, earlier than was known. The messages in between count as missed with the next one. */
  countBefore(seq: number): void {
    if (seq >= this.#startSeq) return;
    this.counted -= this.#startSeq - seq;
    this.#startSeq = seq;
  }

  /** Index of the oldest record. */
  get first(): number {
    return this.#first;
  }

  /** All records from `first` to this index are held. */
  get last(): number {
    return this.#last;
  }

  /** The last record that was read, and its message. */
  get readPlace(): FeedPlace {
    return this.#read;
  }

  /** Number of the last message that was read. */
  get readSeq(): number {
    return this.#read.seq;
  }

  get isEmpty(): boolean {
    return this.#records.size === 0;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the feed has all records that any member is known to hold. */
  get isComplete(): boolean {
    return this.#last >= this.known.index;
  }

  get position(): Position {
    const { sender, generation } = this;
    const seq = this.#records.get(this.#last)?.seq ?? Math.max(0, this.#read.seq);
    let next = 0;
    if (this.#records.size > this.#last - this.#first + 1) {
      for (const index of this.#records.keys()) if (index > this.#last && (next === 0 || index < next)) next = index;
    }
    return { sender, generation, first: this.#first, last: this.#last, seq, next };
  }

  /**
   * The position after the last complete message that was stored before this time.
   * @param before the position is before this index
   */
  positionAt(time: number, before = Number.POSITIVE_INFINITY): Position {
    const isEarlier = (index: number) => index < before && this.#records.get(index)!.at < time;
    const end = this.#ends.findLast(isEarlier) ?? this.#first - 1;
    const { sender, generation } = this;
    const next = this.#records.get(end + 1)?.seq ?? Math.max(0, this.#read.seq) + 1;
    const seq = this.#records.get(end)?.seq ?? next - 1;
    return { sender, generation, first: end + 1, last: end, seq, next: 0 };
  }

  /** This node was paused: it waits longer for other members, whose packets it has not read yet. */
  notePause(ms: number): void {
    this.pausedMs = Math.min(maxPausedMs, this.pausedMs + ms);
    if (this.gap) this.gap.pausedMs = Math.min(maxPausedMs, this.gap.pausedMs + ms);
  }

  /** When the last record was published: ms. -Infinity if it is not held. */
  get latestAt(): number {
    return this.#records.get(this.#last)?.at ?? Number.NEGATIVE_INFINITY;
  }

  record(index: number): Stored | undefined {
    return this.#records.get(index);
  }

  /** Stores a record. Returns false if it is known already, or too far ahead. */
  add(index: number, record: ChannelRecord, now: number): boolean {
    if (index <= this.#last || index > this.#last + maxBeyondGap || this.#records.has(index)) return false;
    this.#records.set(index, { ...record, at: now - (record.ageMs ?? 0) });
    this.#bytes += record.bytes.length;
    if (this.#read.seq === unknownSeq && index === this.#first) {
      this.#read = { index: index - 1, seq: record.seq - 1 };
      this.counted = record.seq - (this.lacksStart ? 2 : 1);
    }
    if (index > this.known.index) this.known = { index, seq: record.seq };
    this.#advance();
    return true;
  }

  /** No member holds the records before `index` any more: continues there. */
  skipTo(index: number, now: number): void {
    if (index <= this.#last + 1) return;
    for (const old of [...this.#records.keys()]) if (old < index) this.#forget(old);
    this.#ends.length = 0;
    this.#unread.length = 0;
    this.#first = index;
    this.#last = index - 1;
    this.#read = { index: index - 1, seq: this.#read.seq };
    this.droppedAt = now;
    this.#advance();
  }

  /** Reads the messages after a position again, as far as they are kept. */
  rewind({ index, seq }: FeedPlace): void {
    this.#read = { index: Math.max(index, this.#first - 1), seq };
    this.counted = seq;
    this.#unread.splice(0, this.#unread.length, ...this.#ends.filter((end) => end > index));
  }

  /** Reads the next complete message. Undefined if there is none yet. */
  read(): FeedMessage | undefined {
    const end = this.#unread.shift();
    if (end === undefined) return undefined;
    const parts: Uint8Array[] = [];
    for (let index = this.#read.index + 1; index <= end; index++) parts.push(this.#records.get(index)!.bytes);
    const { seq, at } = this.#records.get(end)!;
    this.#read = { index: end, seq };
    return { index: end, seq, value: parts.length === 1 ? parts[0]! : concat(parts), at };
  }

  /**
   * Drops the oldest messages beyond the retention.
   * @param keepFrom messages with records from this index on are kept in any case
   */
  evict(now: number, retention: Retention, keepFrom = Number.POSITIVE_INFINITY): void {
    const limit = Math.min(keepFrom - 1, this.#read.index);
    for (let end = this.#ends[0]; end !== undefined && end <= limit; end = this.#ends[0]) {
      const isOld = now - this.#records.get(end)!.at > retention.maxAgeMs;
      if (!isOld && this.#ends.length <= retention.maxMessages && this.#bytes <= retention.maxBytes) return;
      this.droppedAt = this.#records.get(end)!.at;
      while (this.#first <= end) this.#forget(this.#first++);
      this.#ends.shift();
    }
  }

  #advance(): void {
    for (let next = this.#records.get(this.#last + 1); next; next = this.#records.get(this.#last + 1)) {
      this.#last++;
      if (!next.isEnd) continue;
      this.#ends.push(this.#last);
      if (this.#last > this.#read.index) this.#unread.push(this.#last);
    }
  }

  #forget(index: number): void {
    const record = this.#records.get(index);
    if (!record) return;
    this.#records.delete(index);
    this.#bytes -= record.bytes.length;
  }
}

function concat(parts: readonly Uint8Array[]): Uint8Array {
  const all = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    all.set(part, at);
    at += part.length;
  }
  return all;
}
