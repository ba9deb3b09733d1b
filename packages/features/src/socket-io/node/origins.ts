/**
 * How far this server has got in the calls of each other server. When a server is gone, the others compare their positions, and pass
 * on the calls that it sent to only some of them. They also pass on the calls of a living server to a peer that it cannot reach.
 */

import { Fifo } from "@hearsay/core";
import { type QueuedDelivery, ReceiverQueue } from "@hearsay/node/time/receiver-queue";
import { CallLog, KEEP_MS } from "./call-log.ts";
import { type Control, type Hello, MiB } from "./messages.ts";
import type { Peer } from "./peer.ts";
import type { Peers } from "./peers.ts";

/** Most bytes of the calls that are kept for one origin, and for all. */
const ORIGIN_BYTES = 4 * MiB;
const ALL_BYTES = 64 * MiB;
/** Most origins. Beyond that, the oldest of those that are gone are forgotten. */
const MAX_ORIGINS = 1024;
/** Time for the other servers to pass on calls, before these count as lost: ms. */
const RELAY_MS = 2000;
/** Allowance for the transit times in a comparison of times of different servers: ms. */
const TRANSIT_MS = 500;
/** Longest wait for the reply to a contact: ms. */
const CONTACT_MS = 10_000;
const NEVER = Number.NEGATIVE_INFINITY;

/** A time in which this process did not run. */
export interface Pause {
  readonly start: number;
  readonly end: number;
}

/** One run of a Socket.IO server on another member. */
export class Origin {
  readonly id: string;
  readonly name: string;
  /** Undefined if the origin routes by rooms: no other server then has all of its calls. */
  readonly kept: CallLog | undefined;
  /** The received calls that wait for the time budget. They outlast the link. All runs on a member share it, and so stay in order. */
  readonly backlog: ReceiverQueue;
  /** For each item of this run in the backlog: `seq` as it was before. */
  readonly #seqsBefore = new Fifo<number>();
  /** This server has received all calls up to this one that it needs. */
  seq = 0;
  /** When that call was made. */
  at = 0;
  /** The latest call that another server has reported, and its time. */
  knownSeq = 0;
  knownAt = 0;
  /** When the last link to the origin was lost, and when its member failed, left or restarted. */
  lostAt = 0;
  goneAt: number | undefined;
  /** The first `goneAt` since that link. A later restart or removal of a failed member is no new loss. */
  firstGoneAt = 0;
  /** Whether the origin's end is proven: its host refuses connections, or its member has left or runs without it. */
  hasEnded = false;
  /** The origin has confirmed that this server has its calls up to this time. */
  contactAt = 0;
  /** Whether the member is no longer listed, or runs without the origin. */
  isFinal = false;
  /** Whether the origin has closed in an orderly way, or its member has left. Any other end counts as a crash. */
  hasClosed = false;
  hasLeft = false;

  constructor(name: string, { id, routesByRooms }: Hello, backlog: ReceiverQueue) {
    this.id = id;
    this.name = name;
    this.kept = routesByRooms ? undefined : new CallLog(ORIGIN_BYTES);
    this.backlog = backlog;
  }

  get hasBacklog(): boolean {
    return this.#seqsBefore.length > 0;
  }

  /** When this server found the origin gone, if the origin has ended with last calls that may be lost. */
  get detectedAt(): number {
    const mayHaveLost = this.hasClosed ? this.knownSeq > this.seq : this.hasEnded && !this.hasLeft;
    return mayHaveLost && this.goneAt !== undefined ? this.firstGoneAt : NEVER;
  }

  /** Whether another server has reported calls that this one may need. */
  get lacksCalls(): boolean {
    // If a routing server crashes with its link intact, the positions differ by the calls that were for other servers.
    const isComparable = this.kept !== undefined || this.hasClosed || this.knownAt > this.lostAt + TRANSIT_MS;
    return isComparable && this.knownSeq > this.seq;
  }

  /** A routing origin that is only silent does not count: the calls may have been for other servers. */
  get hasKnownLoss(): boolean {
    return this.goneAt !== undefined && this.lacksCalls && (this.kept !== undefined || this.hasClosed || this.hasEnded);
  }

  get cannotReturn(): boolean {
    return this.isFinal && this.hasEnded;
  }

  /** The clients and sessions have had all calls up to this one. */
  get appliedSeq(): number {
    return this.#seqsBefore.first ?? this.seq;
  }

  /** If so, none of the known calls concerns a session that began at this time. */
  isQuietSince(time: number): boolean {
    return Math.max(this.at, this.knownAt) < time;
  }

  addCall(run: () => void, bytes: number, seqBefore: number): void {
    this.backlog.add(this.#track(run, bytes, seqBefore));
  }

  /** Runs a step when the calls so far are applied. */
  afterCalls(run: () => void, bytes = 0): void {
    this.backlog.follow(this.#track(run, bytes, this.seq));
  }

  #track(step: () => void, bytes: number, seqBefore: number): QueuedDelivery {
    this.#seqsBefore.push(seqBefore);
    const run = () => {
      this.#seqsBefore.shift();
      step();
    };
    return { run, bytes };
  }
}

export class Origins {
  readonly all = new Map<string, Origin>();
  /** Set by a recovery. The next review contacts each origin, so that a later crash casts no doubt on that recovery. */
  needsContact = false;
  readonly #peers: Peers;
  readonly #onCrash: (origin: Origin) => void;
  /** The latest `detectedAt` of the origins that are forgotten. */
  #forgottenUntil = NEVER;

  constructor(peers: Peers, onCrash: (origin: Origin) => void) {
    this.#peers = peers;
    this.#onCrash = onCrash;
  }

  /** A client whose outage began before this time may lack the last calls of a server that has ended. */
  get lastDetectedAt(): number {
    return Math.max(this.#forgottenUntil, ...Array.from(this.all.values(), ({ detectedAt }) => detectedAt));
  }

  /** The origin on the peer's present or last link. */
  of({ hello }: Peer): Origin | undefined {
    return hello && this.all.get(hello.id);
  }

  onUp(peer: Peer, before: Hello | undefined): void {
    const hello = peer.hello!;
    const origin = this.all.get(hello.id) ?? new Origin(peer.name, hello, this.#backlogOf(peer.name));
    peer.backlog = origin.backlog;
    origin.goneAt = undefined;
    origin.hasEnded = false;
    origin.isFinal = false;
    this.all.set(hello.id, origin);
    for (const other of this.all.values()) if (other.goneAt !== undefined) tellProgress(peer, other);
    if (before && before.id !== hello.id) this.onGone(this.all.get(before.id), peer, true);
  }

  onGone(origin: Origin | undefined, { downSince, hasLeft, listing }: Peer, isFinal: boolean): void {
    if (!origin || origin.isFinal) return;
    // A failed member that is only removed from the list may still run.
    const isRemoved = origin.goneAt !== undefined && !this.#peers.all.has(origin.name);
    origin.hasEnded ||= listing.refusesConnections || (isFinal && !isRemoved);
    if (origin.goneAt === undefined) {
      origin.lostAt = downSince;
      origin.firstGoneAt = this.#peers.now();
      origin.hasLeft = hasLeft;
      if (origin.hasEnded && !origin.hasClosed && !hasLeft) this.#onCrash(origin);
    }
    origin.isFinal = isFinal;
    origin.goneAt = this.#peers.now();
    for (const peer of this.#peers.linked()) tellProgress(peer, origin);
  }

  onProgress(peer: Peer, { id, seq, at, hasClosed, isAnswer }: Control & { is: "progress" }): void {
    const origin = this.all.get(id);
    if (!origin) return;
    origin.hasClosed ||= hasClosed === true;
    // The peer accepts no call after a gap.
    const calls = origin.kept?.after(seq) ?? [];
    if (calls[0]?.seq === seq + 1) for (const { at, text } of calls) peer.tell({ is: "relay", id, at, call: text });
    // An answer would bring relays, which bypass the window of a living origin's link.
    const isBusy = origin.hasBacklog && origin.goneAt === undefined;
    if (!isAnswer && !isBusy) tellProgress(peer, origin, true);
    if (seq <= origin.knownSeq) return;
    origin.knownSeq = seq;
    origin.knownAt = peer.link.localTime(at);
    if (origin.knownAt < this.#peers.startedAt) origin.seq = Math.max(origin.seq, seq);
  }

  /**
   * Frees memory, and returns the origins whose last calls this server has missed, with their number. Called at intervals.
   * @param pause the last pause in which other servers may have given up their connections
   */
  review(pause: Pause): [name: string, count: number][] {
    const now = this.#peers.now();
    const missed: [string, number][] = [];
    if (this.needsContact) for (const peer of this.#peers.linked()) void this.#contact(peer, now);
    this.needsContact = false;
    for (const origin of this.all.values()) {
      const { kept, goneAt } = origin;
      if (kept) kept.maxBytes = Math.min(ORIGIN_BYTES, ALL_BYTES / this.all.size);
      kept?.trim(now);
      if (goneAt === undefined || now < Math.max(goneAt, pause.end) + RELAY_MS) continue;
      // A failed origin may return after any time, and then continues at its position.
      const isForgotten = (origin.isFinal && now > goneAt + KEEP_MS) || this.all.size > MAX_ORIGINS;
      if (isForgotten) {
        this.all.delete(origin.id);
        this.#forgottenUntil = Math.max(this.#forgottenUntil, origin.detectedAt);
      }
      if (origin.lostAt > pause.start && origin.lostAt < pause.end + RELAY_MS) origin.lostAt = pause.start;
      const isOver = origin.isFinal || origin.hasClosed || isForgotten || now > origin.knownAt + KEEP_MS;
      if (!isOver || !origin.lacksCalls) continue;
      missed.push([origin.name, origin.knownSeq - origin.seq]);
      origin.seq = origin.knownSeq;
    }
    return missed;
  }

  #backlogOf(name: string): ReceiverQueue {
    for (const origin of this.all.values()) if (origin.name === name) return origin.backlog;
    return new ReceiverQueue(this.#peers.budget, () => {
      this.#peers.all.get(name)?.link.confirm();
      this.#peers.checkWaits();
    });
  }

  async #contact(peer: Peer, now: number): Promise<void> {
    const hasReplied = peer.intake === "live" && (await this.#peers.request(peer, { is: "sync" }, CONTACT_MS));
    const origin = this.of(peer);
    if (origin && hasReplied && peer.holdBack?.hasGap === false) origin.contactAt = now;
  }
}

/** Begins or answers a comparison, in which the server that is ahead passes its calls on. */
export function tellProgress(
  peer: Peer | undefined,
  { id, seq, at, hasClosed, goneAt }: Origin,
  isAnswer = false,
): void {
  peer?.tell({ is: "progress", id, seq, at, hasClosed, isAnswer, isLiving: goneAt === undefined });
}
