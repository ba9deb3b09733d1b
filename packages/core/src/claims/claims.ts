/**
 * Member states: applies alive, suspect and dead messages ("claims") to the member list, and refutes those about this node
 * (SWIM section 4.2; memberlist state.go aliveNode, suspectNode, deadNode). Every state change of every member happens here.
 *
 *   from                 to          on
 *   alive                suspect     a suspect message, or this node's own failed probe
 *   suspect              dead        no refutation within the suspicion timeout
 *   alive, suspect       dead        a dead message from another member; after a partition, see `second-hand-deaths.ts`
 *   alive, suspect       left        a dead message from the member itself, unless it names another process
 *   suspect, dead, left  alive       an alive message with a higher incarnation
 *   dead, left           forgotten   `gossipToTheDeadMs` later (`MemberList.endTurn`)
 *
 * Each claim passes the same steps:
 *
 *   1. Is the claim valid?             `claim-validator.ts`, and `claim-guard.ts` for signatures
 *   2. Is it about this node?          `refutations.ts`
 *   3. Is the address the member's?    `moves.ts`; only alive messages have an address
 *   4. Is it newer?                    alive needs a higher incarnation; suspect and dead need at least the same
 *   5. Apply it, and announce it by gossip and events.
 */

import { type Shared, Urgency } from "../context/shared.ts";
import type { NewsKind } from "../model/carrier.ts";
import {
  type Accusation,
  type ClaimOrigin,
  type ClaimOutcome,
  isSamePlace,
  localOrigin,
  noVersions,
  type ValidAlive,
  versionsOf,
} from "../model/claim.ts";
import type { GuardVerdict } from "../model/claim-guard.ts";
import type { Endpoint } from "../model/endpoint.ts";
import { deadOf, isDeadOrLeft, type Member, viewOf } from "../model/member.ts";
import { type Alive, MemberState, MessageType } from "../model/messages.ts";
import { isOtherProcess, processIdIn } from "../model/process-id.ts";
import type { AdaptiveTimeout } from "../suspicion/adaptive-timeout.ts";
import type { Checks } from "../suspicion/checks.ts";
import type { Suspicion } from "../suspicion/suspicion.ts";
import { Suspicions } from "../suspicion/suspicions.ts";
import { emptyBytes, equalBytes } from "../util/bytes.ts";
import { ClaimValidator } from "./claim-validator.ts";
import { type MoveProof, Moves } from "./moves.ts";
import { refuteAccusation, refuteAlive } from "./refutations.ts";
import { Tombstones } from "./tombstones.ts";

interface ClaimListener {
  /**
   * Another address claims this node's name: a second process has the name, or the claim is about an earlier run of this node.
   */
  onNameConflict(addr: Uint8Array, port: number, incarnation: number, from: Endpoint | undefined): void;
  /** A living member advertises this node's address. */
  onAddressClash(member: Member): void;
  /** A member became alive (`onJoined`), or is dead or has left (`onGone`). */
  onJoined(member: Member): void;
  onGone(member: Member): void;
  /** See `Merger.mergeEarly`. */
  onUnknownAccused(name: string): void;
  /** See `Absence.onAlive`. */
  onAlive(name: string): boolean;
  /** See `Exchanges.askToRefute`. */
  readonly askToRefute: (suspect: Member) => void;
  /** See `PushPuller.wasSilent`. */
  wasSilent(): boolean;
  /** `SecondHandDeaths` explains the next three methods. */
  onSuspicion(name: string, suspicion: Suspicion, isOwn: boolean): void;
  doubtsDeath(name: string): boolean;
  onDoubtedDeath(name: string, incarnation: number, suspector: string): void;
}

export class Claims {
  readonly validator: ClaimValidator;
  readonly moves: Moves;
  readonly suspicions: Suspicions;
  readonly tombstones: Tombstones;
  readonly #s: Shared;
  readonly #timeout: AdaptiveTimeout;
  readonly #listener: ClaimListener;
  #isolated = false;

  constructor(shared: Shared, checks: Checks, timeout: AdaptiveTimeout, listener: ClaimListener) {
    this.#s = shared;
    this.#timeout = timeout;
    this.#listener = listener;
    this.validator = new ClaimValidator(shared);
    this.tombstones = new Tombstones(shared);
    this.moves = new Moves(shared, checks);
    this.suspicions = new Suspicions(shared, checks, timeout, listener.askToRefute);
  }

  // The three claims

  /** Applies an alive message (memberlist state.go aliveNode). */
  applyAlive(message: Alive, origin: ClaimOrigin): ClaimOutcome {
    const s = this.#s;
    const known = s.members.get(message.node);
    const claim = this.validator.validAlive(message, known, origin.from);
    if (!claim) return "ignored";
    if (claim.node === s.name) return this.#onAliveAboutSelf(claim, origin);
    if (!known) return this.#onUnknownMember(claim, origin);
    if (!isSamePlace(known, claim)) return this.#onOtherAddress(claim, known, origin);

    const isNewer = claim.incarnation > known.incarnation;
    if (isNewer && this.#askGuard(claim, known) === "refused") return "ignored";
    this.#compareProcesses(claim, known);
    return isNewer ? this.#acceptAlive(claim, known, origin) : "ignored";
  }

  /** Applies a suspect message, or this node's own suspicion (memberlist state.go suspectNode). */
  applySuspect(claim: Accusation, origin: ClaimOrigin): ClaimOutcome {
    const s = this.#s;
    const member = this.#accusedBy(claim, origin);
    if (!member) return "ignored";
    if (member.name === s.name) return refuteAccusation(s, claim, "suspect");
    // Only a protected member itself may raise its incarnation.
    if (claim.incarnation > member.incarnation && s.isProtected(member.name)) return "ignored";

    const suspicion = this.suspicions.get(member.name);
    return suspicion ? this.#confirmSuspect(claim, suspicion, origin) : this.#declareSuspect(claim, member, origin);
  }

  /** Applies a dead message, or this node's own verdict (memberlist state.go deadNode). */
  applyDead(claim: Accusation, origin: ClaimOrigin): ClaimOutcome {
    const s = this.#s;
    const member = this.#accusedBy(claim, origin);
    if (!member) return "ignored";
    if (member.name === s.name) return refuteAccusation(s, claim, "dead");
    if (claim.from === member.name) return this.#onLeave(claim, member, origin);

    const isSecondHand = origin.kind !== "local";
    if (isSecondHand && s.isProtected(member.name)) return this.applySuspect(claim, origin);
    if (isSecondHand && this.#listener.doubtsDeath(member.name)) return this.#doubtDeath(claim, origin);
    return this.#declareGone(claim, member);
  }

  // This node's own claims, and timers

  /**
   * Gossips this node's alive message: at the start, and after a change of meta or address.
   * @param broadcastId number of the `broadcast-done` event that follows when the message has been gossiped; 0 for none
   */
  announceSelf(broadcastId = 0): void {
    const { name, incarnation, addr, meta, vsn, members, options } = this.#s;
    const claim = { type: MessageType.alive, incarnation, node: name, addr, port: options.port, meta, vsn };
    const before = members.get(name);
    if (before && !isSamePlace(before, claim)) this.moves.record(claim);
    const self = this.#storeAlive(claim, before);
    this.#s.broadcast(claim, Urgency.join, broadcastId, newsKindOf(before, self));
    this.#reportAlive(before, self);
  }

  /** Marks this node as left and gossips that. A `broadcast-done` event with this number follows. */
  leave(broadcastId: number): void {
    const s = this.#s;
    if (s.started && !isDeadOrLeft(s.self)) this.#declareGone(deadOf(s.self), s.self, broadcastId);
  }

  onSuspicionTimeout(name: string): void {
    if (this.suspicions.onTimeout(name) !== "dead") return;
    const member = this.#s.members.get(name)!;
    this.#declareGone(deadOf(member, this.#s.name), member);
  }

  /** Suspects a member that is missing after an absence of this node (`absence.ts`). */
  suspectMissing(name: string): void {
    const s = this.#s;
    const { incarnation, state } = s.members.get(name)!;
    if (state === MemberState.alive) this.applySuspect({ incarnation, node: name, from: s.name }, localOrigin);
    // Peers that have forgotten the member cannot confirm the suspicion.
    this.suspicions.waiveConfirmations(name);
  }

  onMoveTimeout(name: string): void {
    const claim = this.moves.endPing(name);
    if (claim) this.applyAlive(claim, { kind: "move", from: undefined, isNews: true });
  }

  // Steps of an alive message

  #onAliveAboutSelf(claim: ValidAlive, { from }: ClaimOrigin): ClaimOutcome {
    const s = this.#s;
    if (!s.started || s.leaving) return "ignored";
    if (isSamePlace(s.self, claim)) return refuteAlive(s, claim);
    this.#listener.onNameConflict(claim.addr, claim.port, claim.incarnation, from);
    return "conflict";
  }

  #onUnknownMember(claim: ValidAlive, origin: ClaimOrigin): ClaimOutcome {
    if (this.tombstones.refuses(claim)) return "ignored";
    if (this.#askGuard(claim, undefined) === "refused") return "ignored";
    if (!this.validator.allowsNewMember(claim, origin.from)) return "ignored";
    return this.#acceptAlive(claim, undefined, origin);
  }

  #onOtherAddress(claim: ValidAlive, known: Member, origin: ClaimOrigin): ClaimOutcome {
    const verdict = this.#askGuard(claim, known);
    if (verdict === "refused") return "ignored";
    const outcome = this.moves.judge(known, claim, moveProofOf(origin, verdict));
    return outcome === "moved" ? this.#acceptAlive(claim, known, origin) : outcome;
  }

  #askGuard(claim: ValidAlive, known: Member | undefined): GuardVerdict {
    return this.#s.options.guard?.judgeAlive(claim, known) ?? "accepted";
  }

  /** Reports a sign of a restart. A new process may have a lower incarnation, so an older claim counts if it names a process. */
  #compareProcesses(claim: ValidAlive, known: Member): void {
    const id = processIdIn(claim.vsn);
    const isTelling = id !== undefined || claim.incarnation > known.incarnation;
    if (isTelling && id !== processIdIn(known.vsn)) this.#s.options.onProcessDoubt?.(claim.node, id);
  }

  #acceptAlive(claim: ValidAlive, before: Member | undefined, origin: ClaimOrigin): ClaimOutcome {
    const s = this.#s;
    const isReturn = !before || isDeadOrLeft(before);
    if (isReturn && origin.kind !== "move" && s.options.holdsReturn?.(claim)) return "ignored";

    const member = this.#storeAlive(claim, before);
    // A claim about an unknown member is no clash: it may be left over from a process that had this node's address.
    if (before && isSamePlace(member, { addr: s.addr, port: s.options.port })) this.#listener.onAddressClash(member);

    // An alive message about a suspect is a refutation, and as urgent as the suspicion.
    const isRefutation = before?.state === MemberState.suspect;
    const isNews = "isNews" in origin ? origin.isNews : true;
    const isRecent = this.#listener.onAlive(member.name);
    if (isNews && isRecent)
      s.broadcast(claim, isRefutation ? Urgency.failure : Urgency.join, 0, newsKindOf(before, member));
    if (isRefutation) this.#reportRefutation(before, member);
    return this.#reportAlive(before, member);
  }

  #storeAlive(claim: ValidAlive, before: Member | undefined): Member {
    const s = this.#s;
    s.counters.aliveClaims++;
    this.suspicions.end(claim.node);
    const member = s.members.describe({
      name: claim.node,
      addr: claim.addr,
      port: claim.port,
      meta: claim.meta ?? emptyBytes,
      vsn: versionsOf(claim) ?? before?.vsn ?? noVersions,
      incarnation: claim.incarnation,
      since: before?.state === MemberState.alive ? before.since : s.now,
    });
    if (before) s.members.replace(member);
    else s.members.add(member, s.rng.ring);
    return member;
  }

  #reportRefutation(suspect: Member, member: Member): void {
    const s = this.#s;
    const isRestart = isOtherProcess(suspect.vsn, processIdIn(member.vsn));
    if (!isRestart) this.#timeout.note(member.name, s.now - suspect.since);
    s.evidence(member.name, { type: "refuted", at: s.now, incarnation: member.incarnation, from: "" });
    s.events.push({ type: "member-refuted", member: viewOf(member) });
  }

  #reportAlive(before: Member | undefined, member: Member): ClaimOutcome {
    const s = this.#s;
    if (before && !isDeadOrLeft(before)) {
      const hasChanged = !isSamePlace(before, member) || !equalBytes(before.meta, member.meta);
      if (hasChanged) s.events.push({ type: "member-update", member: viewOf(member) });
      return "accepted";
    }
    if (before) s.evidence(member.name, { type: "alive", at: s.now, incarnation: member.incarnation, from: "" });
    s.events.push({ type: "member-join", member: viewOf(member) });
    this.#listener.onJoined(member);
    this.#reportIsolation();
    return "joined";
  }

  // Steps of suspect and dead messages

  /** The living member that a claim accuses; undefined if there is none, or if the claim is outdated or invalid. */
  #accusedBy(claim: Accusation, { kind, from }: ClaimOrigin): Member | undefined {
    if (kind === "gossip" && !this.#s.members.get(claim.node)) this.#listener.onUnknownAccused(claim.node);
    const member = this.#s.members.get(claim.node);
    if (!member || claim.incarnation < member.incarnation) return undefined;
    if (!this.validator.allowsAccusation(claim, member, from)) return undefined;
    return isDeadOrLeft(member) ? undefined : member;
  }

  #declareSuspect(claim: Accusation, member: Member, origin: ClaimOrigin): ClaimOutcome {
    const s = this.#s;
    const suspect = { ...member, incarnation: claim.incarnation, state: MemberState.suspect, since: s.now };
    s.members.replace(suspect);
    const suspicion = this.suspicions.begin(claim, origin);
    s.events.push({ type: "member-suspect", member: viewOf(suspect) });
    this.#listener.onSuspicion(member.name, suspicion, origin.kind === "local");
    // The old address does not answer, so a pending claim with another address is accepted now.
    const move = this.moves.pendingClaim(member.name);
    if (move) this.applyAlive(move, localOrigin);
    return "accepted";
  }

  #confirmSuspect(claim: Accusation, suspicion: Suspicion, origin: ClaimOrigin): ClaimOutcome {
    if (!this.suspicions.confirm(suspicion, claim, origin)) return "ignored";
    if (origin.kind === "local") this.#listener.onSuspicion(claim.node, suspicion, true);
    return "accepted";
  }

  #doubtDeath(claim: Accusation, origin: ClaimOrigin): ClaimOutcome {
    const outcome = this.applySuspect(claim, origin);
    this.#listener.onDoubtedDeath(claim.node, claim.incarnation, claim.from);
    return outcome;
  }

  #onLeave(claim: Accusation, member: Member, origin: ClaimOrigin): ClaimOutcome {
    const s = this.#s;
    // A member that moves leaves its old address (`reclaim.ts`). A memberlist member can gossip that before the new address.
    const move = this.moves.pendingClaim(member.name);
    const isMove = move !== undefined && move.incarnation > claim.incarnation;
    if (!isMove && isOtherProcess(member.vsn, claim.processId)) return "ignored";
    const isProven = origin.kind === "local" || s.options.guard?.believesLeave(member);
    if (!isProven && s.isProtected(member.name)) return this.applySuspect({ ...claim, from: s.name }, origin);
    if (isMove) return this.applyAlive(move, { kind: "move", from: origin.from, isNews: true });
    return this.#declareGone(claim, member);
  }

  /** Marks the member as left if the claim is its own, and otherwise as dead. */
  #declareGone({ incarnation, node, from }: Accusation, member: Member, broadcastId = 0): ClaimOutcome {
    const s = this.#s;
    const hasLeft = from === node;
    const suspicion = this.suspicions.get(node);
    const gone = { ...member, incarnation, state: hasLeft ? MemberState.left : MemberState.dead, since: s.now };
    s.counters.deadClaims++;
    this.suspicions.end(node);
    s.members.replace(gone);
    if (hasLeft) {
      this.tombstones.add(gone);
      s.broadcast(deadOf(gone), Urgency.leave, broadcastId, "change");
      s.evidence(node, { type: "left", at: s.now, incarnation, from });
    } else {
      s.counters.deaths++;
      // A node that hears no peer may be cut off itself, so it gossips its verdict only as a suspicion.
      const mayBeCutOff = from === s.name && !s.config.plainVerdicts && this.#listener.wasSilent();
      if (mayBeCutOff) s.broadcast({ type: MessageType.suspect, incarnation, node, from }, Urgency.failure);
      else s.broadcast(deadOf(gone, from), Urgency.failure, broadcastId, "death");
      const suspectedForMs = suspicion ? s.now - suspicion.startedAt : -1;
      s.evidence(node, { type: "dead", at: s.now, incarnation, from, suspectedForMs });
    }
    s.events.push({ type: "member-leave", member: viewOf(gone) });
    this.#listener.onGone(gone);
    this.#reportIsolation();
    return "accepted";
  }

  /** Reports when no other member is alive, and when one is alive again. */
  #reportIsolation(): void {
    const s = this.#s;
    if (!s.started || s.leaving) return;
    const alone = s.members.aliveCount <= 1;
    if (alone === this.#isolated) return;
    this.#isolated = alone;
    s.events.push({ type: alone ? "isolated" : "reconnected" });
  }
}

function newsKindOf(before: Member | undefined, after: Member): NewsKind {
  if (!before) return "join";
  return isDispute(before, after) ? "dispute" : "change";
}

/** Whether an alive message refutes an accusation, which this node may not have seen, or moves a living member. */
function isDispute(before: Member, after: Member): boolean {
  if (before.state === MemberState.left) return false;
  if (before.state === MemberState.suspect) return true;
  if (before.state === MemberState.alive && before.endpoint !== after.endpoint) return true;
  return equalBytes(before.meta, after.meta) && !isOtherProcess(before.vsn, processIdIn(after.vsn));
}

function moveProofOf(origin: ClaimOrigin, verdict: GuardVerdict): MoveProof {
  if (origin.kind === "move") return "vacated";
  return verdict === "proven" ? "signed" : "none";
}
