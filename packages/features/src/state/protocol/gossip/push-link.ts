/**
 * The writes that this node pushes to one peer. They leave in numbered batches, which the peer confirms. A batch takes the members'
 * connection if that is open, and otherwise a packet. Packets have no congestion control, and the connection also carries requests. So a
 * window bounds the unconfirmed bytes. A window that is in use grows with each prompt confirmation, as in TCP's slow start (RFC 5681,
 * section 3.1).
 *
 * A link is late from an overdue confirmation until a timely one. It then has one packet on its way at most, and measures its round trip
 * and its window anew, because the peer may have become slower for good.
 */
import type { Endpoint } from "@hearsay/core";
import type { LinkTable } from "@hearsay/mesh/links/link-table";
import { batchOverhead, emptyBatch, MessageBuilder } from "../codec/encode.ts";
import type { Batch } from "../codec/messages.ts";
import type { StateConfig } from "../config/config.ts";
import type { Peer } from "../model/peers.ts";
import type { Carrier } from "../model/types.ts";
import { idOf, maxWaiting, merged, type Update, type Updates } from "../model/updates.ts";

/** The largest window. It takes 65 ms at 2 Mbit/s, which a request behind it must wait. Writes beyond it are offered, and do not wait. */
export const maxWindowBytes = 16 * 1024;
/** The first window, and the number of packets that leave together. A larger burst opens the connection. */
export const maxPackets = 2;
/**
 * The pause after a batch, during which writes gather. This time and the next two are shares of the gossip interval. A longer pause saves
 * headers, but adds to the delay at each hop.
 */
const pauseShare = 1 / 8;
/** The pause before a batch that has only rapid rewrites. So such a key leaves ten times a second by default. */
const rewritePauseShare = 1 / 2;
/** The longest wait of a confirmation for a batch to travel with. The other half of the interval is the margin before the batch is overdue. */
const confirmShare = 1 / 2;
/**
 * The least round trip that a link assumes until it has measured one: ms. Each overdue batch doubles it, as in TCP (RFC 6298, section 5). By
 * default, a batch is then overdue after 0.4 s at first, and after 2.3 s at most. Lower values repair a loss sooner, but take a distant
 * peer for a late one.
 */
const firstRoundTripMs = 70;
const maxRoundTripMs = 700;
/** A confirmation is overdue after an interval and this many round trips, which leaves room for jitter. */
const roundTrips = 3;
/** Maximum number of confirmations in one batch. More would take a packet's room from its writes. */
const maxOwed = 16;

export interface PushLinkParts {
  readonly config: StateConfig;
  readonly links: LinkTable;
  readonly updates: Updates;
  readonly carrier: Carrier;
  send(to: Endpoint, bytes: Uint8Array): void;
}

interface SentBatch {
  readonly updates: readonly Update[];
  readonly bytes: number;
  readonly sentAt: number;
  /** Whether the peer confirms at once, so that the confirmation measures the link. */
  readonly isUrgent: boolean;
}

/** All times are monotonic ms. */
export class PushLink {
  readonly peer: Peer;
  isLate = false;
  readonly #parts: PushLinkParts;
  /** By `idOf`, so that rewrites merge. */
  readonly #waiting = new Map<string, Update>();
  /** By number, oldest first. */
  readonly #unconfirmed = new Map<number, SentBatch>();
  /** The numbers of the peer's batches that this node has to confirm. */
  readonly #owed: number[] = [];
  #lastNumber: number;
  /** The quickest round trip since the link was last late. */
  #quickestMs: number | undefined;
  /** The latest round trip. On a thin link it includes the transfer and the queue, so that a slow batch is not sent twice. */
  #latestMs: number;
  #windowBytes: number;
  #sendAt = Number.POSITIVE_INFINITY;
  #sentAt = Number.NEGATIVE_INFINITY;
  #heardAt = Number.NEGATIVE_INFINITY;
  #pausesFrom = Number.NEGATIVE_INFINITY;

  /** @param lastNumber random, so that a confirmation for an earlier process or link matches no batch */
  constructor(peer: Peer, parts: PushLinkParts, lastNumber: number) {
    this.peer = peer;
    this.#parts = parts;
    this.#lastNumber = lastNumber;
    this.#latestMs = Math.max(firstRoundTripMs, parts.links.to(peer.endpoint).roundTripMs);
    this.#windowBytes = this.#firstWindowBytes;
  }

  get deadline(): number {
    return Math.min(this.#sendAt, this.#overdueAt);
  }

  get isIdle(): boolean {
    return this.deadline === Number.POSITIVE_INFINITY;
  }

  /** Whether the link is late although its peer's batches arrive. A peer that has crashed or paused sends none. */
  isCongested(now: number): boolean {
    return this.isLate && now < this.#heardAt + this.#timeoutMs(0);
  }

  /** Beyond `maxWaiting` writes, the new one is left to anti-entropy. */
  add(update: Update, earliest: number, isRewrite = false): void {
    const id = idOf(update);
    if (this.#waiting.size < maxWaiting) this.#waiting.set(id, merged(this.#waiting.get(id), update));
    const pauseMs = (isRewrite ? rewritePauseShare : pauseShare) * this.#parts.config.gossipIntervalMs;
    this.#sendAt = Math.min(this.#sendAt, Math.max(earliest, this.#pausesFrom + pauseMs));
  }

  onBatch({ number, isUrgent, confirmed, writes }: Batch, now: number): void {
    this.#heardAt = now;
    // The peer's writes need not go back.
    for (const write of writes) if (this.#parts.updates.isCurrent(write)) this.#waiting.delete(idOf(write));
    for (const one of confirmed) this.#onConfirmed(one, now);
    if (number === 0) return;
    this.#owed.push(number);
    // The peer may have turned to packets because the connection has stalled.
    if (isUrgent || this.#owed.length === maxOwed)
      this.#parts.send(this.peer.endpoint, emptyBatch(this.#owed.splice(0)));
    else this.#sendAt = Math.min(this.#sendAt, now + confirmShare * this.#parts.config.gossipIntervalMs);
  }

  /** Once a confirmation is overdue, gives up all writes that the peer may lack. */
  takeOverdue(now: number): Update[] {
    if (now < this.#overdueAt) return [];
    this.#latestMs = this.isLate
      ? Math.min(2 * this.#latestMs, maxRoundTripMs)
      : Math.max(this.#latestMs, firstRoundTripMs);
    this.#windowBytes = this.#firstWindowBytes;
    this.isLate = true;
    this.#quickestMs = undefined;
    return this.takeAll();
  }

  takeAll(): Update[] {
    const sent = [...this.#unconfirmed.values()].flatMap(({ updates }) => updates);
    const all = [...sent, ...this.#waiting.values()];
    this.#unconfirmed.clear();
    this.#waiting.clear();
    return all;
  }

  /** Sends the writes and confirmations that are due. Returns the writes that this link cannot take. */
  send(now: number): Update[] {
    if (now < this.#sendAt) return [];
    this.#sendAt = Number.POSITIVE_INFINITY;
    const { admitted, deferred, surplus } = this.#admit();
    let rest = admitted;
    for (let count = 0; count < maxPackets && rest.length > 0; count++) {
      const unsent = this.#sendBatch(rest, now);
      if (unsent === undefined) surplus.push(...rest);
      rest = unsent ?? [];
      // No write waits for the handshake. The connection serves later batches.
      if (unsent?.length !== 0 && !this.isLate) this.#parts.carrier.connect(this.peer.name);
    }
    if (this.isLate && surplus.length > 0 && this.#unconfirmed.size === 0) this.#test(now);
    for (const update of rest) this.add(update, now);
    for (const update of deferred) this.add(update, now + pauseShare * this.#parts.config.gossipIntervalMs);
    if (this.#owed.length > 0) this.#post(emptyBatch(this.#owed.splice(0)));
    return surplus;
  }

  #onConfirmed(number: number, now: number): void {
    const batch = this.#unconfirmed.get(number);
    if (batch === undefined) return;
    this.#unconfirmed.delete(number);
    this.isLate = false;
    const tookMs = now - batch.sentAt;
    // The peer may have delayed the confirmation of a batch that is not urgent.
    this.#latestMs = Math.min(tookMs, batch.isUrgent ? maxRoundTripMs : this.#latestMs);
    this.#quickestMs = Math.min(this.#quickestMs ?? tookMs, tookMs);
    // Twice the window takes up to twice the time, which must not be overdue.
    if (batch.isUrgent && 2 * tookMs < this.#timeoutMs(this.#quickestMs) && !this.#parts.links.isOwnSlow)
      this.#windowBytes = Math.min(this.#windowBytes + batch.bytes, maxWindowBytes);
  }

  /** Divides the waiting writes into those that begin within the window, those that wait for a confirmation, and the surplus. */
  #admit(): { admitted: Update[]; deferred: Update[]; surplus: Update[] } {
    const admitted: Update[] = [];
    const deferred: Update[] = [];
    const surplus: Update[] = [];
    const limit = this.#backlogLimit;
    let backlogBytes = this.#unconfirmedBytes;
    for (const update of this.#waiting.values()) {
      const bytes = this.#parts.updates.sizeOf(update);
      if (backlogBytes + bytes > limit) surplus.push(update);
      else {
        (backlogBytes < this.#windowBytes ? admitted : deferred).push(update);
        backlogBytes += bytes;
      }
    }
    this.#waiting.clear();
    return { admitted, deferred, surplus };
  }

  /** Returns the writes that did not fit. Undefined: none has fitted. */
  #sendBatch(writes: readonly Update[], now: number): Update[] | undefined {
    const { config, updates } = this.#parts;
    const builder = this.#usesConnection
      ? new MessageBuilder(2 * maxWindowBytes)
      : new MessageBuilder(config.maxPacketBytes - batchOverhead(this.#owed.length), config.maxPacketWrites);
    const rest = updates.packAll(builder, writes, this.peer.endpoint, now);
    if (builder.isEmpty) return rest.length > 0 ? undefined : rest;
    // A batch after a quiet interval causes no pause, so that a second rare write does not wait.
    this.#pausesFrom = now - this.#sentAt < config.gossipIntervalMs ? now : Number.NEGATIVE_INFINITY;
    this.#sentAt = now;
    const number = ++this.#lastNumber;
    const unsent = new Set(rest);
    const isUrgent = this.#quickestMs === undefined || this.#unconfirmedBytes + builder.bytes > this.#windowBytes / 4;
    this.#unconfirmed.set(number, {
      updates: writes.filter((one) => !unsent.has(one)),
      bytes: builder.bytes,
      sentAt: now,
      isUrgent,
    });
    this.#post(builder.finishBatch({ number, isUrgent, confirmed: this.#owed.splice(0) }));
    return rest;
  }

  /** Sends an empty batch. A late link would otherwise stay late while no write fits a packet. */
  #test(now: number): void {
    const number = ++this.#lastNumber;
    this.#unconfirmed.set(number, { updates: [], bytes: 0, sentAt: now, isUrgent: true });
    const builder = new MessageBuilder(this.#parts.config.maxPacketBytes);
    this.#post(builder.finishBatch({ number, isUrgent: true, confirmed: this.#owed.splice(0) }));
  }

  #post(bytes: Uint8Array): void {
    if (this.#usesConnection) this.#parts.carrier.send(this.peer.name, bytes);
    else this.#parts.send(this.peer.endpoint, bytes);
  }

  get #usesConnection(): boolean {
    return !this.isLate && this.#parts.carrier.isConnected(this.peer.name);
  }

  get #firstWindowBytes(): number {
    return maxPackets * this.#parts.config.maxPacketBytes;
  }

  /** The limit of the unconfirmed and the waiting bytes together. */
  get #backlogLimit(): number {
    if (!this.isLate) return maxWindowBytes;
    return this.#unconfirmed.size > 0 ? 0 : this.#parts.config.maxPacketBytes;
  }

  get #unconfirmedBytes(): number {
    let sum = 0;
    for (const { bytes } of this.#unconfirmed.values()) sum += bytes;
    return sum;
  }

  get #overdueAt(): number {
    const [oldest] = this.#unconfirmed.values();
    if (oldest === undefined) return Number.POSITIVE_INFINITY;
    return oldest.sentAt + this.#timeoutMs(this.#latestMs);
  }

  /** A batch that waits in the queue of this node's link is not lost, and its repair would lengthen that queue. */
  #timeoutMs(roundTripMs: number): number {
    const { config, links } = this.#parts;
    return config.gossipIntervalMs + roundTrips * (roundTripMs + links.queueMs);
  }
}
