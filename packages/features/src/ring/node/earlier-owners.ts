/**
 * The new owner's side of a hand-over: which peers may still hold a key. The ring's README explains the rules.
 * All times are monotonic ms.
 */

import { Candidates } from "@hearsay/node/rendezvous";
import { markOf, TERM_LENGTH } from "../protocol/drain-tag.ts";
import { Absences } from "./absences.ts";
import { type HandOverHost, type Holder, LIMIT_MS, type RingView } from "./hand-over-contract.ts";
import { type Answer, accountRevision, type Question, type Standing } from "./hand-over-messages.ts";
import { Holders } from "./holders.ts";
import { ask, Inquiry } from "./inquiries.ts";
import { type Meeting, NOTICE_MS, type Outcome, Peer } from "./peer.ts";

/** Most peers that are asked at once. */
const WIDTH = 64;
/** Beyond this number of failed terms, the terms of reaped members are forgotten. */
const MAX_FAILED = 256;

/**
 * This node's own state. In all phases but the last, it awaits the answers of its peers.
 * - `entering`: a term has begun with the node's entry into the ring.
 * - `resuming`: the process has paused, and a peer may have taken over.
 * - `recovering`: a term has begun after a take-over.
 * - `settled`: all peers have yielded to this node.
 */
type Phase = "entering" | "resuming" | "recovering" | "settled";

const meetings: Record<Phase, Meeting> = {
  entering: "early",
  resuming: "after-pause",
  recovering: "early",
  settled: "late",
};

interface Barriers {
  /** The latest limit of the `unheard` peers. */
  readonly unheardUntil: number | undefined;
  /** The earliest end of the provisional confirmations. */
  readonly confirmedUntil: number | undefined;
  /** This node, and the peers that are out of the ring but still release. This node must rank first for a key. */
  readonly exiting: Candidates | undefined;
  /** Until this node has settled: the peers that are settled or have not yielded. A settled one must rank first for a key. */
  readonly below: Candidates | undefined;
}

interface Asker {
  readonly holder: Holder;
  /** First catches up with the member list and with a pause. */
  needsAnswers(): boolean;
  question(to: string): Question;
  onStanding(from: string, standing: Standing): void;
  onProgress(): void;
}

export class EarlierOwners {
  readonly holders: Holders;
  readonly absences: Absences;
  readonly #host: HandOverHost;
  readonly #ring: RingView;
  readonly #asker: Asker;
  readonly #peers = new Map<string, Peer>();
  #arbiters: Peer[] = [];
  readonly #inquiries = new Map<Peer, Inquiry>();
  /** The terms whose keys this node may have taken without a release, by member. */
  readonly #failed = new Map<string, string>();
  /** The members in `#failed` that the member list has lost, oldest first. */
  readonly #reaped = new Set<string>();
  /** The version of the member list at the last check of `#failed`. */
  #version = -1;
  /** The members that had failed before this node's entry, as its peers report. They can return from the other side of a partition. */
  readonly #failedEarlier = new Set<string>();
  /** Until this node has settled: the peers on whose answers it serves keys, by name and term. */
  readonly #sources = new Map<string, string>();
  /** The name and term with which this node was last lost. */
  #lostAs: string[] = [];
  /** Until then an unknown peer counts as a member of the other side of a partition. */
  #meetsUntil = 0;
  /** The holders that a peer has listed, and this node lacked. With signed claims, a frozen holder cannot become a member. */
  #rumoured: { readonly from: string; readonly holders: Answer["holders"]; readonly until: number } | undefined;
  #phase: Phase = "entering";
  #beganAt = 0;
  /** Derived from `#peers` when a key is checked. */
  #barriers: Barriers | undefined;

  constructor(host: HandOverHost, ring: RingView, asker: Asker) {
    this.#host = host;
    this.#ring = ring;
    this.#asker = asker;
    this.absences = new Absences(host.name, host.node.scheduler.time);
    this.holders = new Holders(host.living, ring.id);
  }

  get isSettled(): boolean {
    return this.#phase === "settled";
  }

  get states() {
    return { phase: this.#phase, peers: [...this.#peers.values()] };
  }

  /** Whether a peer may have served this node's keys, and has not answered yet. */
  get isInDoubt(): boolean {
    return this.isSettled ? this.#delaysAll() : this.#phase !== "entering";
  }

  /** After a pause, a take-over voids received state together with this node's own. After a take-over, no release would void it. */
  get takesState(): "now" | "soon" | "no" {
    if (this.#phase === "recovering") return "no";
    return this.isSettled && this.#delaysAll() ? "soon" : "now";
  }

  /** For how long a peer's confirmation has been missing; negative if none is. Only for a holder with `movesData`. */
  get unconfirmedMs(): number {
    const { confirmedUntil } = (this.#barriers ??= this.#findBarriers());
    return confirmedUntil === undefined ? -1 : this.#now() - confirmedUntil;
  }

  voidConfirmations(): void {
    this.#barriers = undefined;
    for (const peer of this.#peers.values()) peer.voidConfirmation(this.#now());
    for (const [peer, inquiry] of this.#inquiries) if (this.#mustConfirm(peer)) inquiry.wake();
  }

  /** Forgets all answers, including the answers that are under way. */
  begin(phase: Exclude<Phase, "settled">): void {
    this.#phase = phase;
    this.#beganAt = this.#now();
    this.#arbiters = [];
    if (phase !== "resuming") this.#sources.clear();
    this.askAgain(phase === "resuming" ? undefined : "early");
  }

  /** Delays all keys until each peer has given its verdict again. */
  askAgain(met?: "early"): void {
    this.#barriers = undefined;
    for (const peer of this.#peers.values()) this.#peers.set(peer.name, peer.renewed(this.#now(), met));
  }

  /** Ends a lost term. The peers that it has not counted in are lost, too, unless this node was only paused. */
  lose(ownTerm: string): void {
    this.#lostAs = [this.#host.name + ownTerm];
    this.absences.onOwnLoss();
    if (this.#phase !== "resuming") this.#meetsUntil = this.#now() + LIMIT_MS;
    for (const { name, term, met } of this.#peers.values())
      if (this.isSettled && met === "late") this.#failed.set(name, term!);
  }

  /** Follows the member list. Returns false if no peer is left that could report a take-over during this node's pause. */
  follow(): boolean {
    const awaitsVerdict =
      this.#phase === "resuming" && [...this.#peers.values()].some(({ progress }) => progress.is === "unheard");
    const changes = this.holders.update().filter(({ name }) => name !== this.#host.name);
    this.#barriers = undefined;
    for (const { name, before } of changes) if (before !== undefined) this.#remove(this.#peers.get(name)!);
    for (const { name, before, after } of changes)
      if (after !== undefined) this.#add(name, after, before !== undefined);
    this.#forgetFailed();
    return !awaitsVerdict || this.#peers.size > 0;
  }

  /** Forgets the failed terms of members that have another term now, and beyond `MAX_FAILED` the terms of reaped members. */
  #forgetFailed(): void {
    const { node } = this.#host;
    for (const name of node.changes.since(this.#version) ?? this.#failed.keys()) {
      if (!this.#failed.has(name)) continue;
      this.#reaped.delete(name);
      if (!node.member(name)) this.#reaped.add(name);
      else if (this.#termOf(name) !== this.#failed.get(name)) this.#failed.delete(name);
    }
    this.#version = node.changes.version;
    for (const name of this.#reaped) {
      if (this.#failed.size <= MAX_FAILED) break;
      this.#reaped.delete(name);
      this.#failed.delete(name);
    }
  }

  #remove(peer: Peer): void {
    const { name, term, outcome } = peer;
    const answer = this.#inquiries.get(peer)?.answer;
    if (answer) this.#noteRumour(name, answer.holders);
    this.#peers.delete(name);
    // After `forceLeave` a dead member has the status "left", or is not listed.
    const isDead = (this.#host.node.member(name)?.state ?? "dead") === "dead";
    if (isDead) this.#failed.set(name, term!);
    this.absences.onEnd(name, term!, !isDead && this.#phase !== "resuming");
    if (outcome !== "out") this.#asker.holder.note?.onMissed();
  }

  get #meetsOtherSide(): boolean {
    return !this.isSettled && this.#now() < this.#meetsUntil;
  }

  #add(name: string, term: string, hadOtherTerm: boolean): void {
    const now = this.#now();
    const isOfOtherSide = this.#meetsOtherSide && !hadOtherTerm;
    if (isOfOtherSide && !this.#failed.has(name)) this.#failed.set(name, term);
    const peer = new Peer(name, term, meetings[this.#phase], this.#failed.get(name));
    if (this.#failedEarlier.delete(name) || peer.failedAs) peer.doubt(now, now);
    else if (!this.isSettled) peer.doubt(this.#beganAt, now);
    this.#peers.set(name, peer);
    this.absences.onListed(name, term);
  }

  /** Asks the peers whose answers are missing. */
  advance(): void {
    for (const [peer, inquiry] of this.#inquiries) {
      if (inquiry.answer && this.#isOpen(peer)) this.#accept(peer, inquiry.answer);
      if (!this.#mustAsk(peer)) inquiry.wake();
    }
    const peers = [...this.#peers.values()];
    let open = peers.filter((peer) => this.#isOpen(peer));
    if (!this.isSettled && open.length === 0) {
      const hasWitness = peers.some(({ outcome }) => outcome === "settled");
      if (!hasWitness) open = this.#openArbiters();
      if (hasWitness || (open.length === 0 && !this.#awaitsRumoured())) this.#settle();
    }
    open.push(...peers.filter((peer) => this.#mustConfirm(peer)));
    for (const peer of open) if (this.#inquiries.size < WIDTH && !this.#inquiries.has(peer)) void this.#ask(peer);
  }

  /** Asks one peer for its holders during a long join. The peer may leave as soon as this node is ready, and then answers no more. */
  async askForHolders(): Promise<void> {
    const [name] = this.#peers.keys();
    if (name === undefined) return;
    const answer = await ask(this.#host, this.#asker.question(name), NOTICE_MS);
    if (answer && !this.isSettled) this.#noteRumour(name, answer.holders);
  }

  #noteRumour(from: string, holders: Answer["holders"]): void {
    if (this.#lacksAny(holders)) this.#rumoured = { from, holders, until: this.#now() + LIMIT_MS };
    else if (this.#rumoured?.from === from) this.#rumoured = undefined;
  }

  #awaitsRumoured(): boolean {
    return this.#rumoured !== undefined && this.#now() < this.#rumoured.until && this.#lacksAny(this.#rumoured.holders);
  }

  #lacksAny(holders: Answer["holders"]): boolean {
    return holders.some(([name]) => this.#termOf(name) === undefined);
  }

  #settle(): void {
    this.#rumoured = undefined;
    this.#phase = "settled";
    this.#sources.clear();
    this.#barriers = undefined;
  }

  get mayHoldAny(): boolean {
    return !this.isSettled || this.#delaysAll() || this.#barriers!.exiting !== undefined;
  }

  /** For a key that this node owns: whether a peer may still hold it. */
  mayHold(key: string): boolean {
    if (this.#delaysAll()) return true;
    const { exiting, below } = this.#barriers!;
    if (exiting && exiting.rank(key, 1)[0] !== this.#host.name) return true;
    return below !== undefined && this.#peers.get(below.rank(key, 1)[0]!)?.outcome !== "settled";
  }

  /** Whether this node waits for the release of a peer that it has never regarded as failed. */
  awaits(name: string): boolean {
    const peer = this.#peers.get(name);
    return peer !== undefined && this.#isAwaited(peer) && !this.#failed.has(name);
  }

  /** Whether the peer is known to have listed this node's term at that time. */
  wasSeenBy(name: string, at: number): boolean {
    return at >= (this.#peers.get(name)?.seenAt ?? Number.POSITIVE_INFINITY);
  }

  isUninformed(name: string): boolean {
    return this.#failed.has(name) && !this.#peers.get(name)?.outcome;
  }

  verdictOn(name: string): Pick<Standing, "failed" | "late" | "account"> {
    const peer = this.#peers.get(name);
    const listed = [...this.#failed].filter(([member]) => member === name || !this.#reaped.has(member));
    const failed = listed.map(([member, term]) => member + term).concat(this.#lostAs);
    const isAccountable = this.#asker.holder.onOutdated && failed.length > 0;
    const isRead = isAccountable && this.#ring.revisionOf(name) >= accountRevision;
    const account = isRead ? this.absences.accountFor(name, this.#failed.get(name)) : undefined;
    return { failed, account, late: peer?.met === "late" || peer?.met === "admitted" ? peer.term : undefined };
  }

  /** Whether the peer may have served keys that this node has held in this term. */
  hasTakenOver(name: string, standing: Standing, ownTerm: string): boolean {
    const { term, failed, late } = standing;
    const isSource = (one: string) => this.#sources.has(one) && this.#peers.has(this.#sources.get(one)!);
    if (failed.some((one) => one === this.#host.name + ownTerm || isSource(one)))
      return !this.#isHarmless(name, standing);
    const peer = this.#peers.get(name);
    // A failed peer that returns is met late, but is no stranger.
    return late === ownTerm && peer?.term === term && peer.met !== "early" && this.#failed.get(name) !== term;
  }

  #isHarmless(name: string, standing: Standing): boolean {
    return this.#asker.holder.onOutdated !== undefined && this.absences.isHarmless(name, standing, this.holders.terms);
  }

  /** A question may be older than this node's pause, so only the final state `out` counts without an answer. */
  onQuestion(name: string, { term, state }: Standing): void {
    const peer = this.#peers.get(name);
    if (peer?.term !== term) return;
    const inquiry = this.#inquiries.get(peer);
    if (state === "out") this.#conclude(peer, "out");
    else if (state !== inquiry?.answer?.standing?.state) inquiry?.wake();
  }

  #findBarriers(): Barriers {
    const exiting: string[] = [];
    const below: string[] = [];
    let unheardUntil: number | undefined;
    let confirmedUntil: number | undefined;
    for (const { name, outcome, progress, confirmation } of this.#peers.values()) {
      if (outcome !== "out" && !this.#ring.has(name)) exiting.push(name);
      if (outcome === undefined || outcome === "settled") below.push(name);
      if (progress.is === "unheard") unheardUntil = Math.max(unheardUntil ?? progress.until, progress.until);
      if (confirmation.is === "provisional")
        confirmedUntil = Math.min(confirmedUntil ?? confirmation.until, confirmation.until);
    }
    return {
      unheardUntil,
      confirmedUntil,
      exiting: exiting.length > 0 ? new Candidates([this.#host.name, ...exiting]) : undefined,
      below: this.isSettled ? undefined : new Candidates(below),
    };
  }

  #delaysAll(): boolean {
    const { unheardUntil } = (this.#barriers ??= this.#findBarriers());
    return unheardUntil !== undefined && this.#now() < unheardUntil;
  }

  #mustAsk(peer: Peer): boolean {
    return this.#isOpen(peer) || this.#mustConfirm(peer);
  }

  /** Whether the peer lacks the outcome that this node needs. A peer that has exited the ring must be `out`. */
  #isOpen(peer: Peer): boolean {
    const { name, term, outcome } = peer;
    if (term === undefined) return !outcome && !this.isSettled && this.#arbiters.includes(peer);
    return this.#peers.get(name) === peer && (this.#ring.has(name) ? !outcome : outcome !== "out");
  }

  #mustConfirm(peer: Peer): boolean {
    if (!this.#asker.holder.movesData || this.#peers.get(peer.name) !== peer) return false;
    return !peer.isConfirmedAt(this.#now() + NOTICE_MS / 2);
  }

  /** A settled node asks a newcomer only to exchange verdicts. */
  #isAwaited(peer: Peer): boolean {
    return this.#isOpen(peer) && !(this.isSettled && this.#ring.has(peer.name));
  }

  /** Empty if a majority has answered. */
  #openArbiters(): Peer[] {
    this.#arbiters = this.#host
      .arbitersOf(this.#ring.id)
      .map((name) => this.#arbiters.find((one) => one.name === name) ?? new Peer(name, undefined, "early"));
    const open = this.#arbiters.filter(({ name, outcome }) => !outcome && name !== this.#host.name);
    return 2 * open.length < this.#arbiters.length ? [] : open;
  }

  async #ask(peer: Peer): Promise<void> {
    const inquiry = new Inquiry(this.#host, {
      isNeeded: () => this.#asker.needsAnswers() && this.#mustAsk(peer),
      question: () => this.#asker.question(peer.name),
      onAnswer: (answer) => this.#onAnswer(peer, answer),
      awaitsGossip: ({ holders }) => this.#lacksAny(holders),
    });
    this.#inquiries.set(peer, inquiry);
    if (!(await inquiry.run())) this.#giveUp(peer);
    this.#inquiries.delete(peer);
    this.#asker.onProgress();
  }

  #giveUp(peer: Peer): void {
    const { name, term } = peer;
    if (term !== undefined && this.#isAwaited(peer)) {
      this.#failed.set(name, term);
      this.absences.onEnd(name, term, false);
    }
    // A partition causes suspicions. Without one the peer's program hangs, which can last for ever.
    if (this.#host.living.members().every(({ state }) => state === "alive")) peer.confirm("lasting", this.#now());
    this.#conclude(peer, this.#ring.has(name) ? (peer.outcome ?? "yielded") : "out");
  }

  #onAnswer(peer: Peer, answer: Answer): void {
    const { isSeen, incarnation, standing } = answer;
    if (standing) this.#asker.onStanding(peer.name, standing);
    const isBehind = incarnation !== undefined && incarnation < this.#host.node.member(this.#host.name)!.incarnation;
    peer.confirm(isBehind ? "provisional" : "lasting", this.#now());
    if (standing) this.#followReturn(peer, standing);
    if (standing && this.#phase === "entering") this.#noteFailedEarlier(standing);
    if (this.#rumoured?.from === peer.name) this.#noteRumour(peer.name, answer.holders);
    if (isSeen) peer.seenAt ??= this.#now();
    if (isSeen || this.isSettled) peer.hear();
    this.#accept(peer, answer);
    this.#onChange();
  }

  #noteFailedEarlier({ failed }: Standing): void {
    for (const name of failed.map((one) => one.slice(0, -TERM_LENGTH)))
      if (!this.#peers.has(name) && this.#failedEarlier.size < MAX_FAILED) this.#failedEarlier.add(name);
  }

  #followReturn(peer: Peer, standing: Standing): void {
    const { name, failedAs } = peer;
    const { term, state, failed } = standing;
    peer.failedAs = undefined;
    // A restarted process knows nothing of that term.
    if (failedAs && (term === failedAs || failed.includes(name + failedAs))) {
      if (!this.#isHarmless(name, standing)) this.#asker.holder.onOutdated?.();
      this.absences.onReturn(name, failedAs);
    } else if (failedAs && this.#meetsOtherSide && this.#peers.get(name) === peer) {
      // The process has started on the other side. A further question brings it the verdict.
      this.#failed.set(name, peer.term!);
      this.#peers.set(name, peer.renewed(this.#now()));
    }
    // A peer that keeps its term in spite of this node's verdict has found this node's side harmless.
    if (this.#peers.get(name) !== peer || this.#failed.get(name) !== term) return;
    if (state !== "yielded" && state !== "settled") return;
    this.#failed.delete(name);
    peer.met = "early";
  }

  /** Takes the outcome of an answer, if it has one. */
  #accept(peer: Peer, { isSeen, holders, standing }: Answer): void {
    // The peer may have yielded keys to a member that gossip has not brought here yet.
    if (holders.some(([name, term]) => name !== this.#host.name && this.#termOf(name) !== term)) return;
    const { term, state } = standing ?? { term: peer.term, state: "out" };
    if (peer.term === undefined) {
      if (isSeen) this.#conclude(peer, "out");
    } else if (term === peer.term && (state === "out" || (isSeen && (state === "yielded" || state === "settled"))))
      this.#conclude(peer, state);
  }

  #conclude(peer: Peer, outcome: Outcome): void {
    // A peer's term ends with `out`, which a question can report before an older answer is accepted.
    if (peer.outcome === outcome || peer.outcome === "out") return;
    peer.conclude(outcome);
    if (outcome === "settled" && this.#phase === "entering") this.#sources.set(peer.name + peer.term, peer.name);
    this.#onChange();
  }

  #onChange(): void {
    this.#barriers = undefined;
    this.#asker.onProgress();
  }

  /** A member's term, even if the member has failed or left. */
  #termOf(name: string): string | undefined {
    return (
      this.holders.terms.get(name) ?? markOf(this.#host.node.member(name)?.reservedTags ?? {}, this.#ring.id)?.term
    );
  }

  #now(): number {
    return this.#host.node.scheduler.time.now();
  }
}
