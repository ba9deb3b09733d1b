/**
 * Claim guard: decides which messages about other members a node believes. Without one it believes every holder of the pool's
 * key, as memberlist does. The guard knows how a member proves its claims; the member list only asks.
 */
import type { Member } from "./member.ts";
import type { Alive } from "./messages.ts";

/** `proven`: the member itself has made the claim, so the claim may also bring a new address. */
export type GuardVerdict = "refused" | "accepted" | "proven";

export interface ClaimGuard {
  /**
   * Judges an alive message about another member, before it changes anything.
   * @param claim its address and port are valid; it is only borrowed
   * @param known the member as this node sees it
   */
  judgeAlive(claim: Alive, known: Member | undefined): GuardVerdict;
  /** Whether a member has announced that it leaves. Dead messages in a member's own name say so. */
  believesLeave(member: Member): boolean;
  /**
   * Whether other members cannot decide about this member. Their dead messages then count as suspicions, they cannot raise its
   * incarnation, and this node pings the member itself before it declares it dead.
   */
  isProtected(name: string): boolean;
  /** Whether only proven alive messages about this name are accepted. No limit then applies to their incarnation. Default: no name. */
  needsProof?(name: string): boolean;
  /** Whether the guard is still admitting the members of a fetched list. Another list would only repeat them. */
  readonly isCatchingUp?: boolean;
  /** An ack says that a member is alive, but may come from a relay alone, or from another process at its address. */
  onDoubt?(member: Member): void;
  /** Whether suspect and dead messages by this member are believed. Default: all are. */
  believesSuspector?(name: string): boolean;
}
