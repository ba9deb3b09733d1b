/**
 * Membership rules: computes the status of each member from the events of the failure detector and from intents.
 *
 *        ┌─────────┐  leave intent  ┌─────────┐  death seen  ┌──────┐
 *   ───▶ │  alive  │ ─────────────▶ │ leaving │ ───────────▶ │ left │
 *        │         │ ◀───────────── │         │              │      │
 *        └─────────┘  join intent   └─────────┘              └──────┘
 *             │                                                 ▲
 *             │ death seen      ┌────────┐     leave intent     │
 *             └───────────────▶ │ failed │ ─────────────────────┘
 *                               └────────┘
 *
 * A member that the detector reports alive again becomes alive. Failed and left members are reaped after a timeout, or pruned.
 *
 * Only a leave intent makes a leave graceful; memberlist's state `left` counts only with `leavesQuickly`. An intent is accepted if its Lamport
 * time is higher than the last accepted time, so the status of a live member does not depend on the order in which
 * intents arrive.
 *
 * Differences from Serf:
 * - A prune of a leaving member waits on a timer instead of blocking the node, and is cancelled if the member refutes.
 * - The table is bounded.
 * - Implausible Lamport times are refused (`lamport.ts`).
 * - If a join and a leave intent have the same time, the join wins.
 * - Times from a peer's list of left members do not rise with each exchange (`applyLeftThere`).
 * - A prune of a left member skips one Lamport time (`stampPrune`).
 * - A node that learns of a later status time than its own sends a new join intent (`applyKnownThere`).
 */
import type { MemberView, NameTable } from "@hearsay/core";
import type { SerfConfig } from "../model/config.ts";
import { LamportClock } from "../model/lamport.ts";
import { type Gone, SerfMembers, Status } from "../model/members.ts";
import { type IntentKind, RecentIntents } from "./recent-intents.ts";

/** How long a transient member stays listed after its leave: ms. Meanwhile the leave spreads, and event handlers see it. */
const transientTombstoneMs = 10_000;
/** How long a transient member stays listed as failed: ms. If this node has only missed the leave, no peer remembers that leave. */
const transientFailedMs = 15 * 60_000;

/** Effects of the rules outside this class; the Serf machine implements them. */
interface MembershipListener {
  onMember(
    type: "member-join" | "member-leave" | "member-failed" | "member-update" | "member-reap",
    id: number,
    /** The detector's view, if the change came from the detector. */
    view: MemberView | undefined,
  ): void;
  /** Broadcast a join intent: a leave intent falsely names this node, or peers know a later status time than its own. */
  onAccused(): void;
  /** Stop reconnecting to this member. */
  onUnwanted(name: string): void;
  /**
   * Whether other members cannot decide about this member (`ClaimGuard.isProtected` in `@hearsay/core`). Its status then follows
   * the failure detector alone, which believes a leave only from the member itself. Default: no member.
   */
  isProtected?(name: string): boolean;
  /** See `SerfOptions.leavesQuickly`. */
  readonly leavesQuickly?: ((member: MemberView) => boolean) | undefined;
  /** See `SerfOptions.isTransient`. */
  readonly isTransient?: ((member: MemberView) => boolean) | undefined;
}

export class Membership {
  readonly members: SerfMembers;
  readonly clock = new LamportClock();
  readonly recent: RecentIntents;
  readonly #self: string;
  readonly #config: SerfConfig;
  readonly #maxMembers: number;
  readonly #listener: MembershipListener;
  /** Pending prunes: members to be erased, and the earliest time of that: ms. Infinity: as soon as the member has left. */
  readonly #prunes = new Map<number, number>();
  /** Left members whose later join is known, by its intent or from a peer's state; the detector has not reported them alive yet. */
  readonly #returning = new Set<number>();
  #flaps = 0;
  /** This node's own leave has begun: leave intents that name it are true. */
  leaving = false;

  constructor(self: string, names: NameTable, config: SerfConfig, maxMembers: number, listener: MembershipListener) {
    this.#self = self;
    this.#config = config;
    this.#maxMembers = maxMembers;
    this.#listener = listener;
    this.members = new SerfMembers(names);
    this.recent = new RecentIntents(config.maxRecentIntents);
  }

  /** Number of members that failed and rejoined within the flap timeout. */
  get flaps(): number {
    return this.#flaps;
  }

  /** Number of pending prunes. */
  get pruneCount(): number {
    return this.#prunes.size;
  }

  /** Time of the earliest pending prune: ms; Infinity if there is none. */
  get nextPrune(): number {
    let next = Number.POSITIVE_INFINITY;
    if (this.#prunes.size === 0) return next; // The usual case; called after every packet.
    for (const at of this.#prunes.values()) if (at < next) next = at;
    return next;
  }

  /**
   * The list of left members for this node's push/pull state. It omits members that have joined again since they left:
   * their status time is the time of the join. A peer that does not know such a member would take it for leaving at that time, and
   * never correct that.
   */
  leftNames(leftIds: readonly number[]): string[] {
    return leftIds.flatMap((id) => (this.#returning.has(id) ? [] : this.members.names.nameOf(id)));
  }

  // ---- events of the failure detector

  onAlive(view: MemberView, now: number): void {
    const members = this.members;
    let id = members.find(view.name);
    if (id < 0) {
      this.#evictOldest();
      const intent = this.recent.get(view.name);
      id = members.add(view.name, intent?.lTime ?? 0, now);
      if (intent?.kind === "leave" && !this.#isProtected(view.name)) members.setPresent(id, Status.leaving, now);
    } else {
      const gone = members.gone(id);
      if (members.status(id) === Status.failed && gone && now - gone.at < this.#config.flapTimeoutMs) this.#flaps++;
      members.setPresent(id, Status.alive, now);
      this.#prunes.delete(id);
      this.#returning.delete(id);
    }
    this.#listener.onMember("member-join", id, view);
  }

  onGone(view: MemberView, now: number): void {
    const members = this.members;
    const id = members.find(view.name);
    if (id < 0) return;
    const status = members.status(id);
    const needsNoIntent =
      view.state === "left" && (this.#isProtected(view.name) || this.#listener.leavesQuickly?.(view));
    if (status === Status.leaving || needsNoIntent) {
      this.#setLeft(id, { at: now, last: view }, now);
      this.#listener.onMember("member-leave", id, view);
    } else if (status === Status.alive) {
      members.setGone(id, Status.failed, { at: now, last: view }, now);
      if (this.#listener.isTransient?.(view)) this.#prunes.set(id, now + transientFailedMs);
      this.#listener.onMember("member-failed", id, view);
    }
  }

  onUpdate(view: MemberView): void {
    const id = this.members.find(view.name);
    if (id >= 0) this.#listener.onMember("member-update", id, view);
  }

  // ---- intents

  /**
   * Whether an intent with this time is accepted now. An intent about an unknown name moves the clock by steps only, because
   * any sender can invent such names.
   */
  accepts(name: string, lTime: number, now: number): boolean {
    return this.clock.accepts(lTime, now, this.members.find(name) >= 0);
  }

  /** Handles a leave intent (Serf's `handleNodeLeaveIntent`). Returns whether to rebroadcast it. */
  applyLeave(name: string, lTime: number, prune: boolean, now: number): boolean {
    return this.#leave(name, lTime, prune, Status.none, now);
  }

  /** Applies a leave intent of this node, about itself or another member. */
  applyOwnLeave(name: string, lTime: number, prune: boolean, now: number): void {
    this.#leave(name, lTime, prune, Status.none, now, true);
  }

  /**
   * Handles a join intent (Serf's `handleNodeJoinIntent`). Returns whether to rebroadcast it. If a join and a leave intent have
   * the same time, the join wins in either order of arrival: only a node that is present sends one.
   */
  applyJoin(name: string, lTime: number, now: number): boolean {
    return this.#join(name, lTime, Status.leaving, now);
  }

  /**
   * Handles an entry of a peer's push/pull state: the status time of a member that the peer does not list as left. It may be
   * the time of a leave that is under way, so an equal time changes nothing.
   * @param isJoining whether this node joins by the exchange, so that a join intent follows. A node that its peers find sends none
   */
  applyKnownThere(name: string, lTime: number, now: number, isJoining = false): void {
    const id = this.members.find(name);
    const isSelf = id >= 0 && name === this.#self;
    const isFirstJoin = isSelf && isJoining && this.members.statusLTime(id) === 0;
    const isLater = this.#join(name, lTime, Status.none, now);
    if (!isSelf || isFirstJoin) return;
    // The peer knows a status time of this node that is later than its own: it is from before a restart. Peers that know it
    // would ignore the present join intent as old, and may take this node for leaving.
    if (isLater && !this.leaving) this.#listener.onAccused();
  }

  /**
   * Handles a member that a peer lists as left, with the status time there: the time of the leave, or a later one. For a member
   * that failed here an equal time is enough, since this node may have got that time from a peer that saw the member leaving.
   *
   * Serf adds one to each of these times. So they rise with every exchange, and the clocks with them. They can overtake the
   * join intent of a member that has returned, which then stays in status leaving.
   */
  applyLeftThere(name: string, lTime: number, now: number): void {
    this.#leave(name, lTime, false, Status.failed, now);
  }

  /**
   * Returns the time for a join intent of this node: one above the clock, where Serf uses the clock itself. Serf peers that
   * list this node as left may have raised the time of that leave to the value of the clock (see `applyLeftThere`). Of two
   * intents with equal times Serf accepts the first.
   */
  stampJoin(now: number): number {
    const lTime = this.clock.increment();
    this.applyJoin(this.#self, lTime, now);
    return lTime;
  }

  /** Returns the time for a leave intent about any member. */
  stampLeave(): number {
    const lTime = this.clock.time;
    this.clock.increment();
    return lTime;
  }

  /**
   * Returns the time for a prune. For a member that has left, this is one above the clock: after a push/pull with this node, a Serf
   * peer may have raised the time of that leave to the value of the clock (see `applyLeftThere`), and would ignore an equal time.
   * A larger step would let the prune overtake more join intents of members that are returning.
   */
  stampPrune(name: string): number {
    if (this.members.left.has(this.members.find(name))) this.clock.increment();
    return this.stampLeave();
  }

  // ---- removal

  /**
   * Erases members that have been failed or left for too long, and old recent intents.
   * @param aloneAt ms: when this node last had no live peer. An isolated node keeps failed members, because it still tries to
   *   reconnect to them. They stay for at least `reconnectTimeoutMs` after that time.
   */
  reap(now: number, aloneAt = Number.NEGATIVE_INFINITY): void {
    const { reconnectTimeoutMs } = this.#config;
    if (now - aloneAt >= reconnectTimeoutMs) this.#reapList(this.members.failed, now - reconnectTimeoutMs);
    const leftBefore = now - this.#config.tombstoneTimeoutMs;
    this.#reapList(this.members.left, leftBefore);
    for (const [id, { at }] of this.members.backdated) if (at <= leftBefore) this.#erase(id);
    this.recent.expire(now, this.#config.recentIntentTimeoutMs);
  }

  /** Erases the members whose prune is due. A member that is still leaving is erased when it has left. */
  runPrunes(now: number): void {
    for (const [id, at] of this.#prunes) {
      if (at > now) continue;
      if (this.members.status(id) === Status.leaving) this.#prunes.set(id, Number.POSITIVE_INFINITY);
      else this.#erase(id);
    }
  }

  #setLeft(id: number, gone: Gone, now: number): void {
    this.members.setGone(id, Status.left, gone, now);
    if (this.#prunes.get(id) === Number.POSITIVE_INFINITY) this.#prunes.set(id, now);
    else if (this.#listener.isTransient?.(gone.last)) this.#prunes.set(id, now + transientTombstoneMs);
    this.#listener.onUnwanted(gone.last.name);
  }

  #prune(id: number, now: number): void {
    if (this.members.status(id) !== Status.leaving) this.#erase(id);
    else if (!this.#prunes.has(id)) {
      // The leave may be under way: wait, so that applications see the member leave before it is reaped.
      this.#prunes.set(id, now + this.#config.broadcastTimeoutMs + this.#config.leavePropagateMs);
    }
  }

  #reapList(list: ReadonlyMap<number, { readonly at: number }>, before: number): void {
    for (const [id, gone] of list) {
      if (gone.at > before) return;
      this.#erase(id);
    }
  }

  #erase(id: number): void {
    const name = this.members.names.nameOf(id);
    this.#prunes.delete(id);
    this.#returning.delete(id);
    this.#listener.onUnwanted(name);
    this.#listener.onMember("member-reap", id, undefined);
    this.members.remove(id);
  }

  /** Keeps the table within its limit: evicts the oldest left members first, then the oldest failed ones. */
  #evictOldest(): void {
    while (this.members.length >= this.#maxMembers) {
      const oldest = this.members.left.keys().next().value ?? this.members.failed.keys().next().value;
      if (oldest === undefined) return; // All members are live: the detector's own limit applies.
      this.#erase(oldest);
    }
  }

  #isProtected(name: string): boolean {
    return this.#listener.isProtected?.(name) ?? false;
  }

  #leave(name: string, lTime: number, prune: boolean, tieFor: Status, now: number, isOwn = false): boolean {
    const id = this.#admit("leave", name, lTime, tieFor, now);
    if (typeof id === "boolean") return id;
    if (name === this.#self && !this.leaving) {
      this.#listener.onAccused();
      return false;
    }
    const members = this.members;
    // Also when the status stays the same: otherwise two nodes would rebroadcast each other's copies forever.
    members.setStatusLTime(id, lTime);
    if (!isOwn && this.#isProtected(name)) return true;
    this.#returning.delete(id);
    const gone = members.gone(id);
    if (members.status(id) === Status.alive) {
      members.setPresent(id, Status.leaving, now);
    } else if (members.status(id) === Status.failed && gone) {
      this.#setLeft(id, gone, now);
      this.#listener.onMember("member-leave", id, undefined);
    }
    if (prune && name !== this.#self) this.#prune(id, now);
    return true;
  }

  #join(name: string, lTime: number, tieFor: Status, now: number): boolean {
    const id = this.#admit("join", name, lTime, tieFor, now);
    if (typeof id === "boolean") return id;
    this.members.setStatusLTime(id, lTime);
    if (this.members.status(id) === Status.left) this.#returning.add(id);
    if (this.members.status(id) === Status.leaving && !this.#isOurLeave(name)) {
      this.members.setPresent(id, Status.alive, now);
      this.#prunes.delete(id);
    }
    return true;
  }

  /**
   * Witnesses the time of an intent and decides whether it counts. Returns the number of the member to change; or, if no member
   * changes, whether to rebroadcast the intent.
   * @param tieFor for members with this status, an intent with the same time as the last one counts, too
   */
  #admit(kind: IntentKind, name: string, lTime: number, tieFor: Status, now: number): number | boolean {
    const id = this.members.find(name);
    if (!this.clock.witness(lTime, now, id >= 0)) return false;
    if (id < 0) return this.recent.note(name, kind, lTime, now);
    const statusLTime = this.members.statusLTime(id);
    if (lTime > statusLTime) return id;
    return lTime === statusLTime && this.members.status(id) === tieFor && !this.#isOurLeave(name) ? id : false;
  }

  #isOurLeave(name: string): boolean {
    return this.leaving && name === this.#self;
  }
}
