/** This node's part in the hand-overs of one ring: its terms, and the gate at which work for a key waits until the node holds the key. */

import { onAbort } from "@hearsay/node/api/on-abort";
import { diffSorted } from "@hearsay/node/members/sorted-lists";
import { markText, Stage } from "../protocol/drain-tag.ts";
import { EarlierOwners } from "./earlier-owners.ts";
import type { HandOverHost, Holder, RingView } from "./hand-over-contract.ts";
import { accountRevision, isPassing, type Question, type Standing, type State } from "./hand-over-messages.ts";
import { ask } from "./inquiries.ts";
import { NOTICE_MS } from "./peer.ts";
import { Releases } from "./releases.ts";

/** In a larger pool a member asks its peers only once it needs a key, because each question takes a connection. */
const EAGER_MEMBERS = 32;
/** Longest time for which the keys of a named ring wait for a newcomer's join: ms. Members that start together need a second. */
const JOINING_MS = 2000;

/**
 * Whether this node knows its pool.
 * - `joining`: the node is in the ring, but asks no peer, and so takes no key.
 * - `overdue`: the node also stays out of a named ring, so that the old owners serve again.
 * - `joined`: the node has synchronised, or its seeds are silent. This state is final.
 */
type Entry = "joining" | "overdue" | "joined";

/** The result of `KeyHandOver.run` for work that has not run. */
export const notOwner = Symbol.for("hearsay.notOwner");

/** The services that the hand-overs of a node share. */
export interface Supervisor {
  /** Calls `onPause` of all hand-overs if the process has paused. */
  checkPause(): void;
  /** Calls `review` soon. */
  reviewSoon(): void;
  newTerm(): string;
  remove(ring: string): void;
}

export class KeyHandOver {
  readonly ring: RingView;
  readonly holder: Holder;
  readonly #host: HandOverHost;
  readonly #supervisor: Supervisor;
  readonly #releases: Releases;
  readonly #earlier: EarlierOwners;
  /** The waiting work of each key, in the order of arrival. The request limits bound it. */
  readonly #waiting = new Map<string, Set<(isOwner: boolean) => void>>();
  /** The members that await a notice, with the state in this node's last answer to them. */
  readonly #told = new Map<string, State>();
  #stage: Stage = Stage.out;
  #term: string;
  #mark: string | undefined;
  #announced: Promise<unknown> = Promise.resolve();
  #version = Number.NaN;
  #names: readonly string[];
  #self = { incarnation: 0, tags: "" };
  #hasServed = false;
  /** The latest key that had to wait. */
  #wanted: string | undefined;
  /** Monotonic ms. A stall postpones this time, because the end of the join may be unread. */
  #overdueAt: number;
  #checkedAt: number;
  #entry: Entry = "joining";
  #wasOut = false;
  #isSteppedOut = false;
  #hasExited = false;
  #exit: Promise<void> | undefined;

  /** @throws NodeError TAGS_TOO_LARGE */
  constructor(host: HandOverHost, supervisor: Supervisor, ring: RingView, holder: Holder) {
    this.#host = host;
    this.#supervisor = supervisor;
    this.ring = ring;
    this.holder = holder;
    this.#releases = new Releases(host, ring, holder, () => supervisor.reviewSoon());
    this.#earlier = new EarlierOwners(host, ring, {
      holder,
      needsAnswers: () => {
        this.#follow();
        return this.#needsAnswers;
      },
      question: (to) => this.#question(to),
      onStanding: (from, standing) => this.#onStanding(from, standing),
      onProgress: () => supervisor.reviewSoon(),
    });
    this.#checkedAt = host.node.scheduler.time.now();
    this.#overdueAt = this.#checkedAt + JOINING_MS;
    ring.refresh();
    this.#names = ring.names;
    this.#term = supervisor.newTerm();
    // A member outside the ring has a mark, too, which reserves the space.
    this.#announce(this.#belongs ? Stage.owning : Stage.out);
  }

  /** Whether all keys that this node owns are open, and it holds no others. */
  get holdsShare(): boolean {
    this.#follow();
    return this.#stage === Stage.owning && !this.#releases.isBusy && !this.#earlier.mayHoldAny;
  }

  /** False from this node's exit on, which the ring may show later. */
  get isOwning(): boolean {
    return this.#stage === Stage.owning;
  }

  /** The named states, for checks of their invariants. */
  get states() {
    return { entry: this.#entry, hasServed: this.#hasServed, ...this.#earlier.states };
  }

  /** Changes when this node has lost its keys. */
  get term(): string {
    return this.#term;
  }

  /** Whether a release with the reason `lost` may follow. */
  get isInDoubt(): boolean {
    this.#follow();
    return this.#earlier.isInDoubt;
  }

  /** See `EarlierOwners`. As of the last `access` or `holdsShare`. */
  get unconfirmedMs(): number {
    return this.#earlier.unconfirmedMs;
  }

  /** Whether a member has returned from a failure, and may not know yet that it has lost its keys. */
  isUninformed(member: string): boolean {
    this.#follow();
    return this.#earlier.isUninformed(member);
  }

  /** See `Holder.onOutdated`. */
  noteWrite(now: number): void {
    this.#earlier.absences.onWrite(now);
  }

  access(key: string): "open" | "waiting" | "foreign" {
    this.#follow();
    if (this.#stage !== Stage.owning || this.ring.ownerOf(key) !== this.#host.name) return "foreign";
    if (this.#releases.covers(key) || this.#earlier.mayHold(key)) {
      if (!this.#needsAnswers) this.#supervisor.reviewSoon();
      this.#wanted = key;
      return "waiting";
    }
    this.#hasServed = true;
    return "open";
  }

  /**
   * Whether the key is on its way to this node, and the member's state of it can be trusted.
   * @param sentAt a lower bound of the time at which the member sent the state: monotonic ms
   */
  expects(from: string, key: string, sentAt: number): boolean {
    const earlier = this.#earlier;
    if (this.access(key) !== "waiting" || earlier.takesState !== "now" || !earlier.awaits(from)) return false;
    // State for an earlier term can be stale, because its sender serves the key between the two terms.
    return !this.#wasOut || earlier.isSettled || earlier.wasSeenBy(from, sentAt);
  }

  /** Whether a later attempt to bring the state of this key would be in vain. */
  refuses(key: string): boolean {
    return this.access(key) === "open" || this.#earlier.takesState === "no";
  }

  /** Runs work when this node holds the key. A release waits for the work. `signal` is read only if the work has to wait. */
  run<T>(key: string, work: () => T, context: { readonly signal: AbortSignal }) {
    const access = this.access(key);
    if (access === "foreign") return notOwner;
    if (access === "open" && !this.#waiting.has(key)) return this.#releases.track(key, work());
    if (context.signal.aborted) return notOwner;
    return new Promise<Awaited<T> | typeof notOwner>((resolve) => {
      const queue = this.#waiting.get(key) ?? new Set();
      const start = async (): Promise<Awaited<T>> => await this.#releases.track(key, work());
      const end = (isOwner: boolean) => {
        stopListening();
        queue.delete(end);
        if (queue.size === 0) this.#waiting.delete(key);
        resolve(isOwner ? start() : notOwner);
      };
      const stopListening = onAbort(context.signal, () => end(false));
      this.#waiting.set(key, queue.add(end));
    });
  }

  readonly review = (): void => {
    const { budget } = this.#host.node.scheduler;
    if (this.#host.ended.aborted || !budget.admits(this.review)) return;
    this.#follow();
    if (this.#stage === Stage.releasing && !this.#releases.isBusy && !this.#hasExited) this.#announce(Stage.out);
    if (this.#needsAnswers && this.#entry === "joined") this.#earlier.advance();
    this.#sendNotices();
    for (const [key, queue] of this.#waiting)
      for (const end of queue) {
        const access = this.access(key);
        if (access === "waiting") break;
        if (!budget.admits(this.review)) return;
        end(access === "open");
      }
  };

  #sendNotices(): void {
    for (const [member, state] of this.#told) {
      if (this.#stateFor(member) !== state) void ask(this.#host, this.#question(member), NOTICE_MS);
      else if (!this.#host.node.member(member)) this.#told.delete(member);
    }
  }

  onPause(): void {
    this.#earlier.begin("resuming");
    this.holder.onPause?.();
  }

  onQuestion({ from, standing }: Question) {
    this.#onStanding(from, standing);
    this.#earlier.onQuestion(from, standing);
    const own = this.#standing(from);
    if (isPassing(own.state) && this.#host.node.member(from)) this.#told.set(from, own.state);
    else this.#told.delete(from);
    return { standing: own, holders: this.#earlier.holders };
  }

  /**
   * Releases all keys for good.
   * @throws NodeError HANDLER_FAILED, TIMED_OUT, CLOSED
   */
  exit(cause: "exit" | "leave"): Promise<void> {
    this.#hasExited = true;
    if (this.#stage === Stage.owning) this.#releaseAll(cause);
    this.#exit ??= this.#finishExit();
    return this.#exit;
  }

  /** Exits, and frees the ring's name. */
  async close(): Promise<void> {
    await this.exit("exit").catch(() => {});
    if (this.#mark === undefined) return;
    this.#supervisor.remove(this.ring.id);
    this.review();
    this.#replaceMark(undefined);
  }

  async #finishExit(): Promise<void> {
    const { stop } = this.#host;
    const [failure] = await Promise.all([this.#releases.ended, this.#announced]);
    // This process may end before the next owner asks.
    const heir = this.holder.note && this.ring.ownerOf(this.holder.note.key);
    if (heir !== undefined && !stop.isSilent(heir)) await ask(this.#host, this.#question(heir), stop.patienceMs);
    this.#announce(Stage.out);
    if (failure) throw failure;
  }

  get #needsAnswers(): boolean {
    if (this.#stage !== Stage.owning) return false;
    if (this.#hasServed || this.holder.movesData || this.#host.living.size <= EAGER_MEMBERS) return true;
    return this.#wanted !== undefined && this.ring.ownerOf(this.#wanted) === this.#host.name;
  }

  #nextEntry(): Entry {
    const { isSyncing, joinProblem, scheduler } = this.#host.node;
    const isJoining = joinProblem === undefined ? isSyncing : this.#host.awaitsJoin();
    if (!isJoining && !this.holder.isUnprepared?.()) return "joined";
    const now = scheduler.time.now();
    if (now - this.#checkedAt > NOTICE_MS) this.#overdueAt += now - this.#checkedAt;
    this.#checkedAt = now;
    return now < this.#overdueAt ? "joining" : "overdue";
  }

  get #belongs(): boolean {
    if (this.ring.isSteppedOut) return false;
    return this.ring.name === undefined ? this.ring.has(this.#host.name) : this.#entry !== "overdue";
  }

  #follow(): void {
    const { node, name } = this.#host;
    this.#supervisor.checkPause();
    this.ring.refresh();
    const entry = this.#entry;
    if (entry !== "joined") this.#entry = this.#nextEntry();
    const { isSteppedOut } = this.ring;
    if (node.changes.version === this.#version && entry === this.#entry && isSteppedOut === this.#isSteppedOut) return;
    this.#isSteppedOut = isSteppedOut;
    this.#version = node.changes.version;
    const entered = diffSorted(this.#names, this.ring.names).added.filter((one) => one !== name);
    this.#names = this.ring.names;
    if (entry !== "joined" && !this.#earlier.isInDoubt) this.#earlier.begin("entering");
    this.#followIncarnation();
    const isConfirmable = this.#earlier.follow();
    if (this.#stage !== Stage.owning) {
      if (this.#belongs && !this.#hasExited) this.#enter(entry);
    } else if (!this.#belongs) this.#releaseAll("exit");
    else if (!isConfirmable) this.#beginTerm("lost");
    else if (entered.length > 0) this.#releases.add("join", entered);
    if (entry === "joining" && this.#entry === "overdue") void this.#earlier.askForHolders();
    this.#supervisor.reviewSoon();
  }

  /** Each new incarnation overrides a claim of this node's death. With the same tags, it has refuted a claim. */
  #followIncarnation(): void {
    const before = this.#self;
    const { incarnation, tags, reservedTags } = this.#host.node.member(this.#host.name)!;
    this.#self = { incarnation, tags: JSON.stringify([tags, reservedTags]) };
    if (incarnation === before.incarnation) return;
    if (this.#self.tags === before.tags && this.#earlier.isSettled) this.#earlier.askAgain();
    else this.#earlier.voidConfirmations();
  }

  /** A newcomer that still returns state to the old owners keeps its term, and so keeps the rest of that state. */
  #enter(from: Entry): void {
    if (from === "overdue" && this.#releases.isBusy && !this.#earlier.isInDoubt) this.#announce(Stage.owning);
    else this.#beginTerm("entry");
  }

  #beginTerm(cause: "entry" | "lost"): void {
    if (cause === "lost") this.#earlier.lose(this.#term);
    else this.#wasOut = true;
    this.#term = this.#supervisor.newTerm();
    this.#earlier.begin(cause === "lost" ? "recovering" : "entering");
    if (cause === "lost") this.#releases.add(cause);
    this.#announce(Stage.owning);
  }

  #releaseAll(cause: "exit" | "leave"): void {
    this.#releases.add(cause);
    this.#announce(Stage.releasing);
  }

  #announce(stage: Stage): void {
    this.#stage = stage;
    this.#replaceMark(markText(this.ring.id, { stage, term: this.#term }));
    this.#supervisor.reviewSoon();
  }

  #replaceMark(mark: string | undefined): void {
    const before = this.#mark;
    this.#mark = mark;
    this.#announced = this.#host.announce(before, mark).catch(({ code, message }) => {
      const text = `${this.ring.label} has no hand-over, so unsaved changes may be lost: ${message}`;
      if (code === "TAGS_TOO_LARGE") this.#host.warn("release-failed", "HEARSAY_RELEASE_FAILED", text);
    });
  }

  #onStanding(from: string, standing: Standing): void {
    this.#follow();
    if (standing.note !== undefined) this.holder.note?.take(standing.note);
    if (standing.changes && !this.#earlier.isSettled) this.holder.changes?.take(standing.changes);
    if (this.#stage === Stage.owning && this.#earlier.hasTakenOver(from, standing, this.#term)) this.#beginTerm("lost");
  }

  #question(to: string): Question {
    const digest = this.#earlier.holders.digest();
    const standing = this.#standing(to);
    // Any question with a new state serves as the notice.
    if (standing.state !== this.#told.get(to)) this.#told.delete(to);
    return { ring: this.ring.id, from: this.#host.name, to, digest, standing };
  }

  #standing(to: string): Standing {
    return {
      term: this.#term,
      state: this.#stateFor(to),
      note: this.holder.note?.read(),
      changes: this.ring.revisionOf(to) >= accountRevision ? this.holder.changes?.read() : undefined,
      ...this.#earlier.verdictOn(to),
    };
  }

  #stateFor(member: string): State {
    if (this.#releases.owes(member)) return "releasing";
    if (this.#stage !== Stage.owning) return "out";
    if (!this.ring.has(member)) return "unaware";
    return this.#earlier.isSettled ? "settled" : "yielded";
  }
}
