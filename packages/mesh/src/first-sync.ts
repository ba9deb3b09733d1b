/**
 * The first synchronisation of a node that has joined a pool: it fetches the replicated data of a member that is ready.
 * Until then the node is not ready itself, so that a rolling restart does not stop the last member that has the data.
 *
 * A member that is not ready may have data from its state file, and is asked for it, too. If all members start together, none is
 * ready: the synchronisation then ends when this node has the data of all of them.
 *
 * The wait lasts while data arrives. Without progress the node becomes ready, but continues to fetch, and tells no peer that it is ready.
 *
 *     0xe4 0       question: is the receiver ready? Only sent to members of revision 2; older ones count as ready
 *     0xe4 1 | 2   answer: no | yes
 */

import { type Rng, readinessMessageType } from "@hearsay/core";
import { revisionOf } from "./capabilities.ts";
import type { CapablePeer } from "./capable-peers.ts";
import type { Extension, HeldData } from "./extension.ts";
import type { Extensions } from "./extensions.ts";
import { busyAllowanceMs, TransferProgress } from "./transfer-progress.ts";

const types = [readinessMessageType];
const Readiness = { question: 0, no: 1, yes: 2 } as const;

/** Longest wait without progress: ms. */
export const firstSyncLimitMs = 10_000;
/** Interval between two requests: ms. It grows with the wait, because more requests do not make a busy member faster. */
const askEveryMs = 50;
const slowestAskMs = 500;
/** Interval between two searches for a source after the wait has ended: ms. */
const overdueAskMs = 5000;
/** After this time without progress, another member is tried: ms. It doubles up to `firstSyncLimitMs`, for slow links. */
const changeAfterMs = 3000;
/** A source can restart within this time: ms. */
const longFetchMs = 1000;
/** Pause after a member has not answered a stream, which it does if it does not know this node yet: ms. */
const retryMs = 200;
/** Time for a ready member to appear, before the data of members that are not ready is enough: ms. */
const allStartingMs = 1000;

/**
 * How far the driver is with joining. `unjoined`: no seed has answered, so the time limit has not begun. `searching`: members may
 * appear at any moment. `settled`: this node knows the members of the pool.
 */
export type JoinProgress = "unjoined" | "searching" | "settled";

interface Source {
  readonly name: string;
  readonly isReady: boolean;
  readonly chosenAt: number;
}

export class FirstSync implements Extension {
  readonly types = types;
  readonly mayDetour = true;
  /** A new member asks before gossip has made it known, and asks again. */
  readonly strangers = "packets";
  readonly #scope: Extensions;
  readonly #data: readonly HeldData[];
  readonly #rng: Rng;
  /** Undefined: this node does not fetch data. */
  #joinProgress: (() => JoinProgress) | undefined;
  /** When the first seed answered. */
  #since: number | undefined;
  readonly #progress: TransferProgress;
  #isOverdue = false;
  #changeAfterMs = changeAfterMs;
  #askAt = Number.POSITIVE_INFINITY;
  #source: Source | undefined;
  #askedAgain: string | undefined;
  #lastReadySource: string | undefined;
  #hadPeers = false;
  /** Members that were not ready, and whose data this node has. */
  readonly #fetched = new Set<string>();

  constructor(scope: Extensions) {
    this.#scope = scope;
    this.#data = scope.list.data;
    this.#progress = new TransferProgress(this.#data);
    this.#rng = scope.rng.fork("extension-first-sync");
  }

  get isWaiting(): boolean {
    return this.#joinProgress !== undefined && !this.#isOverdue;
  }

  /** Whether the wait has ended, and the node still lacks the data. */
  get isOverdue(): boolean {
    return this.#isOverdue;
  }

  /** Begins to wait, unless this node has waited for other members before. The event `first-sync` follows. */
  begin(progress: () => JoinProgress, now: number): void {
    if (this.isWaiting || this.#hadPeers) return;
    this.#joinProgress = progress;
    this.#since = undefined;
    this.review(now);
  }

  onMessage(peer: CapablePeer, body: Uint8Array, now: number): boolean {
    // A member that leaves gives out no data.
    if (peer.can === "" || this.#scope.willLeave || this.#scope.handoff) return true;
    const kind = body[1];
    if (body.length !== 2 || kind! > Readiness.yes) return false;
    if (kind === Readiness.question) this.#send(peer, this.#joinProgress ? Readiness.no : Readiness.yes);
    else if (this.#joinProgress && peer.alive) this.#offer(peer, kind === Readiness.yes, now);
    return true;
  }

  nextDeadline(): number {
    return this.#askAt;
  }

  /** Ends the wait if it is over, and sends the requests that are due. */
  review(now: number): void {
    const progress = this.#scope.isRunning ? this.#joinProgress?.() : undefined;
    if (progress === undefined) return;
    // A member that is asked for a proof has replicated state, also if its proof never arrives. The wait for the proof can end before
    // the join does.
    this.#hadPeers ||= this.#hasUnproven;
    if (progress === "unjoined" && this.#since === undefined) return;
    if (this.#advance(progress, now)) this.#end();
  }

  get #hasUnproven(): boolean {
    return this.#scope.extensions.some(({ holdsBackMembers }) => holdsBackMembers);
  }

  /** Whether a ready member has failed during the fetch. The data of members that are not ready is then not enough. */
  get #hasLostSource(): boolean {
    const name = this.#lastReadySource;
    return name !== undefined && !this.#fetched.has(name) && this.#scope.serf.member(name)?.status === "failed";
  }

  /** Returns whether this node has the data of its pool. */
  #advance(progress: JoinProgress, now: number): boolean {
    if (this.#isOverdue && !this.#source && now < this.#askAt) return false;
    if (this.#since === undefined) this.#askAt = now;
    this.#since ??= now;
    const { peers, list } = this.#scope;
    const living = list.holders(peers);
    this.#hadPeers ||= living.length > 0;
    const source = this.#source;
    const progressAt = Math.max(this.#since, this.#progress.latestAt(now));
    const allowanceMs = busyAllowanceMs(this.#scope.lateness, now);
    const isStalled = source && now >= Math.max(source.chosenAt, progressAt) + this.#changeAfterMs + allowanceMs;
    const isFetched = source && this.#isFetched();
    if (source && isFetched) {
      if (source.isReady && !this.#askAgain(source, now)) return true;
      this.#fetched.add(source.name);
      this.#dropSource();
      this.#askAt = now;
    } else if (source && (isFetched === false || isStalled || !peers.find(source.name)?.alive)) {
      this.#dropSource();
      this.#askAt = now + (this.#isOverdue ? overdueAskMs : retryMs);
      if (isStalled) this.#changeAfterMs = Math.min(2 * this.#changeAfterMs, firstSyncLimitMs);
    }
    const isSettled = progress === "settled" && !this.#hasUnproven && !this.#hasLostSource;
    if (isSettled && !this.#hadPeers) return true;
    if (now < this.#askAt) return false;
    const others = living.filter((name) => !this.#fetched.has(name));
    const hasAll = living.length > 0 && others.length === 0 && this.#source === undefined;
    if (isSettled && hasAll && now >= this.#since + allStartingMs) return true;
    if (!this.#isOverdue && now >= progressAt + firstSyncLimitMs + allowanceMs) {
      if (!this.#hadPeers) return true;
      this.#isOverdue = true;
      this.#scope.emit({ type: "first-sync", isComplete: false });
    }
    this.#askAt = this.#nextAsk(progressAt, allowanceMs, now);
    for (const data of this.#data) data.askFetch?.();
    if (!this.#source?.isReady) this.#ask([others, others, living], now);
    return false;
  }

  #nextAsk(progressAt: number, allowanceMs: number, now: number): number {
    const pauseMs = Math.min(Math.max(askEveryMs, (now - progressAt - allStartingMs) / 4), slowestAskMs);
    if (this.#isOverdue) return now + (this.#source ? pauseMs : overdueAskMs);
    return Math.min(now + pauseMs, progressAt + firstSyncLimitMs + allowanceMs);
  }

  /** False: a request has failed. Undefined: data are missing. */
  #isFetched(): boolean | undefined {
    for (const data of this.#data) {
      const isFetched = data.isFetched();
      if (!isFetched) return isFetched;
    }
    return true;
  }

  /** Asks a random member of each list whether it is ready. */
  #ask(lists: readonly (readonly string[])[], now: number): void {
    const { peers, serf } = this.#scope;
    const rng = this.#rng;
    for (const name of new Set(lists.flatMap((names) => (names.length > 0 ? names[rng.below(names.length)]! : [])))) {
      const peer = peers.find(name)!;
      if (revisionOf(serf.member(name)?.tags ?? {}) >= 2) this.#send(peer, Readiness.question);
      else this.#offer(peer, true, now);
    }
  }

  /** Fetches the data of this member, unless the present source is as good. */
  #offer(peer: CapablePeer, isReady: boolean, now: number): void {
    const { name } = peer;
    if (name === this.#askedAgain) {
      this.#askedAgain = undefined;
      if (isReady) return void this.#end();
    }
    if (isReady ? this.#source?.isReady : this.#source !== undefined || this.#fetched.has(name)) return;
    this.#source = { name, isReady, chosenAt: now };
    if (isReady) this.#lastReadySource = name;
    this.#askAt = Math.min(this.#askAt, now + slowestAskMs);
    for (const data of this.#data) {
      data.fetchFrom(peer);
      data.askFetch?.();
    }
  }

  /** The new process of a source may lack the data. */
  onRestart(name: string): void {
    if (name === this.#source?.name) this.#dropSource();
    if (name === this.#askedAgain) this.#askedAgain = undefined;
  }

  /** After a long fetch, asks whether the source is still ready: news of its restart may arrive later. Returns whether it has asked. */
  #askAgain({ name, chosenAt }: Source, now: number): boolean {
    const peer = this.#scope.peers.find(name);
    if (now < chosenAt + longFetchMs || !peer?.alive || peer.revision! < 2) return false;
    this.#askedAgain = name;
    this.#send(peer, Readiness.question);
    return true;
  }

  #dropSource(): void {
    this.#source = undefined;
    for (const data of this.#data) data.fetchFrom(undefined);
  }

  #end(): void {
    this.#joinProgress = undefined;
    this.#isOverdue = false;
    this.#askAt = Number.POSITIVE_INFINITY;
    this.#dropSource();
    this.#fetched.clear();
    this.#scope.emit({ type: "first-sync", isComplete: true });
  }

  #send(to: CapablePeer, kind: number): void {
    this.#scope.send(to.endpoint, Uint8Array.of(readinessMessageType, kind));
  }
}
