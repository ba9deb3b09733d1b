/** The logs that leaving members have handed over. They belong to no subscription, and keep the dates of their records. */
import { type Retention, SenderLog } from "../common/sender-log.ts";
import { recordBytes } from "../common/senders.ts";
import type { Keep } from "../peers/call-messages.ts";

/** The archive's share of `maxTotalBytes`. */
export const archiveShare = 1 / 4;
/** A log takes memory even if it is empty: bytes. */
export const logBytes = 512;
/** Most logs of one channel. */
const maxLogs = 1024;

export class ArchivedLog extends SenderLog {
  /** Whether this node passes the log on to subscribers, and hands it over. Otherwise it is a subscriber's copy. */
  isInherited = false;

  get weight(): number {
    return logBytes + this.sender.length + this.bytes + this.size * recordBytes;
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
  add({ channel, isHeir, start, end, piece }: Keep, datedAt: number, now: number): ArchivedLog | undefined {
    const { sender, generation, index, records } = piece;
    const logs = this.logs.get(channel) ?? [];
    const continues = (log: SenderLog) => log.start.index <= start.index && start.index <= log.last;
    const known = logs.find((log) => log.sender === sender && log.generation === generation && continues(log));
    if (!known && logs.length >= maxLogs) return undefined;
    const log = known ?? new ArchivedLog(sender, generation, now, start);
    if (known) this.bytes -= log.weight;
    else this.logs.set(channel, [...logs, log].sort(byPlace));
    for (const [i, record] of records.entries()) log.add(index + 1 + i, record, datedAt);
    if (end.index > log.known.index) log.known = end;
    // A log drops only messages that were read.
    log.rewind({ index: log.last, seq: log.record(log.last)?.seq ?? log.readSeq });
    log.isInherited ||= isHeir;
    this.bytes += log.weight;
    if (this.bytes > this.#limit) this.shrink(this.#limit * (7 / 8), now);
    this.nextDeadline = Math.min(this.nextDeadline, now + this.#retention.maxAgeMs / 4);
    return log;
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
