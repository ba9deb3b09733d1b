/**
 * Moves and name conflicts: decides about an alive message that names a known member at another address. Either the member has
 * moved, or a second process uses its name.
 *
 *   the member has left, or has been dead for `deadNodeReclaimMs`    a move
 *   the incarnation is not higher                                    a conflict
 *   the claim is signed, or the member is suspect                    a move
 *   otherwise                                                        pending: a ping to the old address decides
 *
 * `recent-moves.ts` adds the rule for members that have just joined. `reclaim.ts` is the side of the member that moves.
 */

import type { Shared } from "../context/shared.ts";
import type { ValidAlive } from "../model/claim.ts";
import { addressText, sameAddress } from "../model/endpoint.ts";
import { isDeadOrLeft, type Member, viewOf } from "../model/member.ts";
import { MemberState } from "../model/messages.ts";
import type { Checks } from "../suspicion/checks.ts";
import { RecentMoves } from "./recent-moves.ts";

/** Shortest time between two reports of the same conflict: ms. */
const conflictReportMs = 10_000;
/** Time for which a move stays pending: ms. After that time, its claim counts as a name conflict. */
const pendingMs = 10_000;

/** The support for a new address: the old address is known to be vacated, the member has signed the claim, or none. */
export type MoveProof = "vacated" | "signed" | "none";

/** A claim with a living member's name, a higher incarnation and another address. */
interface PendingMove {
  /** When a claim with this address first came: ms. `-Infinity` once the member has answered at its known address. */
  readonly since: number;
  readonly claim: ValidAlive;
}

export class Moves {
  readonly #s: Shared;
  readonly #checks: Checks;
  /** Last reported conflict of each member: the other address, and the time in ms. */
  readonly #conflicts = new Map<string, { place: string; at: number }>();
  /** Key: name of the member. */
  readonly #pending = new Map<string, PendingMove>();
  /** Made at its first use, because most nodes never see a claim with another address. */
  #recent: RecentMoves | undefined;

  constructor(shared: Shared, checks: Checks) {
    this.#s = shared;
    this.#checks = checks;
  }

  /** Decides about a claim with another address. After "moved", the caller applies the claim. */
  judge(member: Member, claim: ValidAlive, proof: MoveProof): "moved" | "conflict" | "ignored" {
    const isRecent = !this.#conflicts.has(member.name) && this.#recentMoves.fits(member, claim);
    if (isRecent && claim.incarnation < member.incarnation) return "ignored";
    if (proof === "vacated" || this.isNameFree(member)) return this.#accept(member, claim);

    if (claim.incarnation > member.incarnation) {
      const isSameMember = proof === "signed" || (isRecent && this.#isOnOwnHost(member, claim));
      if (isSameMember) return this.#accept(member, claim);
      // The old address of a suspect does not answer, and the suspect's death would free the name anyway.
      const isPending = this.#keepPending(claim);
      if (isPending && member.state === MemberState.suspect) return this.#accept(member, claim);
    }

    if (!this.pendingClaim(member.name)) this.#reportConflict(member, claim);
    else if (isRecent) this.#recentMoves.ping(member, () => this.onAnswered(member.name, this.#s.now));
    return "conflict";
  }

  /** Whether any address may take over the name: the member has left, or has been dead for `deadNodeReclaimMs`. */
  isNameFree({ state, since }: Member): boolean {
    if (state === MemberState.left) return true;
    return state === MemberState.dead && this.#s.now - since >= this.#s.config.deadNodeReclaimMs;
  }

  /** The claim that waits for the result of a ping to the member's old address. */
  pendingClaim(name: string): ValidAlive | undefined {
    const move = this.#pending.get(name);
    return move && this.#s.now - move.since < pendingMs ? move.claim : undefined;
  }

  /** The member has answered a ping at its known address, so a pending claim is a name conflict. */
  onAnswered(name: string, pingedAt: number): void {
    const claim = this.pendingClaim(name);
    if (!claim || pingedAt < this.#pending.get(name)!.since) return;
    this.#pending.set(name, { claim, since: Number.NEGATIVE_INFINITY });
    this.#reportConflict(this.#s.members.get(name)!, claim);
  }

  /** Ends the wait for an ack from the old address of a recent move. Returns the claim to apply if no ack has come. */
  endPing(name: string): ValidAlive | undefined {
    this.#recentMoves.endPing(name);
    return this.pendingClaim(name);
  }

  /** Records a new address as evidence. */
  record({ node, incarnation, addr, port }: ValidAlive): void {
    this.#s.evidence(node, { type: "moved", at: this.#s.now, incarnation, address: addressText(addr), port });
  }

  onForget(name: string): void {
    this.#conflicts.delete(name);
    this.#recent?.onForget(name);
    this.#pending.delete(name);
  }

  #accept(member: Member, claim: ValidAlive): "moved" {
    this.#pending.delete(member.name);
    if (!isDeadOrLeft(member)) this.#recentMoves.onMoved(member.name);
    this.record(claim);
    return "moved";
  }

  /** A member on this node's host answers at both addresses, and no second process there has its port. */
  #isOnOwnHost(member: Member, claim: ValidAlive): boolean {
    return sameAddress(member.addr, this.#s.addr) || sameAddress(claim.addr, this.#s.addr);
  }

  /** Stores a copy of the claim. Returns false if the claim has become a conflict, or if `deadNodeReclaimMs` forbids quick moves. */
  #keepPending(claim: ValidAlive): boolean {
    const { config, now } = this.#s;
    if (config.deadNodeReclaimMs > 0) return false;
    const { node, addr, meta, vsn } = claim;
    const before = this.#pending.get(node);
    const since = before && placeOf(before.claim) === placeOf(claim) ? before.since : now;
    const copy = { ...claim, addr: addr.slice(), meta: meta?.slice() ?? null, vsn: vsn?.slice() ?? null };
    this.#pending.set(node, { since, claim: copy });
    return this.pendingClaim(node) !== undefined;
  }

  /** The reports are limited in rate, because every copy of the same claim leads here. */
  #reportConflict(member: Member, claim: ValidAlive): void {
    const s = this.#s;
    const place = placeOf(claim);
    const last = this.#conflicts.get(member.name);
    if (last?.place === place && s.now < last.at + conflictReportMs) return;
    this.#conflicts.set(member.name, { place, at: s.now });
    const { incarnation, port } = claim;
    const address = addressText(claim.addr);
    s.evidence(member.name, { type: "conflict", at: s.now, incarnation, address, port });
    s.events.push({ type: "conflict", held: viewOf(member), address, port, own: false });
  }

  get #recentMoves(): RecentMoves {
    this.#recent ??= new RecentMoves(this.#s, this.#checks);
    return this.#recent;
  }
}

function placeOf({ addr, port }: ValidAlive): string {
  return `${addressText(addr)} ${port}`;
}
