/** The logs that leaving members have handed over. They belong to no subscription, and keep the dates of their records. */
import { type Mark, type Retention, SenderLog } from "../model/sender-log.ts";
import { recordBytes } from "../model/senders.ts";
import type { Keep } from "../peers/call-messages.ts";
import type { Position } from "../peers/messages.ts";

/** The archive's share of `maxTotalBytes`. */
export const archiveShare = 1 / 4;
/** A log takes memory even if it is empty: bytes. */
export const logBytes = 512;
const markBytes = 64;
/** Most logs of one channel. */
const maxLogs = 1024;

export class ArchivedLog extends SenderLog {
  /** Whether this node passes the log on to subscribers, and hands it over. Otherwise it is a subscriber's copy. */
  isInherited = false;
  /** Until all records have arrived: the leaving member that sends them, and their marks. */
  awaited: { readonly from: string; readonly marks: readonly Mark[] } | undefined;

  get weight(): number {
    const marks = (this.marks?.length ?? 0) + (this.awaited?.marks.length ?? 0);
    return logBytes + this.sender.length + this.bytes + this.size * recordBytes + marks * markBytes;
  }

  /** The marks cover all messages from the first mark on. */
  override isWitness(time: number, position: Position): boolean {
    const first = this.marks?.[0];
    return (first !== undefined && (first.index === 0 || first.until < time)) || super.isWitness(time, position);
  }

  dateOmitted(marks: Mark[]): void {
    if (!this.marks && marks.length > 0) this.noteDropped(marks.at(-1)!.until, marks);
  }

  /** When the last record was published, or else when the log arrived: ms. */
  get datedAt(): number {
    const at = Math.max(this.latestAt, this.droppedAt);
    return Number.isFinite(at) ? at : this.createdAt;
  }
}

export class Archive {
  bytes = 0;
  nextDeadline = Number.POSITIVE_INFINITY;
  /** By channel, in the order of `byPlace`. */
  readonly logs = new Map<string, ArchivedLog[]>();
  readonly #retention: Retention;
  readonly #limit: number;

  constructor(retention: Retention, limit: number) {
    this.#retention = retention;
    this.#limit = limit;
  }

  /** Returns the log of the piece; undefined if there is no space. @param datedAt when the records had their ages */
  add(from: string, keep: Keep, datedAt: number, now: number): ArchivedLog | undefined {
    const { channel, isHeir, start, end, piece } = keep;
    const { sender, generation, index, records } = piece;
    const logs = this.logs.get(channel) ?? [];
    const continues = (log: SenderLog) => log.start.place.index <= start.index && start.index <= log.last;
    const ofProcess = logs.filter((log) => log.sender === sender && log.generation === generation);
    const known = ofProcess.find((log) => log.start.place.index === start.index) ?? ofProcess.find(continues);
    if (!known && logs.length >= maxLogs) return undefined;
    const log = known ?? new ArchivedLog(sender, generation, now, start);
    if (known) this.bytes -= log.weight;
    else this.logs.set(channel, [...logs, log].sort(byPlace));
    for (const [i, record] of records.entries()) log.add(index + 1 + i, record, datedAt);
    log.noteKnown(end.index, end.seq);
    // A log drops only messages that were read.
    log.rewind({ index: log.last, seq: log.head(log.last)?.seq ?? log.readSeq });
    log.isInherited ||= isHeir;
    const marks = keep.marks?.map(({ ageMs, ...place }) => ({ ...place, at: datedAt - ageMs, until: datedAt - ageMs }));
    log.dateOmitted(marks?.filter((mark) => mark.index < log.start.place.index) ?? []);
    if (log.isComplete) log.awaited = undefined;
    else if (isHeir) log.awaited = { from, marks: marks ?? log.awaited?.marks ?? [] };
    this.bytes += log.weight;
    if (this.bytes > this.#limit) this.shrink(this.#limit * (7 / 8), now);
    this.nextDeadline = Math.min(this.nextDeadline, now + this.#retention.maxAgeMs / 4);
    return log;
  }

  /** The awaited records of a log will not arrive. Returns an empty log that follows them, so that they count as missed. */
  giveUp(channel: string, log: ArchivedLog, now: number): ArchivedLog | undefined {
    const { sender, generation, known: end } = log;
    const held = log.positionAt(Number.POSITIVE_INFINITY);
    const { from, marks: all } = log.awaited!;
    const marks = all
      .filter((_, i) => (all[i + 1] ?? end).index > held.last)
      .map(({ index, seq, until }) => ({
        index: Math.max(index, held.last),
        seq: Math.max(seq, held.seq),
        ageMs: now - until,
      }));
    const piece = { sender, generation, missed: 0, records: [], ...end };
    if (this.logs.get(channel)?.includes(log)) this.bytes -= all.length * markBytes;
    log.awaited = undefined;
    return this.add(from, { type: "keep", channel, isHeir: true, start: end, end, piece, marks }, now, now);
  }

  /** Drops the oldest logs. Their positions go last, because they show a subscriber its loss. */
  shrink(target: number, now: number): void {
    const oldestFirst = [...this.logs.values()].flat().sort((a, b) => a.datedAt - b.datedAt);
    const nothing = { ...this.#retention, maxMessages: 0 };
    for (const log of oldestFirst) if (this.bytes > target) this.#evict(log, nothing, now);
    this.#remove(() => this.bytes > target);
  }

  handleTimeout(now: number): void {
    const { maxAgeMs } = this.#retention;
    for (const logs of this.logs.values()) for (const log of logs) this.#evict(log, this.#retention, now);
    this.#remove((log) => now - log.datedAt > 2 * maxAgeMs);
    this.nextDeadline = this.logs.size > 0 ? now + maxAgeMs / 4 : Number.POSITIVE_INFINITY;
  }

  #evict(log: ArchivedLog, retention: Retention, now: number): void {
    this.bytes -= log.weight;
    log.evict(now, retention);
    this.bytes += log.weight;
  }

  #remove(isDue: (log: ArchivedLog) => boolean): void {
    for (const [channel, logs] of this.logs) {
      for (const log of [...logs]) if (isDue(log)) this.bytes -= logs.splice(logs.indexOf(log), 1)[0]!.weight;
      if (logs.length === 0) this.logs.delete(channel);
    }
  }
}

const byPlace = (a: SenderLog, b: SenderLog) => a.generation - b.generation || a.first - b.first;
