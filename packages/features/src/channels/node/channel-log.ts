/**
 * The messages of one channel, shared by all subscriptions of this node. A subscription is a place in this log, so a slow reader
 * costs no memory: the oldest messages are dropped, and the reader finds the gaps by the numbers of the messages. A message leaves
 * the log when all subscriptions have read it, unless the program uses positions: a further subscription may then resume before it.
 */

import { tracingChannel } from "node:diagnostics_channel";
import { onAbort, type StopListening } from "@hearsay/node/api/on-abort";
import type { TurnBudget } from "@hearsay/node/time/turn-budget";
import { decodeValue } from "../../state/node/value-codec.ts";
import {
  anySenderOf,
  type ChannelNotice,
  type ChannelPosition,
  type LogEntry,
  type MissedMessages,
  type ReceivedMessage,
} from "../protocol/model/types.ts";
import { isSameProcess } from "../protocol/peers/messages.ts";
import type { BacklogEntry } from "../protocol/resume/backlog.ts";
import {
  BEGIN,
  type ChannelMessage,
  type ChannelSubscription,
  type SavedPosition,
  type SubscribeOptions,
} from "./channel-api.ts";
import type { DeliveryCounts } from "./metrics.ts";

const deliveries = tracingChannel("hearsay:delivery");

/** Messages and bytes that are kept for readers. */
const MAX_MESSAGES = 16_384;
const MAX_BYTES = 32 * 1024 * 1024;
/** Senders are slowed down while this share of a limit waits for the time budget. The rest is for the messages in their windows. */
const BACKPRESSURE_SHARE = 1 / 8;
/** From this share on, a reader passes the budget. The windows of many senders together exceed the limits. */
const EXEMPT_SHARE = 1 / 2;

/** A position among the messages of one sender. It is updated in place, and holds no reference to a message and its value. */
interface SenderPosition {
  generation: number;
  index: number;
  /** See `ReceivedMessage.ordinal`. Undefined for a saved position, whose numbers belong to another run. */
  ordinal: number | undefined;
  seq: number;
}

type Numbered = Pick<SenderPosition, "generation" | "seq">;

function moveTo(
  places: Map<string, SenderPosition>,
  from: string,
  place: SenderPosition | undefined,
  to: Readonly<SenderPosition>,
): void {
  if (!place) places.set(from, { generation: to.generation, index: to.index, ordinal: to.ordinal, seq: to.seq });
  else {
    place.generation = to.generation;
    place.index = to.index;
    place.ordinal = to.ordinal;
    place.seq = to.seq;
  }
}

interface ReaderStart {
  /** The present time: ms since 1970. */
  readonly begin: number;
  /** Where an earlier subscription ended. Undefined: begin at the end of the log. */
  readonly saved: SavedPosition | undefined;
  /** A sender whose messages are not read. */
  readonly ignored?: string | undefined;
  /** The sender whose messages pass the budget: this node, because a loop of `publish` may never end its turn. */
  readonly exempt?: string | undefined;
  /** The names under which deliveries appear on the tracing channel. */
  readonly traced?: { readonly node: string; readonly channel: string };
  readonly onMissed?: SubscribeOptions["onMissed"] | undefined;
}

type Cause = keyof DeliveryCounts["missed"];

/** Counts what the subscriptions of a log read and lose. */
export interface LogObserver {
  readonly totals: { delivered: number };
  onMissed(from: string, count: number, cause: Cause): void;
  onBackpressure(isOn: boolean): void;
}

export class ChannelLog {
  readonly observer: LogObserver;
  readonly budget: TurnBudget;
  /** Messages that the subscriptions have read. */
  delivered = 0;
  /** Whether a subscription has resumed from a position, or its position was read. */
  usesPositions = false;
  #messages: (LogEntry | undefined)[] = [];
  /** Number of the first message in `#messages`, and number of the oldest that is kept. */
  #offset = 0;
  start = 0;
  #bytes = 0;
  #readUpTo = 0;
  #hasBackpressure = false;
  /** By sender: the latest message. */
  readonly #latest = new Map<string, SenderPosition>();
  /** By sender: the last message before the node's subscription. */
  #starts: Map<string, Omit<SenderPosition, "ordinal">> | undefined;
  readonly #readers = new Set<LogReader>();
  readonly #onUnused: () => void;

  /** @param onUnused called when the last subscription has ended */
  constructor(onUnused: () => void, observer: LogObserver, budget: TurnBudget) {
    this.budget = budget;
    this.#onUnused = onUnused;
    this.observer = observer;
  }

  get subscriptions(): number {
    return this.#readers.size;
  }

  /** Number of kept messages that the slowest subscription has not read. */
  get unread(): number {
    return this.end - Math.max(this.#slowestPlace, this.start);
  }

  get #slowestPlace(): number {
    let slowest = this.end;
    for (const { place } of this.#readers) slowest = Math.min(slowest, place);
    return slowest;
  }

  /** An estimate of their size, from the mean size of all kept messages. */
  get unreadBytes(): number {
    return Math.round((this.#bytes * this.unread) / Math.max(1, this.end - this.start));
  }

  get end(): number {
    return this.#offset + this.#messages.length;
  }

  get latest(): ReadonlyMap<string, SenderPosition> {
    return this.#latest;
  }

  /** Whether a subscription waits for the time budget. */
  get isDeferred(): boolean {
    return [...this.#readers].some((reader) => reader.isDeferred);
  }

  /** A reader that keeps the event loop busy slows the senders down. A reader that awaits other work does not. */
  onDeferred(reader: LogReader): void {
    if (!this.#hasBackpressure && reader.lags(BACKPRESSURE_SHARE)) void this.#applyBackpressure();
  }

  async #applyBackpressure(): Promise<void> {
    this.#hasBackpressure = true;
    // The protocol machine takes no command while it delivers.
    await undefined;
    this.observer.onBackpressure(true);
    await this.budget.waitWhile(() => [...this.#readers].some((reader) => reader.lags(BACKPRESSURE_SHARE)));
    this.#hasBackpressure = false;
    this.observer.onBackpressure(false);
  }

  onNotice(notice: ChannelNotice): void {
    if (notice.type === "channel-ready") this.#starts = notice.starts.size > 0 ? new Map(notice.starts) : undefined;
    for (const reader of this.#readers)
      if (notice.type === "channel-missed") reader.onLoss(notice);
      else if (notice.type === "channel-presumed") reader.onPresumedLoss(notice.from);
      else if (notice.type === "channel-ready") reader.beginAfter(notice.starts);
      else void reader.fetchBacklog();
  }

  push(message: LogEntry): void {
    if (message.type === "channel-forgotten") {
      this.#latest.delete(message.from);
      this.#starts?.delete(message.from);
    } else moveTo(this.#latest, message.from, this.#latest.get(message.from), message);
    // A burst that no subscription reads must not push out the messages of other senders.
    let isRead = this.#readers.size === 0;
    for (const { ignored } of this.#readers) isRead ||= ignored !== message.from;
    if (!isRead) return;
    this.#messages.push(message);
    this.#bytes += bytesOf(message);
    while (this.end - this.start > MAX_MESSAGES || (this.#bytes > MAX_BYTES && this.start < this.end - 1)) {
      for (const reader of this.#readers) if (reader.place <= this.start) reader.lose(this.at(this.start)!);
      this.#drop();
    }
    for (const reader of this.#readers) {
      reader.unreadBytes += bytesOf(message);
      if (reader.isDeferred) this.onDeferred(reader);
      reader.wake();
    }
  }

  /** Drops the messages that all subscriptions have read, unless a further subscription may resume before them. */
  dropRead(): void {
    if (this.usesPositions || this.start === this.end) return;
    const upTo = this.#slowestPlace;
    if (upTo < this.end) while (this.start < upTo) this.#drop();
    else {
      this.#messages = [];
      this.#offset = this.start = upTo;
      this.#bytes = 0;
    }
  }

  /** Drops the messages that all subscriptions had read at the last call. They were kept for a further subscription with a position. */
  sweep(): void {
    while (this.start < this.#readUpTo) this.#drop();
    this.#readUpTo = this.#slowestPlace;
  }

  #drop(): void {
    this.#bytes -= bytesOf(this.at(this.start)!);
    this.#messages[this.start++ - this.#offset] = undefined;
    if (2 * (this.start - this.#offset) < this.#messages.length) return;
    this.#messages = this.#messages.slice(this.start - this.#offset);
    this.#offset = this.start;
  }

  at(place: number): LogEntry | undefined {
    return this.#messages[place - this.#offset];
  }

  open(ready: Promise<void>, from: ReaderStart, signal: AbortSignal | undefined): LogReader {
    const reader = new LogReader(this, ready, from, signal, () => {
      this.#readers.delete(reader);
      this.dropRead();
      if (this.#readers.size === 0) this.#onUnused();
    });
    if (from.saved) reader.unreadBytes = this.#bytes;
    reader.beginAfter(this.#latest);
    if (this.#starts) reader.beginAfter(this.#starts);
    this.usesPositions ||= from.saved !== undefined;
    this.#readers.add(reader);
    this.#readUpTo = Math.min(this.#readUpTo, reader.place);
    return reader;
  }

  /** Ends all subscriptions, and reports the messages that wait for the budget as lost. After an error, their loops reject with it. */
  close(error?: Error): void {
    for (const reader of [...this.#readers]) {
      if (reader.isDeferred)
        for (let place = Math.max(reader.place, this.start); place < this.end; place++) reader.lose(this.at(place)!);
      reader.end(error);
    }
  }
}

export const bytesOf = (entry: LogEntry) => (entry.type === "channel-message" ? entry.value.length : 0);

class LogReader implements ChannelSubscription {
  readonly ignored: string | undefined;
  readonly ready: Promise<void>;
  /** Whether the time budget has refused a message, and has yet to resume this reader. */
  isDeferred = false;
  unreadBytes = 0;
  readonly #log: ChannelLog;
  readonly #options: ReaderStart;
  readonly #stopAbortListener: StopListening;
  readonly #onEnd: () => void;
  readonly #position: Map<string, readonly [generation: number, index: number, seq: number]>;
  readonly #places: Map<string, SenderPosition>;
  /** By sender: messages that were reported as lost, and that the next `missed` includes. */
  #reported: Map<string, number> | undefined;
  /** By sender with a presumed loss: the place in the log from which its next message reports that loss. */
  #presumed: Map<string, number> | undefined;
  /** Messages that are read before the log, the next one last. */
  #backlog: ReceivedMessage[] = [];
  #collect: ((start: SavedPosition) => Promise<BacklogEntry[]>) | undefined;
  /** Requests for a backlog that are not served yet. The reader waits for them. */
  #dueFetches = 0;
  /** The senders of earlier backlogs. */
  #fetched: Set<string> | undefined;
  /** By sender: messages that are lost before the first one that it reads in the log. */
  #lostBefore: Map<string, number> | undefined;
  /** Whether it has resumed in a running log, whose ordinals count from another start. */
  #hasJoined = false;
  place: number;
  /** Its place when it last waited for a message. */
  #waitedAt: number;
  #hasEnded = false;
  #error: Error | undefined;
  readonly #waiting: { resolve(result: IteratorResult<ChannelMessage>): void; reject(error: Error): void }[] = [];

  constructor(
    log: ChannelLog,
    ready: Promise<void>,
    options: ReaderStart,
    signal: AbortSignal | undefined,
    onEnd: () => void,
  ) {
    const { begin, saved, ignored } = options;
    this.#log = log;
    this.#options = options;
    this.ready = ready;
    this.ignored = ignored;
    this.#position = new Map(Object.entries({ [BEGIN]: [begin, 0, 0], ...saved }));
    this.place = saved ? log.start : log.end;
    this.#waitedAt = this.place;
    const places = Object.entries(saved ?? {}).map(([from, [generation, index, seq]]) => {
      return [from, { generation, index, ordinal: undefined, seq }] as const;
    });
    this.#places = new Map<string, SenderPosition>(
      saved ? places : [...log.latest].map(([from, place]) => [from, { ...place }]),
    );
    this.#onEnd = onEnd;
    this.#stopAbortListener = onAbort(signal, this.close);
    if (signal?.aborted) queueMicrotask(this.close);
  }

  get position(): SavedPosition {
    this.#log.usesPositions = true;
    return Object.fromEntries(this.#position);
  }

  /** Enters the messages before a new subscription into its position, so that a resumed one does not receive them. */
  beginAfter(starts: ChannelPosition): void {
    if (this.#options.saved) return;
    for (const [from, { generation, index, seq }] of starts)
      if (!this.#position.has(from)) this.#position.set(from, [generation, index, seq]);
  }

  readonly close = (): void => this.end();

  end(error?: Error): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#backlog = [];
    this.#stopAbortListener();
    const first = this.#waiting.shift();
    if (error && first) first.reject(error);
    else {
      this.#error = error;
      first?.resolve({ done: true, value: undefined });
    }
    for (const { resolve } of this.#waiting.splice(0)) resolve({ done: true, value: undefined });
    this.#onEnd();
  }

  /** Reads a backlog before the log. @param isFirst whether the log began at this reader's position */
  prepend(collect: (start: SavedPosition) => Promise<BacklogEntry[]>, isFirst: boolean): void {
    this.#collect = collect;
    this.#hasJoined = !isFirst;
    void this.fetchBacklog();
  }

  /** A repetition adds only the senders of which the reader has had neither a message nor a loss. */
  async fetchBacklog(): Promise<void> {
    if (!this.#collect || this.#dueFetches++ > 0) return;
    while (this.#dueFetches > 0) {
      const served = this.#dueFetches;
      // A failure also closes the log.
      const entries = await this.#collect(this.position).catch(() => []);
      if (this.#hasEnded) return;
      const fetched = this.#fetched;
      const isNew = ({ from }: BacklogEntry) =>
        !fetched?.has(from) && !this.#reported?.has(from) && this.#places.get(from)?.ordinal === undefined;
      this.#addBacklog(fetched ? entries.filter(isNew) : entries);
      this.#fetched = new Set([...(fetched ?? []), ...entries.map(({ from }) => from)]);
      this.#dueFetches -= served;
    }
    this.wake();
  }

  #addBacklog(entries: BacklogEntry[]): void {
    const firstInLog = new Map<string, SenderPosition>();
    for (let place = this.#log.end - 1; entries.length > 0 && place >= this.#log.start; place--) {
      const entry = this.#log.at(place)!;
      if (entry.type === "channel-message") firstInLog.set(entry.from, entry);
    }
    for (const entry of entries.reverse()) {
      const first = firstInLog.get(entry.from);
      if (entry.from === this.ignored || (first && isKnown(first, entry))) continue;
      if (entry.type === "channel-message") this.#backlog.push(entry);
      else {
        this.#lostBefore = (this.#lostBefore ?? new Map()).set(entry.from, entry.missed);
        this.onLoss({ ...entry, missed: entry.missed - (this.#reported?.get(entry.from) ?? 0) });
      }
    }
  }

  /** Messages are lost that no later message reports yet. */
  onLoss({ from, generation, seq, missed }: MissedMessages): void {
    const last = this.#places.get(from);
    const isSame = last !== undefined && isSameProcess(last.generation, generation);
    const isSaved = last !== undefined && last.ordinal === undefined;
    // A saved position can be after the lost messages.
    if (from === this.ignored || (isSaved && isKnown({ generation, seq }, last))) return;
    // The backlog and the node's subscription can report the same loss.
    const unreported = isSaved && isSame ? seq - last.seq - (this.#reported?.get(from) ?? 0) : missed;
    this.#reportAhead(from, Math.min(missed, unreported), "not-kept");
  }

  onPresumedLoss(from: string): void {
    this.#presumed = (this.#presumed ?? new Map()).set(from, this.#log.end);
    this.#reportAhead(from, 1, "not-kept");
  }

  /** The least `missed` of the message that is being read: after a presumed loss, all that `onMissed` has reported of its sender or zone. */
  #takePresumed(from: string): number {
    const reported = this.#reported!;
    const names = [anySenderOf(from), from].filter((name) => this.place > (this.#presumed!.get(name) ?? this.place));
    if (names.length === 0) return 0;
    for (const name of names) {
      this.#presumed!.delete(name);
      if (name === from) continue;
      reported.set(from, (reported.get(from) ?? 0) + reported.get(name)!);
      reported.delete(name);
    }
    if (this.#presumed!.size === 0) this.#presumed = undefined;
    return reported.get(from) ?? 0;
  }

  /** A sender is long gone. The presumed loss of a sender in another zone stays, because that sender may only be quiet. */
  #forgetReported({ from, isFar }: { readonly from: string; readonly isFar: boolean }): void {
    if (!isFar) this.#presumed?.delete(from);
    if (!this.#presumed?.has(from)) this.#reported?.delete(from);
  }

  /** Reports lost messages before the reader comes to the gap. */
  #reportAhead(from: string, missed: number, cause: Cause): void {
    if (missed <= 0) return;
    this.#reported ??= new Map();
    this.#reported.set(from, (this.#reported.get(from) ?? 0) + missed);
    this.#report(from, missed, cause);
  }

  #report(from: string, missed: number, cause: Cause): void {
    if (missed <= 0) return;
    this.#log.observer.onMissed(from, missed, cause);
    const { onMissed } = this.#options;
    // The protocol machine takes no command while it delivers.
    if (onMissed) queueMicrotask(() => onMissed({ from, missed }));
  }

  /** Called when the log has a new message. */
  wake(): void {
    while (this.#waiting.length > 0 && this.#mayTake("admitsReader")) {
      const value = this.#take();
      if (!value) return;
      this.#waiting.shift()!.resolve({ done: false, value });
    }
  }

  /** Whether the reader waits for the budget with more than this share of a limit. */
  lags(share: number): boolean {
    return (
      this.isDeferred && (this.#log.end - this.place > share * MAX_MESSAGES || this.unreadBytes > share * MAX_BYTES)
    );
  }

  #mayTake(ask: "admits" | "admitsReader"): boolean {
    const log = this.#log;
    if (this.#dueFetches > 0) return false;
    const next = this.#backlog.at(-1) ?? log.at(Math.max(this.place, log.start));
    if (!next) return false;
    if (next.from === this.#options.exempt) return true;
    if (!this.isDeferred) {
      if (log.budget[ask](this.#resume)) return true;
      this.isDeferred = true;
      log.onDeferred(this);
    }
    return this.lags(EXEMPT_SHARE);
  }

  readonly #resume = (): void => {
    this.isDeferred = false;
    this.wake();
  };

  /** Called when the log drops an unread entry. The loss is reported at once, because a stuck reader never comes to the gap. */
  lose(entry: LogEntry): void {
    const { from } = entry;
    this.unreadBytes -= bytesOf(entry);
    if (entry.type === "channel-forgotten") this.#forgetReported(entry);
    else if (from !== this.ignored && !isKnown(entry, this.#places.get(from))) {
      this.#reportAhead(from, entry.missed - (entry.told ?? 0), "not-kept");
      this.#reportAhead(from, 1, "slow-reader");
      if (this.#hasJoined) this.#lostBefore = (this.#lostBefore ?? new Map()).set(from, this.#reported!.get(from)!);
    }
  }

  next(): Promise<IteratorResult<ChannelMessage>> {
    const value = this.#hasEnded || this.#waiting.length > 0 || !this.#mayTake("admits") ? undefined : this.#take();
    if (value) return Promise.resolve({ done: false, value });
    const error = this.#error;
    this.#error = undefined;
    if (error) return Promise.reject(error);
    if (this.#hasEnded) return Promise.resolve({ done: true, value: undefined });
    // Only a reader that has passed the oldest message can free any.
    if (this.#waitedAt <= this.#log.start) this.#log.dropRead();
    this.#waitedAt = this.place;
    return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }));
  }

  return(): Promise<IteratorResult<ChannelMessage>> {
    this.close();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.dispose](): void {
    this.close();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #take(): ChannelMessage | undefined {
    const early = this.#backlog.pop();
    if (early) {
      this.#report(early.from, early.missed, "not-kept");
      const delivered = this.#deliver(early, early.missed, this.#places.get(early.from));
      this.#places.get(early.from)!.ordinal = undefined;
      return delivered;
    }
    this.place = Math.max(this.place, this.#log.start);
    for (let message = this.#log.at(this.place); message; message = this.#log.at(this.place)) {
      this.place++;
      this.unreadBytes -= bytesOf(message);
      if (message.type === "channel-forgotten") {
        this.#places.delete(message.from);
        this.#position.delete(message.from);
        this.#forgetReported(message);
        this.#lostBefore?.delete(message.from);
        continue;
      }
      const { from, generation, seq, ordinal } = message;
      if (from === this.ignored) continue;
      const last = this.#places.get(from);
      const isSame = last !== undefined && isSameProcess(last.generation, generation);
      if (isKnown(message, last)) {
        // The saved position is at this message or after it: later messages are counted from there.
        if (isSame) last.ordinal = ordinal + last.seq - seq;
        continue;
      }
      // A sender that was removed from the member list begins to count again.
      const before = (last?.ordinal ?? 0) < ordinal ? (last?.ordinal ?? 0) : ordinal - message.missed - 1;
      // Also counts the messages that were dropped from the log before this reader came to them.
      let missed = ordinal - before - 1;
      let notKept = message.missed;
      if (last?.ordinal === undefined) {
        const lost = this.#lostBefore?.get(from) ?? 0;
        if (isSame) missed = notKept = seq - last.seq - 1;
        else if (this.#hasJoined) missed = notKept = Math.max(message.missed, last ? seq - 1 : 0, lost);
        else missed += lost;
      }
      if (this.#presumed) missed = Math.max(missed, this.#takePresumed(from));
      if (missed > 0) this.#reportGap(from, missed, notKept);
      return this.#deliver(message, missed, last);
    }
    return undefined;
  }

  #deliver(message: ReceivedMessage, missed: number, last: SenderPosition | undefined): ChannelMessage {
    const { from, generation, index, seq, value } = message;
    const restarted = last === undefined ? message.restarted : !isSameProcess(last.generation, generation);
    this.#position.set(from, [generation, index, seq]);
    moveTo(this.#places, from, last, message);
    this.#log.delivered++;
    this.#log.observer.totals.delivered++;
    const delivered = { from, seq, value: decodeValue(value), missed, restarted };
    if (deliveries.hasSubscribers)
      deliveries.traceSync(() => delivered, { ...this.#options.traced, from, seq, missed });
    return delivered;
  }

  /**
   * Reports the part of a gap that was not reported ahead.
   * @param notKept most messages of the gap that never reached this node. With `isolate`, the worker drops others while the main thread is blocked
   */
  #reportGap(from: string, missed: number, notKept: number): void {
    const rest = missed - (this.#reported?.get(from) ?? 0);
    if (rest < 0) this.#reported!.set(from, -rest);
    else this.#reported?.delete(from);
    this.#report(from, Math.min(rest, notKept), "not-kept");
    this.#report(from, rest - notKept, "slow-reader");
  }
}

/** Whether a subscription at the place `last` has passed the message. */
function isKnown({ generation, seq }: Numbered, last: Numbered | undefined): boolean {
  if (last === undefined) return false;
  return isSameProcess(last.generation, generation) ? seq <= last.seq : generation < last.generation;
}
