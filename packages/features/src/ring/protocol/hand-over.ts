/**
 * The state machine of one node in the hand-overs of one ring. It decides which keys the node may serve, and has no I/O.
 * The driver calls `follow` before each other input or read, which then happens at that time. After an input it polls the events.
 * All times are monotonic ms.
 */

import { Asker, type Need } from "./asker.ts";
import {
  type Ask,
  FEW_MEMBERS,
  type HandOverEvent,
  type HolderList,
  type ListedMember,
  type Ranking,
  type Settings,
  type Shared,
  type View,
} from "./contract.ts";
import { Stage } from "./drain-tag.ts";
import { EarlierOwners } from "./earlier-owners.ts";
import { CHECK_MS, JOINING_MS } from "./limits.ts";
import { type Answer, isPassing, type Question, type Standing, type State } from "./messages.ts";
import { Peers } from "./peers.ts";
import { ReleaseQueue } from "./release-queue.ts";
import { Verdicts } from "./verdicts.ts";

/**
 * Whether this node knows its pool. Only a `joined` node takes keys.
 * - `joining`: the node is in the ring, and receives state.
 * - `overdue`: the node stays out of a named ring, so that the old owners serve again.
 * - `heir`: the node is overdue, but in the ring until another owner is settled, because the state of the last owners needs a receiver.
 * - `joined`: the node has synchronised, or its seeds are silent. This state is final.
 */
type Entry = "joining" | "overdue" | "heir" | "joined";

export type Access = "open" | "waiting" | "foreign";

/** The answer of any member. Without a standing, the member takes no part in the ring's hand-overs. */
export function answerTo(
  question: Question,
  holders: HolderList,
  asker: Pick<ListedMember, "state" | "incarnation"> | undefined,
  standing?: Standing,
): Answer {
  return {
    isSeen: holders.terms.get(question.from) === question.standing.term && asker?.state === "alive",
    incarnation: asker?.incarnation ?? 0,
    holders: holders.digest() === question.digest ? [] : [...holders.terms],
    standing,
  };
}

export class HandOver {
  readonly releases: ReleaseQueue;
  readonly #s: Shared;
  readonly #events: HandOverEvent[] = [];
  readonly #peers: Peers;
  readonly #verdicts: Verdicts;
  readonly #earlier: EarlierOwners;
  readonly asker: Asker;
  #stage: Stage = Stage.out;
  /** Changes when this node has lost its keys, or enters the ring again. */
  term: string;
  #entry: Entry = "joining";
  /** A stall postpones this time, because the end of the join may be unread. */
  #overdueAt: number;
  #hasMetOwner = false;
  #hasServed = false;
  /** Whether this node served its first key before it had found its pool. */
  #hasServedAlone = false;
  #wasOut = false;
  #hasExited = false;
  /** The latest key that had to wait. */
  #wanted: string | undefined;
  /** The view at the last `follow`. */
  #seen: { version: number; ring: Ranking; isSteppedOut: boolean };
  #self = { incarnation: 0, tags: "" };

  constructor(settings: Settings, view: View, now: number) {
    const { name, ring, isNamed, movesData, reportsWrites, newTerm } = settings;
    const emit = (event: HandOverEvent) => void this.#events.push(event);
    this.#s = { name, ring, isNamed, movesData, reportsWrites, newTerm, view, now, emit };
    this.releases = new ReleaseQueue(this.#s);
    this.#peers = new Peers(this.#s);
    this.#verdicts = new Verdicts(this.#s, this.#peers, this.releases);
    this.#earlier = new EarlierOwners(this.#s, this.#peers, this.#verdicts);
    this.asker = new Asker(this.#s, this.#peers, this.#verdicts, this.#earlier, {
      need: () => this.#need,
      isJoined: () => this.#entry === "joined",
      question: (to) => this.question(to),
    });
    this.#overdueAt = now + JOINING_MS;
    this.#seen = { version: -1, ring: view.ring(), isSteppedOut: view.isSteppedOut() };
    this.term = newTerm();
    // A member outside the ring has a mark, too, which reserves the space.
    this.#announce(this.#belongs ? Stage.owning : Stage.out);
  }

  // Reads

  /** False from this node's exit on, which the ring may show later. */
  get isOwning(): boolean {
    return this.#stage === Stage.owning;
  }

  get isSettled(): boolean {
    return this.#earlier.isSettled;
  }

  /** Whether a release with the cause `lost` may follow. */
  get isInDoubt(): boolean {
    return this.#earlier.isInDoubt;
  }

  /** Whether all keys that this node owns are open, and it holds no others. */
  get holdsShare(): boolean {
    return this.isOwning && !this.releases.isBusy && !this.#earlier.mayHoldAny;
  }

  /** For how long a peer's confirmation has been missing; negative if none is. Only with `movesData`. */
  get unconfirmedMs(): number {
    return this.#s.now - this.#peers.confirmedUntil;
  }

  /** The named states, for checks of their invariants. */
  get states() {
    return {
      now: this.#s.now,
      term: this.term,
      entry: this.#entry,
      phase: this.#earlier.phase,
      hasServed: this.#hasServed,
      lostAs: this.#verdicts.lostAs,
      isInReunion: this.#verdicts.isInReunion,
      ends: this.#verdicts.absences.ends,
      peers: this.#peers.all,
      misfiled: this.#peers.misfiled,
    };
  }

  /** Whether a member has returned from a failure, and may not know yet that it has lost its keys. */
  isUninformed(member: string): boolean {
    const peer = this.#peers.get(member);
    return peer?.failedAs !== undefined && !peer.stay?.outcome;
  }

  pollEvent(): HandOverEvent | undefined {
    return this.#events.shift();
  }

  // Inputs

  /** The process has stalled for so long that a peer may have taken over. This input precedes `follow`. */
  handlePause(ms: number, now: number): void {
    this.#setTime(now);
    this.#earlier.onPause(ms);
  }

  /** Catches up with the time and the view. */
  follow(now: number): void {
    const { view } = this.#s;
    const entry = this.#entry;
    this.#setTime(now);
    if (entry !== "joined") this.#entry = this.#nextEntry();
    const isSameView = view.changes.version === this.#seen.version && view.isSteppedOut() === this.#seen.isSteppedOut;
    if (isSameView && entry === this.#entry) return;
    if (entry !== "joined" && this.#entry === "joined") this.#earlier.onJoined();
    this.#followIncarnation();
    const entered = this.#followMembers();
    this.#followRing(entry, entered);
    // The node had announced its mark before it knew these members.
    if (entry !== "joined" && view.ring().names.length <= FEW_MEMBERS)
      for (const member of entered) this.#s.emit({ type: "tell", member });
    this.#s.emit({ type: "progress" });
  }

  /** To be called at `asker.nextDeadline`, soon after `progress`, and every `CHECK_MS`. */
  handleTimeout(): void {
    if (this.#stage === Stage.releasing && this.releases.isOver && !this.#hasExited) this.#announce(Stage.out);
    this.asker.advance();
    for (const { name, told } of this.#peers.told)
      if (this.#stateFor(name) !== told) this.#s.emit({ type: "notice", question: this.question(name) });
  }

  handleQuestion(question: Question): Answer {
    const { from, standing } = question;
    const { view } = this.#s;
    this.#onStanding(from, standing);
    this.asker.onQuestion(from, standing);
    const own = this.#standing(from);
    const asker = view.member(from);
    this.#peers.change(this.#peers.recordOf(from), { told: asker && isPassing(own.state) ? own.state : undefined });
    return answerTo(question, view.holders, asker, own);
  }

  /** @param answer undefined after a failure */
  handleAnswer(ask: Ask, answer: Answer | undefined): void {
    if (answer?.standing) this.#onStanding(ask.question.to, answer.standing);
    this.asker.onAnswer(ask, answer);
  }

  /** The holder wants to serve a key. */
  access(key: string): Access {
    if (!this.isOwning || !this.#owns(key)) return "foreign";
    if (this.releases.covers(key) || this.#earlier.mayHold(key)) {
      if (this.#need === "nothing") this.#s.emit({ type: "progress" });
      this.#wanted = key;
      return "waiting";
    }
    if (!this.#hasServed) this.#hasServedAlone = this.#s.view.seeksPool();
    this.#hasServed = true;
    return "open";
  }

  /**
   * A member offers the state of a key. The holder adopts it, refuses it for good, or has it offered again later.
   * @param sentAt a lower bound of the time at which the member sent the state
   */
  handleOffer(from: string, key: string, sentAt: number): "adopt" | "refuse" | "later" {
    const access = this.access(key);
    // After a pause, a take-over voids received state together with this node's own. After a take-over, no release would void it.
    if (access === "open" || this.#earlier.phase === "recovering") return "refuse";
    const peer = this.#peers.get(from);
    const isAwaited = peer !== undefined && peer.failedAs === undefined && this.#earlier.awaits(peer);
    if (access === "foreign" || !isAwaited) return "later";
    if (this.isSettled) return this.isInDoubt ? "later" : "adopt";
    // State for an earlier term can be stale, because its sender serves the key between the two terms.
    const mayBeForEarlierTerm = this.#wasOut && sentAt < (peer.stay!.seenAt ?? Number.POSITIVE_INFINITY);
    return mayBeForEarlierTerm ? "later" : "adopt";
  }

  /** The holder has confirmed a write. */
  noteWrite(now: number): void {
    this.#verdicts.absences.onWrite(now);
  }

  /** Releases all keys for good. */
  exit(cause: "exit" | "leave"): void {
    this.#hasExited = true;
    if (this.isOwning) this.#releaseAll(cause);
  }

  /** The releases of the exit have ended, and so have the driver's last messages. */
  finishExit(): void {
    this.#announce(Stage.out);
  }

  /** Any question with a new state serves as the notice. */
  question(to: string): Question {
    const { ring, name, view } = this.#s;
    const standing = this.#standing(to);
    const peer = this.#peers.get(to);
    if (peer?.told && peer.told !== standing.state) this.#peers.change(peer, { told: undefined });
    return { ring, from: name, to, digest: view.holders.digest(), standing };
  }

  // This node's entry and terms

  #setTime(now: number): void {
    if (this.#entry === "joining") this.#overdueAt += Math.max(0, now - this.#s.now - CHECK_MS);
    this.#s.now = now;
  }

  #nextEntry(): Entry {
    const { view, name, now, movesData } = this.#s;
    if (!view.isJoining()) return "joined";
    const hasOtherOwner = view.ring().names.some((owner) => owner !== name);
    this.#hasMetOwner ||= hasOtherOwner || this.#peers.holders.size > 0;
    if (now < this.#overdueAt) return "joining";
    const isLastReceiver = movesData && this.#hasMetOwner && !hasOtherOwner;
    return isLastReceiver || this.#entry === "heir" ? "heir" : "overdue";
  }

  get #belongs(): boolean {
    const { view, name, isNamed } = this.#s;
    if (view.isSteppedOut()) return false;
    return isNamed ? this.#entry !== "overdue" : view.ring().has(name);
  }

  #owns(key: string): boolean {
    return this.#s.view.ring().rank(key, 1)[0] === this.#s.name;
  }

  /** In a large pool a member asks its peers only once it needs a key, because each question takes a connection. */
  get #need(): Need {
    const isEager = this.#hasServed || this.#s.movesData || this.#s.view.poolSize() <= FEW_MEMBERS;
    const needsKeys = isEager || (this.#wanted !== undefined && this.#owns(this.#wanted));
    if (!needsKeys || this.#hasExited) return "nothing";
    if (this.#entry === "joined") return this.isOwning ? "outcomes" : "nothing";
    return this.#entry === "heir" ? "sight" : "list";
  }

  /** A new incarnation with the same tags has refuted a claim. */
  #followIncarnation(): void {
    const { view, name } = this.#s;
    const before = this.#self;
    this.#self = { incarnation: view.member(name)!.incarnation, tags: view.ownTags() };
    if (this.#self.incarnation !== before.incarnation) this.#earlier.onIncarnation(this.#self.tags === before.tags);
  }

  /** Returns the peers that have entered the ring. */
  #followMembers(): string[] {
    const { view, name: own } = this.#s;
    const [before, ring] = [this.#seen, view.ring()];
    this.#seen = { version: view.changes.version, ring, isSteppedOut: view.isSteppedOut() };
    const names =
      view.changes.since(before.version) ??
      new Set([...this.#peers.all.map(({ name }) => name), ...view.holders.terms.keys(), ...ring.names]);
    const changed = [...names].filter((name) => name !== own);
    this.#earlier.follow(changed);
    return changed.filter((name) => ring.has(name) && !before.ring.has(name));
  }

  #followRing(entryBefore: Entry, entered: readonly string[]): void {
    if (!this.isOwning) {
      if (this.#belongs && !this.#hasExited) this.#enter(entryBefore);
    } else if (this.#isDisplacedBy(entered)) {
      this.#lose();
      this.#releaseAll("exit");
      // The peers do not ask a member outside their ring, and so would miss its verdicts.
      for (const name of entered) this.#s.emit({ type: "notice", question: this.question(name) });
    } else if (!this.#belongs) this.#releaseAll("exit");
    else if (this.#earlier.mustAssumeLoss) this.#lose();
    else if (entered.length > 0) this.releases.add("join", entered);
  }

  /** Whether this node has served keys as the last resort of its start, beside holders that it did not know. */
  #isDisplacedBy(entered: readonly string[]): boolean {
    const { view, isNamed } = this.#s;
    const wasLastResort = !isNamed && view.isStarting();
    const meetsHolder = entered.some((name) => view.holders.terms.has(name));
    return wasLastResort && this.#hasServedAlone && !this.#belongs && meetsHolder;
  }

  #enter(from: Entry): void {
    // A newcomer that still returns state to the old owners keeps its term, and so keeps the rest of that state.
    const keepsTerm = from === "overdue" && this.releases.isBusy && !this.isInDoubt;
    if (!keepsTerm) {
      this.#wasOut = true;
      this.term = this.#s.newTerm();
      this.#earlier.onEntry();
    }
    this.#announce(Stage.owning);
  }

  #onStanding(from: string, standing: Standing): void {
    if (!this.isOwning) return;
    if (this.#verdicts.hasTakenOver(from, standing, this.term)) this.#lose();
    else if (this.#entry === "heir" && standing.state === "settled" && this.#s.view.ring().has(from)) {
      this.#entry = "overdue";
      this.#releaseAll("exit");
    }
  }

  #lose(): void {
    this.#verdicts.onOwnLoss(this.term);
    this.term = this.#s.newTerm();
    this.#earlier.onLoss();
    this.releases.add("lost");
    this.#announce(Stage.owning);
  }

  #releaseAll(cause: "exit" | "leave"): void {
    this.releases.add(cause);
    this.#announce(Stage.releasing);
  }

  #announce(stage: Stage): void {
    this.#stage = stage;
    this.#s.emit({ type: "mark", mark: { stage, term: this.term } });
    this.#s.emit({ type: "progress" });
  }

  #standing(to: string): Standing {
    const { failed, account, late } = this.#verdicts.towards(to, this.isOwning);
    return { term: this.term, state: this.#stateFor(to), failed, account, late };
  }

  #stateFor(member: string): State {
    // A member that has exited so distinguishes a busy owner from another member that exits.
    if (this.isOwning && !this.#s.view.ring().has(member)) return "unaware";
    if (this.releases.owes(member)) return "releasing";
    if (!this.isOwning) return "out";
    return this.isSettled ? "settled" : "yielded";
  }
}
