/**
 * The new owner's side of a hand-over: which peers may still hold a key. The ring's README explains the rules.
 * All times are monotonic ms.
 */

import { Candidates } from "@hearsay/node/rendezvous";
import { markOf } from "../protocol/drain-tag.ts";
import { type HandOverHost, type Holder, LIMIT_MS, type RingView } from "./hand-over-contract.ts";
import type { Answer, Question, Standing } from "./hand-over-messages.ts";
import { arbitersOf, holdersOf, inquire } from "./inquiries.ts";

/** Longest time for which a peer delays keys that it has not owned. */
const NOTICE_MS = 1000;
/** Most peers that are asked at once. */
const WIDTH = 64;
/** Beyond this number of failed terms, the terms of reaped members are forgotten. */
const MAX_FAILED = 256;
const FOREVER = Number.POSITIVE_INFINITY;

interface Peer {
  readonly name: string;
  /** Undefined for an arbiter. */
  readonly term?: string;
  /** When this node first saw the term: before it had settled, while it was settled, or after a pause. */
  readonly met: "early" | "late" | "paused";
  /** Until then, or until its answer, the peer delays all keys. */
  delaysAllUntil: number;
  /** Until then the peer cannot have declared this node failed and then listed it as alive again. */
  confirmsUntil: number;
  /** Whether the peer has ever had a state. */
  hasAnswered?: true;
  /** Until its first answer: the term with which this node has regarded the member as failed. */
  failedAs?: string | undefined;
  state?: "yielded" | "settled" | "out";
}

interface Barriers {
  readonly allUntil: number;
  readonly confirmedUntil: number;
  /** This node, and the peers that are out of the ring but still release. This node must rank first for a key. */
  readonly exiting: Candidates | undefined;
  /** Until this node has settled: the peers that are settled or have not yielded. A settled one must rank first for a key. */
  readonly below: Candidates | undefined;
}

interface Asker {
  readonly holder: Holder;
  /** Catches up with the member list and with a pause. Undefined: this node needs no answers. */
  question(to: string): Question | undefined;
  onStanding(from: string, standing: Standing): void;
  onProgress(): void;
}

export class EarlierOwners {
  /** Whether all peers have yielded to this node. */
  isSettled = false;
  holders: ReturnType<typeof holdersOf>;
  readonly #host: HandOverHost;
  readonly #ring: RingView;
  readonly #asker: Asker;
  readonly #peers = new Map<string, Peer>();
  #arbiters: Peer[] = [];
  readonly #asked = new Set<Peer>();
  /** The terms whose keys this node may have taken without a release, by member. */
  readonly #failed = new Map<string, string>();
  /** Until this node has settled: the peers on whose answers it serves keys, by name and term. */
  readonly #sources = new Map<string, string>();
  /** The name and term with which this node was last lost. */
  #lostAs: string[] = [];
  /** Until then an unknown peer counts as a member of the other side of a partition. */
  #meetsUntil = 0;
  #cause: "entry" | "pause" | "lost" = "entry";
  #beganAt = 0;
  /** Derived from `#peers` when a key is checked. */
  #barriers: Barriers | undefined;

  constructor(host: HandOverHost, ring: RingView, asker: Asker) {
    this.#host = host;
    this.#ring = ring;
    this.#asker = asker;
    this.holders = holdersOf(host, ring.id);
  }

  /** Whether a peer may have served this node's keys, and has not answered yet. */
  get isInDoubt(): boolean {
    return this.isSettled ? this.#delaysAll() : this.#cause !== "entry";
  }

  /** For how long a peer's confirmation has been missing; negative if none is. Only for a holder with `movesData`. */
  get unconfirmedMs(): number {
    const { confirmedUntil } = (this.#barriers ??= this.#findBarriers());
    return confirmedUntil === FOREVER ? -1 : this.#now() - confirmedUntil;
  }

  voidConfirmations(): void {
    this.#barriers = undefined;
    for (const peer of this.#peers.values()) peer.confirmsUntil = Math.min(peer.confirmsUntil, this.#now());
  }

  /** Forgets all answers, also those that are under way. */
  begin(cause: "entry" | "pause" | "lost"): void {
    this.#cause = cause;
    this.#beganAt = this.#now();
    this.isSettled = false;
    this.#arbiters = [];
    if (cause !== "pause") this.#sources.clear();
    this.askAgain(cause === "pause" ? undefined : "early");
  }

  /** Delays all keys until each peer has given its verdict again. */
  askAgain(met?: "early"): void {
    this.voidConfirmations();
    const delaysAllUntil = this.#now() + NOTICE_MS;
    for (const { state: _, ...peer } of this.#peers.values())
      this.#peers.set(peer.name, { ...peer, met: met ?? peer.met, delaysAllUntil });
  }

  /** Ends a lost term. The peers that it has not counted in are lost, too, unless this node was only paused. */
  lose(ownTerm: string): void {
    this.#lostAs = [this.#host.name + ownTerm];
    if (this.isSettled || this.#cause !== "pause") this.#meetsUntil = this.#now() + LIMIT_MS;
    for (const { name, term, met, hasAnswered } of this.#peers.values())
      if (this.isSettled && met === "late" && !hasAnswered) this.#failed.set(name, term!);
  }

  /** Follows the member list. Returns false if no peer is left that could report a take-over during this node's pause. */
  follow(): boolean {
    const { node, name: own } = this.#host;
    const isUnconfirmed = this.isInDoubt && [...this.#peers.values()].some(({ state }) => !state);
    const known = this.holders.terms;
    const isMeeting = !this.isSettled && this.#now() < this.#meetsUntil;
    this.holders = holdersOf(this.#host, this.#ring.id);
    this.#barriers = undefined;
    for (const { name, term, state } of this.#peers.values()) {
      if (this.holders.terms.get(name) === term) continue;
      this.#peers.delete(name);
      // After `forceLeave` a dead member has the status "left", or is not listed.
      if ((node.member(name)?.state ?? "dead") === "dead") this.#failed.set(name, term!);
      if (state !== "out") this.#asker.holder.note?.onMissed();
    }
    const met = this.isSettled ? "late" : this.#cause === "pause" ? "paused" : "early";
    for (const [name, term] of this.holders.terms) {
      if (name === own || this.#peers.has(name)) continue;
      if (isMeeting && !known.has(name) && !this.#failed.has(name)) this.#failed.set(name, term);
      const failedAs = this.#failed.get(name);
      const since = failedAs ? this.#now() : this.isSettled ? Number.NEGATIVE_INFINITY : this.#beganAt;
      const confirmsUntil = failedAs || !this.isSettled ? this.#now() : FOREVER;
      this.#peers.set(name, { name, term, met, delaysAllUntil: since + NOTICE_MS, confirmsUntil, failedAs });
    }
    for (const [name, term] of this.#failed)
      if (node.member(name) ? this.#termOf(name) !== term : this.#failed.size > MAX_FAILED) this.#failed.delete(name);
    return !(isUnconfirmed && this.#cause === "pause" && !this.isSettled && this.#peers.size === 0);
  }

  /** Asks the peers whose answers are missing. */
  advance(): void {
    const peers = [...this.#peers.values()];
    let open = peers.filter((peer) => this.#isOpen(peer));
    if (!this.isSettled && open.length === 0) {
      if (!peers.some(({ state }) => state === "settled")) open = this.#openArbiters();
      this.isSettled = open.length === 0;
      if (this.isSettled) this.#sources.clear();
      this.#barriers = undefined;
    }
    open.push(...peers.filter((peer) => this.#mustConfirm(peer)));
    for (const peer of open) if (this.#asked.size < WIDTH && !this.#asked.has(peer)) void this.#ask(peer);
  }

  get mayHoldAny(): boolean {
    return !this.isSettled || this.#delaysAll() || this.#barriers!.exiting !== undefined;
  }

  /** For a key that this node owns: whether a peer may still hold it. */
  mayHold(key: string): boolean {
    if (this.#delaysAll()) return true;
    const { exiting, below } = this.#barriers!;
    if (exiting && exiting.rank(key, 1)[0] !== this.#host.name) return true;
    return below !== undefined && this.#peers.get(below.rank(key, 1)[0]!)?.state !== "settled";
  }

  /** Whether this node waits for the release of a peer that it has never regarded as failed. */
  awaits(name: string): boolean {
    const peer = this.#peers.get(name);
    return peer !== undefined && this.#isAwaited(peer) && !this.#failed.has(name);
  }

  isUninformed(name: string): boolean {
    return this.#failed.has(name) && !this.#peers.get(name)?.state;
  }

  verdictOn(name: string): Pick<Standing, "failed" | "late"> {
    const peer = this.#peers.get(name);
    const listed = [...this.#failed].filter(([member]) => member === name || this.#host.node.member(member));
    const failed = listed.map(([member, term]) => member + term).concat(this.#lostAs);
    return { failed, late: peer?.met === "late" ? peer.term : undefined };
  }

  /** Whether the peer may have served keys that this node has held in this term. */
  hasTakenOver(name: string, { term, failed, late }: Standing, ownTerm: string): boolean {
    const isSource = (one: string) => this.#sources.has(one) && this.#peers.has(this.#sources.get(one)!);
    if (failed.some((one) => one === this.#host.name + ownTerm || isSource(one))) return true;
    const peer = this.#peers.get(name);
    // A failed peer that returns is met late, but is no stranger.
    return late === ownTerm && peer?.term === term && peer.met !== "early" && this.#failed.get(name) !== term;
  }

  onOut(name: string, term: string): void {
    const peer = this.#peers.get(name);
    if (peer?.term === term) this.#conclude(peer, "out");
  }

  #findBarriers(): Barriers {
    const peers = [...this.#peers.values()];
    const exiting = peers.filter(({ name, state }) => state !== "out" && !this.#ring.has(name)).map(({ name }) => name);
    const below = peers.filter(({ state }) => state === undefined || state === "settled").map(({ name }) => name);
    return {
      allUntil: peers.reduce((latest, peer) => Math.max(latest, peer.delaysAllUntil), 0),
      confirmedUntil: Math.min(...peers.map((peer) => peer.confirmsUntil)),
      exiting: exiting.length > 0 ? new Candidates([this.#host.name, ...exiting]) : undefined,
      below: this.isSettled ? undefined : new Candidates(below),
    };
  }

  #delaysAll(): boolean {
    const { allUntil } = (this.#barriers ??= this.#findBarriers());
    return allUntil > 0 && this.#now() < allUntil;
  }

  #isOpen(peer: Peer): boolean {
    if (peer.term === undefined) return !peer.state && !this.isSettled && this.#arbiters.includes(peer);
    return this.#peers.get(peer.name) === peer && (this.#ring.has(peer.name) ? !peer.state : peer.state !== "out");
  }

  #mustConfirm(peer: Peer): boolean {
    const isDue = peer.confirmsUntil < this.#now() + NOTICE_MS / 2;
    return isDue && this.#asker.holder.movesData === true && this.#peers.get(peer.name) === peer;
  }

  /** A settled node asks a newcomer only to exchange verdicts. */
  #isAwaited(peer: Peer): boolean {
    return this.#isOpen(peer) && !(this.isSettled && this.#ring.has(peer.name));
  }

  /** Empty if a majority has answered. */
  #openArbiters(): Peer[] {
    this.#arbiters = arbitersOf(this.#host, this.#ring.id).map(
      (name) =>
        this.#arbiters.find((one) => one.name === name) ?? { name, met: "early", delaysAllUntil: 0, confirmsUntil: 0 },
    );
    const open = this.#arbiters.filter(({ name, state }) => !state && name !== this.#host.name);
    return 2 * open.length < this.#arbiters.length ? [] : open;
  }

  async #ask(peer: Peer): Promise<void> {
    const { name, term } = peer;
    const question = () => {
      const next = this.#asker.question(name);
      return this.#isOpen(peer) || this.#mustConfirm(peer) ? next : undefined;
    };
    this.#asked.add(peer);
    if (!(await inquire(this.#host, question, (answer) => this.#onAnswer(peer, answer)))) {
      if (term !== undefined && this.#isAwaited(peer)) this.#failed.set(name, term);
      // A partition causes suspicions. Without one the peer's program hangs, which can last for ever.
      if (this.#host.members().every(({ state }) => state === "alive")) peer.confirmsUntil = FOREVER;
      this.#conclude(peer, this.#ring.has(name) ? (peer.state ?? "yielded") : "out");
    }
    this.#asked.delete(peer);
    this.#asker.onProgress();
  }

  #onAnswer(peer: Peer, { isSeen, incarnation = FOREVER, holders, standing }: Answer): void {
    if (standing) this.#asker.onStanding(peer.name, standing);
    const isCurrent = incarnation >= this.#host.node.member(this.#host.name)!.incarnation;
    peer.confirmsUntil = isCurrent ? FOREVER : this.#now() + NOTICE_MS;
    this.#barriers = undefined;
    if (standing && peer.failedAs) {
      // A restarted process knows nothing of that term.
      if (standing.term === peer.failedAs || standing.failed.includes(peer.name + peer.failedAs))
        this.#asker.holder.onReturn?.();
      peer.failedAs = undefined;
    }
    if ((isSeen || this.isSettled) && peer.delaysAllUntil > 0) this.#conclude(peer, undefined);
    // The peer may have yielded keys to a member that gossip has not brought here yet.
    if (holders.some(([name, term]) => name !== this.#host.name && this.#termOf(name) !== term)) return;
    const { term, state } = standing ?? { term: peer.term, state: "out" };
    if (peer.term === undefined) this.#conclude(peer, isSeen ? "out" : undefined);
    else if (term === peer.term && (state === "out" || (isSeen && (state === "yielded" || state === "settled"))))
      this.#conclude(peer, state);
  }

  #conclude(peer: Peer, state: Peer["state"]): void {
    if (state) Object.assign(peer, { state, hasAnswered: true });
    if (state === "settled" && this.#cause === "entry" && !this.isSettled)
      this.#sources.set(peer.name + peer.term, peer.name);
    peer.delaysAllUntil = 0;
    this.#barriers = undefined;
    this.#asker.onProgress();
  }

  /** Also of a member that has failed or left. */
  #termOf(name: string): string | undefined {
    return (
      this.holders.terms.get(name) ?? markOf(this.#host.node.member(name)?.reservedTags ?? {}, this.#ring.id)?.term
    );
  }

  #now(): number {
    return this.#host.node.scheduler.time.now();
  }
}
