/**
 * The votes behind the option `majority`, without I/O: which owners count, and until when their answers let this node serve.
 * The cache's README explains the rules. All times are monotonic ms.
 */

import crypto from "node:crypto";
import { Candidates } from "@hearsay/node/selection/rendezvous";

/**
 * The lifetime of a vote, from the start of its roll call. Higher values bridge longer stalls of the voters, at the cost of a later
 * take-over after a fast verdict. All owners must agree on it.
 */
const VOTE_MS = 2000;
/** A voter that owes its vote for this time is out of reach, and reads no longer wait for it. */
const SILENT_MS = 1000;
/** A failed voter counts for this time, so that all members count the same voters while a network flaps. */
const FAILED_MS = 60_000;
/** A newcomer lists the owners in its reach within this time after the first one. */
const MEETING_MS = 2000;

/** The share of the voters that a node reaches, including itself. */
export const Reach = { minority: -1, half: 0, majority: 1 } as const;

export interface Vote {
  /** Whether none of the caller's failed owners has a valid vote from the voter, or can get one. */
  readonly agrees: boolean;
  /** The highest `Reach` that the caller may assume. */
  readonly limit: number;
  /** A digest of the voter's seats. Undefined: the voter runs without the option `majority`, and keeps no seats. */
  readonly seats?: string | undefined;
}

export interface RollCall {
  readonly failed: readonly string[];
  /** The number of voters that the caller reaches, including itself. */
  readonly reached: number;
  onVote(vote: Vote): void;
}

/** `failed`: without proof of its end. `returned`: alive after such a failure. */
type PeerState = "alive" | "failed" | "returned";

interface Peer {
  readonly state: PeerState;
  /** The start of that state. */
  readonly since: number;
  /** The peer has failed without a vote for this node, so it may not have released this node's own keys. */
  readonly mayHoldAnyKey: boolean;
  isVoter: boolean;
  /** The start of the latest roll call in which the peer has voted. */
  votedAt: number;
  /** The list of failed owners that the peer's latest vote agrees with. */
  agreesWith?: readonly string[] | undefined;
  owesSince?: number | undefined;
  limit: number;
  /** `Vote.seats` of the peer's latest vote. */
  seats: string | undefined;
}

/** The start of the latest roll calls in which half, and a majority, have voted. */
interface Tally {
  readonly half: number;
  readonly majority: number;
}

/** An owner that returns with outdated voters is in no majority, and would limit this node. */
const isInMajority = ({ votedAt, since, limit }: Peer) => votedAt >= since && limit === Reach.majority;

export class Electorate {
  readonly #name: string;
  readonly #peers = new Map<string, Peer>();
  /** When this node last voted for a member. */
  readonly #granted = new Map<string, number>();
  /** The failed voters. Each change replaces the array, which voids the agreements. */
  #failed: readonly string[] = [];
  /** This node and the failed voters. Undefined: no voter has failed. */
  #claimants: Candidates | undefined;
  /** The vacant seats: the names of dropped voters, each with the time of the drop. A seat ends with the next majority of votes. */
  readonly #vacancies = new Map<string, number>();
  /** Since when other voters may count other seats. Undefined: a majority counts the same seats, and none is vacant. */
  #disputedSince: number | undefined;
  /** When this node last had no other voter. */
  #aloneAt = -Infinity;
  /** This field and the next are derived on demand. */
  #digest: string | undefined;
  #tallies: { readonly votes: Tally; readonly agreements: Tally } | undefined;

  constructor(name: string) {
    this.#name = name;
  }

  /** The number of voters, including this node. */
  get size(): number {
    return this.#voters().length + 1;
  }

  get hasFailedVoter(): boolean {
    return this.#failed.length > 0;
  }

  /** Whether no change of the voters, and no vote, is outstanding. */
  get isSettled(): boolean {
    const isAwaited = (peer: Peer) => !peer.isVoter || peer.owesSince !== undefined;
    if (this.hasFailedVoter || this.#isDisputed) return false;
    return this.limiter === undefined && ![...this.#peers.values()].some(isAwaited);
  }

  /** A voter that lacks a majority, and therefore limits this node, which is a newcomer or counts different seats. */
  get limiter(): string | undefined {
    return this.#voters().find(([, { limit }]) => limit < Reach.majority)?.[0];
  }

  /** Records an owner's join, failure or return. */
  list(name: string, state: PeerState, now: number): void {
    const known = this.#peers.get(name);
    this.#peers.set(name, {
      state,
      since: now,
      mayHoldAnyKey: state === "failed" && !Number.isFinite(known?.votedAt),
      // A failed newcomer may be a voter on the other side, so it counts here, too.
      isVoter: state === "failed" || known?.isVoter === true,
      votedAt: -Infinity,
      limit: Reach.majority,
      seats: known?.seats,
    });
    this.#onChange(name);
  }

  remove(name: string, now: number): void {
    const peer = this.#peers.get(name);
    if (!peer) return;
    if (peer.isVoter) this.#vacancies.set(name, now);
    // Within a majority, another voter may have admitted a newcomer before this node did.
    if (peer.isVoter || this.reach(now) === Reach.majority) this.#disputedSince = now;
    this.#peers.delete(name);
    this.#onChange(name);
  }

  /** Admits newcomers and drops failed voters, as far as a majority of the present voters has confirmed that. */
  review(now: number): void {
    const { votes } = this.#count();
    const wasAlone = this.size === 1;
    if (wasAlone) this.#aloneAt = now;
    const overdue = this.#failed.filter((name) => now >= this.#peers.get(name)!.since + FAILED_MS);
    if (this.permits("majority", undefined, now)) for (const name of overdue) this.remove(name, now);
    for (const [name, peer] of this.#peers) {
      if (peer.isVoter || votes.majority < peer.since) continue;
      // A node that was alone may be the newcomer itself. Its first peers may be newcomers, too, so the next ones can still limit it.
      const isEarlyPeer = peer.since < this.#aloneAt + MEETING_MS && peer.votedAt >= peer.since;
      if (wasAlone || isEarlyPeer || isInMajority(peer)) this.#admit(name);
    }
    this.#closeSeats(votes.majority);
    for (const name of this.#tieBreakers(now)) this.#admit(name);
    for (const [name, at] of this.#granted) if (now >= at + VOTE_MS) this.#granted.delete(name);
  }

  /** Begins the roll call of a living owner. */
  call(name: string, now: number): RollCall {
    const peer = this.#peers.get(name)!;
    const failed = this.#failed;
    peer.owesSince ??= now;
    const onVote = ({ agrees, limit, seats }: Vote) => {
      peer.votedAt = now;
      peer.owesSince = undefined;
      peer.agreesWith = agrees ? failed : undefined;
      peer.limit = limit;
      peer.seats = seats;
      if (peer.isVoter && !this.#hasSameSeats(peer)) this.#disputedSince ??= now;
      this.#tallies = undefined;
    };
    return { failed, reached: this.size - this.missing(now).length, onVote };
  }

  /** Votes for a member that this node lists as living. Undefined: the vote is refused. */
  vote(caller: string, failed: readonly string[], now: number, reached: number): Vote | undefined {
    const peer = this.#peers.get(caller);
    // A member that has missed the caller's return or join serves the caller's keys until its own votes expire.
    if (peer?.state === "returned" && now < peer.since + VOTE_MS) return undefined;
    if (!peer?.isVoter && !this.#agrees(this.#failed, now)) return undefined;
    this.#granted.set(caller, now);
    // The caller may count too few seats: it lists no owner that failed before its start, or joined in its absence.
    const isTrusted = peer?.isVoter && (this.#hasSameSeats(peer) || 2 * reached > this.size);
    const limit = isTrusted ? Reach.majority : this.reach(now);
    return { agrees: this.#agrees(failed, now), limit, seats: this.#seats };
  }

  /** Whether enough valid votes let this node serve a key, or without a key its whole share. */
  permits(need: keyof Tally, key: string | undefined, now: number): boolean {
    const { votes, agreements } = this.#count();
    if (!this.isTakenOver(key)) return now < votes[need] + VOTE_MS;
    return now < agreements[need] + VOTE_MS && this.#agrees(this.#failed, now);
  }

  /** Whether a failed voter may hold this key of the node, or without a key any of them. */
  isTakenOver(key: string | undefined): boolean {
    if (!this.#claimants) return false;
    if (key === undefined || this.#failed.some((name) => this.#peers.get(name)!.mayHoldAnyKey)) return true;
    return this.#claimants.rank(key, 1)[0] !== this.#name;
  }

  /** The voters that have failed or are silent. */
  missing(now: number): string[] {
    const isMissing = ({ state, owesSince = now }: Peer) => state === "failed" || now >= owesSince + SILENT_MS;
    return this.#voters().flatMap(([name, peer]) => (isMissing(peer) ? name : []));
  }

  /** The `Reach` if all voters answer that are not missing. Unlike `permits`, it needs no recent roll call. */
  reach(now: number): number {
    const reach = Math.sign(this.size - 2 * this.missing(now).length);
    return reach === Reach.half && this.#isDisputed ? Reach.minority : reach;
  }

  /** Half of the voters then count as a minority, because the other half may fill a seat, and so become a majority. */
  get #isDisputed(): boolean {
    return this.#disputedSince !== undefined;
  }

  /** A digest of the names of all voters and vacant seats. */
  get #seats(): string {
    if (this.#digest === undefined) {
      const names = [this.#name, ...this.#voters().map(([name]) => name), ...this.#vacancies.keys()];
      this.#digest = crypto.hash("sha256", JSON.stringify(names.sort()), "base64url").slice(0, 12);
    }
    return this.#digest;
  }

  #hasSameSeats({ seats }: Peer): boolean {
    return seats === undefined || seats === this.#seats;
  }

  #admit(name: string): void {
    this.#peers.get(name)!.isVoter = true;
    this.#onChange(name);
  }

  /** One majority of votes ends the vacant seats. A further one, of voters that have done the same, ends the dispute. */
  #closeSeats(majorityAt: number): void {
    for (const [name, since] of this.#vacancies) {
      if (majorityAt < since) continue;
      this.#vacancies.delete(name);
      this.#onChange(name);
    }
    if (this.#disputedSince === undefined || this.#vacancies.size > 0) return;
    if (this.#tally((peer) => this.#hasSameSeats(peer)).majority < this.#disputedSince) return;
    this.#disputedSince = undefined;
    this.#tallies = undefined;
  }

  /** The owners that have returned to vacant seats, if they and half of the voters hold a majority of all seats. */
  #tieBreakers(now: number): string[] {
    const hasVote = ({ votedAt }: Peer) => now < votedAt + VOTE_MS;
    const returned = [...this.#vacancies].flatMap(([name, since]) => {
      const peer = this.#peers.get(name);
      // The new process does not know the votes of the old one, so those must have expired.
      return peer && hasVote(peer) && isInMajority(peer) && now >= since + VOTE_MS ? name : [];
    });
    if (2 * returned.length <= this.#vacancies.size) return [];
    const voters = this.#voters().map(([, peer]) => peer);
    // A voter that keeps no vacant seats may be confirming writes with the other half.
    if (voters.some(({ seats }) => seats === undefined)) return [];
    const present = 1 + voters.filter((peer) => hasVote(peer) && this.#hasSameSeats(peer)).length;
    return 2 * present >= this.size && this.#agrees(this.#failed, now) ? returned : [];
  }

  #agrees(failed: readonly string[], now: number): boolean {
    const hasVote = (name: string) => now < (this.#granted.get(name) ?? -Infinity) + VOTE_MS;
    const isLiving = (name: string) => (this.#peers.get(name)?.state ?? "failed") !== "failed";
    return !failed.some((name) => hasVote(name) || isLiving(name));
  }

  #voters(): [string, Peer][] {
    return [...this.#peers].filter(([, { isVoter }]) => isVoter);
  }

  #onChange(name: string): void {
    const hasFailed = this.#peers.get(name)?.state === "failed";
    if (this.#peers.get(name)?.isVoter) this.#vacancies.delete(name);
    this.#tallies = undefined;
    this.#digest = undefined;
    if (hasFailed === this.#failed.includes(name)) return;
    this.#failed = hasFailed ? [...this.#failed, name] : this.#failed.filter((one) => one !== name);
    this.#claimants = this.#failed.length > 0 ? new Candidates([this.#name, ...this.#failed]) : undefined;
  }

  #count() {
    const agrees = ({ agreesWith }: Peer) => agreesWith === this.#failed;
    this.#tallies ??= { votes: this.#tally(() => true), agreements: this.#tally(agrees) };
    return this.#tallies;
  }

  #tally(counts: (peer: Peer) => boolean): Tally {
    const limit = Math.min(...this.#voters().map(([, peer]) => peer.limit));
    const ofPeers = this.#voters().map(([, peer]) => (counts(peer) ? peer.votedAt : -Infinity));
    const latestFirst = Float64Array.of(Infinity, ...ofPeers)
      .sort()
      .reverse();
    const half = latestFirst.length / 2;
    const majorityAt = latestFirst[Math.floor(half)]!;
    const halfAt = this.#isDisputed ? majorityAt : latestFirst[Math.ceil(half) - 1]!;
    return {
      half: limit >= Reach.half ? halfAt : -Infinity,
      majority: limit >= Reach.majority ? majorityAt : -Infinity,
    };
  }
}
