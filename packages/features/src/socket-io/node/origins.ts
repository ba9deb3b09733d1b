/**
 * How far this server has got in the calls of each other server. When a server is gone, the others compare their positions, and pass
 * on the calls that it sent to only some of them. They also pass on the calls of a living server to a peer that it cannot reach.
 */

import { CallLog, KEEP_MS } from "./call-log.ts";
import { type Control, type Hello, MiB } from "./messages.ts";
import type { Peer, Peers } from "./peers.ts";

/** Most bytes of the calls that are kept for one origin, and for all. */
const ORIGIN_BYTES = 4 * MiB;
const ALL_BYTES = 64 * MiB;
/** Most origins. Beyond that, the oldest of those that are gone are forgotten. */
const MAX_ORIGINS = 1024;
/** Time for the other servers to pass on calls, before these count as lost: ms. */
const RELAY_MS = 2000;
/** Allowance for the transit times in a comparison of times of different servers: ms. */
const TRANSIT_MS = 500;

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
  /** This server has applied all calls up to this one that it needs. */
  seq = 0;
  /** When that call was made. */
  at = 0;
  /** The latest call that another server has reported, and its time. */
  knownSeq = 0;
  knownAt = 0;
  /** When the last link to the origin was lost, and when its member failed, left or restarted. */
  lostAt = 0;
  goneAt: number | undefined;
  /** Whether the origin cannot return, as a failed one may. */
  isFinal = false;
  /** Whether the origin has closed in an orderly way. */
  hasClosed = false;

  constructor(name: string, { id, routesByRooms }: Hello) {
    this.id = id;
    this.name = name;
    this.kept = routesByRooms ? undefined : new CallLog(ORIGIN_BYTES);
  }
}

export class Origins {
  readonly all = new Map<string, Origin>();
  readonly #peers: Peers;

  constructor(peers: Peers) {
    this.#peers = peers;
  }

  /** The origin on the peer's present or last link. */
  of({ hello }: Peer): Origin | undefined {
    return hello && this.all.get(hello.id);
  }

  onUp(peer: Peer, before: Hello | undefined): void {
    const hello = peer.hello!;
    const origin = this.all.get(hello.id) ?? new Origin(peer.name, hello);
    origin.goneAt = undefined;
    origin.isFinal = false;
    this.all.set(hello.id, origin);
    for (const other of this.all.values()) if (other.goneAt !== undefined) tellProgress(peer, other);
    if (before && before.id !== hello.id) this.onGone(this.all.get(before.id), peer.downSince, true);
  }

  onGone(origin: Origin | undefined, lostAt: number, isFinal: boolean): void {
    if (!origin || origin.isFinal) return;
    if (origin.goneAt === undefined) origin.lostAt = lostAt;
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
    if (!isAnswer) tellProgress(peer, origin, true);
    if (seq <= origin.knownSeq) return;
    origin.knownSeq = seq;
    origin.knownAt = peer.link.localTime(at);
    if (origin.knownAt < this.#peers.startedAt) origin.seq = Math.max(origin.seq, seq);
  }

  /**
   * Frees memory, and returns the origins whose last calls this server has missed. Called at intervals.
   * @param pause the last pause in which other servers may have given up their connections
   */
  review(pause: Pause): Origin[] {
    const now = this.#peers.now();
    const missed: Origin[] = [];
    for (const origin of this.all.values()) {
      const { kept, goneAt } = origin;
      if (kept) kept.maxBytes = Math.min(ORIGIN_BYTES, ALL_BYTES / this.all.size);
      kept?.trim(now);
      if (goneAt === undefined || now < Math.max(goneAt, pause.end) + RELAY_MS) continue;
      const isForgotten = now > goneAt + KEEP_MS || this.all.size > MAX_ORIGINS;
      if (isForgotten) this.all.delete(origin.id);
      if (origin.lostAt > pause.start && origin.lostAt < pause.end + RELAY_MS) origin.lostAt = pause.start;
      // If a routing server crashes with its link intact, the positions differ by the calls that were for other servers.
      const isComparable = kept !== undefined || origin.hasClosed || origin.knownAt > origin.lostAt + TRANSIT_MS;
      const isOver = origin.isFinal || origin.hasClosed || isForgotten;
      if (!isOver || !isComparable || origin.knownSeq <= origin.seq) continue;
      origin.seq = origin.knownSeq;
      missed.push(origin);
    }
    return missed;
  }
}

/** Begins or answers a comparison, in which the server that is ahead passes its calls on. */
export function tellProgress(peer: Peer | undefined, { id, seq, at, hasClosed }: Origin, isAnswer = false): void {
  peer?.tell({ is: "progress", id, seq, at, hasClosed, isAnswer });
}
