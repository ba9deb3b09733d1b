/**
 * Limits the writes that precede messages, so that they fill no link. Near peers have the node's whole budget. Distant and slow peers share
 * a part of the measured speed of the node's link, and each of them gets at most that part of its own path. Times are monotonic ms.
 */
import { Fifo, minStallMs } from "@hearsay/core";
import type { LinkTable } from "../links/link-table.ts";
import type { PeerLink } from "../links/peer-link.ts";
import { findingMs, instantMs, type Speed, slowMs } from "../links/speed.ts";

/** Gossip carries the same writes, often twice. With a larger share, the median request on a thin link takes twice as long. */
const share = 1 / 8;
/** The bounds of a budget: bytes per ms. The lower one takes a quarter of 128 kbit/s. */
const minRate = 4;
const maxRate = 8000;
/** A budget saves up for this time. A burst then occupies its link for less than a quarter of a second. */
const savedMs = 1750;
/** The least that a budget saves up: a second at 128 kbit/s. */
const leastBytes = 16 * 1024;
/** The same for all distant peers together, until their link has shown its limit. */
const firstSharedBytes = 16 * leastBytes;
/** A peer is asked for an acknowledgement after this many bytes, and a near one after half of `leastBytes`. */
export const measuredBytes = 2048;
/**
 * A late acknowledgement of a near peer may only show a busy process. It shows a full link if the bytes have trickled in, or if this many
 * have followed them. At the speed at which frames stop trickling, these bytes take `slowMs`.
 */
const floodBytes = 512 * 1024;

/** A token bucket, whose rate follows the speed of a link. */
class Bucket {
  /** The bytes of the latest burst so far, and those that no request for an acknowledgement covers. */
  burstBytes = 0;
  uncoveredBytes = 0;
  totalBytes = 0;
  readonly #speed: Speed | undefined;
  readonly #firstBytes: number;
  #spentBytes = 0;
  #filledAt = 0;
  #burstAt = 0;

  /**
   * @param speed undefined: the highest rate
   * @param firstBytes the least size until the link has shown its limit
   */
  constructor(speed?: Speed, firstBytes = leastBytes) {
    this.#speed = speed;
    this.#firstBytes = firstBytes;
  }

  room(now: number): number {
    const rate = this.#speed ? Math.min(Math.max(minRate, share * this.#speed.bytesPerMs), maxRate) : maxRate;
    const size = Math.max(this.#speed?.isLimit(now) ? leastBytes : this.#firstBytes, rate * savedMs);
    this.#spentBytes = Math.min(Math.max(0, this.#spentBytes - (now - this.#filledAt) * rate), size);
    this.#filledAt = now;
    return size - this.#spentBytes;
  }

  spend(bytes: number, now: number): void {
    if (now > this.#burstAt + instantMs) {
      this.#burstAt = now;
      this.burstBytes = 0;
    }
    this.burstBytes += bytes;
    this.uncoveredBytes += bytes;
    this.totalBytes += bytes;
    this.#spentBytes += bytes;
  }

  empty(now: number): void {
    const room = this.room(now);
    this.#spentBytes += room;
  }

  /** Returns the function that takes the delay of an acknowledgement of the bytes so far. */
  measure(): (delayMs: number, now: number) => void {
    const { burstBytes, uncoveredBytes } = this;
    this.uncoveredBytes = 0;
    return (delayMs, now) => {
      this.#speed!.add(burstBytes, delayMs, now);
      // Small bursts cannot show how fast a link is, so they cost nothing until they meet a queue.
      if (delayMs <= minStallMs && !this.#speed!.isLimit(now)) this.#spentBytes -= uncoveredBytes;
    };
  }
}

export class NodeBudget {
  readonly links: LinkTable;
  readonly all = new Bucket();
  /** Of the distant and slow peers. */
  readonly shared: Bucket;

  constructor(links: LinkTable) {
    this.links = links;
    this.shared = new Bucket(links.ownSpeed, firstSharedBytes);
  }
}

interface Request {
  readonly at: number;
  readonly isConnected: boolean;
  /** Of the whole node. */
  readonly totalBytes: number;
  readonly measures: readonly ((delayMs: number, now: number) => void)[];
}

export class PeerBudget {
  readonly link: PeerLink;
  readonly #node: NodeBudget;
  readonly #own: Bucket;
  /** The open requests for an acknowledgement. The connection keeps their order. */
  #requests = new Fifo<Request>();
  #lastAck = { at: Number.NEGATIVE_INFINITY, delayMs: 0 };
  /** Until then a near peer counts as slow. */
  #slowUntil = 0;

  constructor(node: NodeBudget, link: PeerLink) {
    this.link = link;
    this.#node = node;
    this.#own = new Bucket(link.speed);
  }

  /** The bytes that may precede a message now. */
  room(now: number): number {
    const { all, shared } = this.#node;
    if (!this.#isLimited(now)) return all.room(now);
    return Math.min(all.room(now), shared.room(now), this.#own.room(now));
  }

  /** Whether a burst would tell more about the link. Values above the budget would otherwise never be admitted. */
  needsSample(now: number): boolean {
    return (
      this.#isLimited(now) &&
      this.#requests.length === 0 &&
      (this.link.speed.bytesPerMs === 0 || now > this.#lastAck.at + savedMs)
    );
  }

  /**
   * Charges a burst. Returns whether the peer has to be asked for an acknowledgement.
   * @param isConnected false if the burst waits for a handshake, which then may explain its delay
   */
  spend(bytes: number, isConnected: boolean, now: number): boolean {
    const isLimited = this.#isLimited(now);
    const buckets = isLimited ? [this.#own, this.#node.shared] : [this.#own];
    for (const bucket of [this.#node.all, ...buckets]) bucket.spend(bytes, now);
    const dueBytes = isLimited ? measuredBytes : leastBytes / 2;
    if (buckets.every(({ uncoveredBytes }) => uncoveredBytes < dueBytes)) return false;
    const measures = buckets.map((bucket) => bucket.measure());
    this.#requests.push({ at: now, isConnected, totalBytes: this.#node.all.totalBytes, measures });
    return true;
  }

  /** @param hasTrickled whether the peer has seen the bytes arrive slowly */
  onAck(hasTrickled: boolean, now: number): void {
    const request = this.#requests.shift();
    if (request === undefined) return;
    const tookMs = now - request.at;
    // Without an earlier round trip, the whole time counts as delay.
    const delayMs = this.link.delayMs(tookMs, 1, now);
    this.link.onAnswer(tookMs);
    // A pause or a loss holds back several acknowledgements, which then arrive together.
    if (delayMs > minStallMs && now < this.#lastAck.at + instantMs) return;
    const isSlow = delayMs > slowMs;
    const isFlooded = this.#lastAck.delayMs > slowMs && this.#node.all.totalBytes > request.totalBytes + floodBytes;
    this.#lastAck = { at: now, delayMs };
    if (isSlow && (hasTrickled || isFlooded)) this.#slowUntil = now + findingMs;
    // The budget keeps the delays short, although the link is as thin as before.
    else if (hasTrickled && now < this.#slowUntil) this.#slowUntil = now + findingMs;
    // A moderate delay can come from a route that has become longer.
    const showsLimit = this.#isLimited(now) && (request.isConnected ? hasTrickled || isSlow : hasTrickled && isSlow);
    if (delayMs <= minStallMs || showsLimit) for (const measure of request.measures) measure(delayMs, now);
    // The least rate is too much for such a path.
    if (hasTrickled && isSlow && share * this.link.speed.bytesPerMs < minRate) this.#own.empty(now);
  }

  /** The connection has ended, so no acknowledgement will come. */
  onLoss(): void {
    this.#requests = new Fifo();
  }

  #isLimited(now: number): boolean {
    const isNear = this.link.isNear || !(this.link.isProbed || this.#node.links.isRemote);
    return !isNear || now < this.#slowUntil;
  }
}
