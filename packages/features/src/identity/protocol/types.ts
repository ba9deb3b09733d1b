/** Settings, views and events of signed claims, and what they need from their node. */
import type { Alive, Dead, Endpoint, Lateness, MemberView, Rng, Zone } from "@hearsay/core";
import type { RefusalReason } from "@hearsay/mesh/model/types";
import type { Signer } from "./signer.ts";
import type { KnownKey, TrustSettings } from "./trust.ts";

export interface IdentitySettings {
  readonly signer: Signer;
  readonly mode: "observe" | "enforce";
  /** Label of the pool. A signature for another pool is not valid here. */
  readonly label: string;
  /** Zone of this pool, if bridges connect it with others. Tickets can then also name its members `name.zone`. */
  readonly zone?: string | undefined;
  readonly trust?: Partial<TrustSettings>;
  /** This node's ticket from the authority of the pool. Default none. */
  readonly ticket?: Uint8Array | undefined;
  /** Revocations that an earlier run of this node has learnt. Default none. */
  readonly revocations?: readonly Uint8Array[];
}

/** Why a claim has no proof: the member is refused, did not answer (`no-answer`), or says that the claim is not its own (`denied`). */
export type UnprovenReason = RefusalReason | "no-answer" | "denied";

/** The keys that a node knows: plain data. */
export interface IdentityView {
  /** This node's own key. */
  readonly publicKey: string;
  /** See `Signer.start`. */
  readonly start: number;
  readonly mode: IdentitySettings["mode"];
  /** Public key of the authority. */
  readonly authority: string | undefined;
  /** End of the validity of this node's ticket: ms since 1970; 0 without a ticket. */
  readonly ticketUntil: number;
  readonly revoked: readonly string[];
  /** The keys of the other members. */
  readonly known: readonly KnownKey[];
}

/**
 * The result of releasing a name: this node has not learnt a key for it (`unknown`), its key is configured (`listed`), or the
 * member is alive (`alive`).
 */
export type ReleaseOutcome = "released" | "unknown" | "listed" | "alive";

/** The functions of the node that signed claims need. */
export interface ClaimContext {
  readonly name: string;
  readonly rng: Rng;
  readonly lateness?: Lateness;
  readonly zone: Zone;
  /** Names of the living members with a capability; default: those that sign their claims. */
  living(capability?: string): readonly string[];
  /** Largest message without its envelope: bytes. */
  readonly maxBytes: number;
  /** This node as a member. */
  local(): MemberView;
  /** ms since 1970. */
  wallNow(): number;
  /** An unhealthy node does not say that it is alive. */
  isHealthy(): boolean;
  member(name: string): MemberView | undefined;
  /** Whether Serf lists a member that the failure detector has forgotten. */
  isListed?(name: string): boolean;
  /** Sends a message to a member, or to an address that a claim names. */
  send(to: Endpoint, message: Uint8Array): void;
  /** Changes the member list; see `Swim.applyProven`. */
  apply(claim: Alive | Dead): void;
  /** Suspects a member, as after a failed probe of this node. */
  suspect(member: MemberView): void;
  onProven(name: string): void;
  onUnproven(name: string, reason: UnprovenReason): void;
  /**
   * The authority has revoked a key.
   * @param names the names that belonged to it
   * @param excluded the members that this node has declared left for that reason
   */
  onRevoked(key: string, names: readonly string[], excluded: readonly MemberView[]): void;
}

export type IdentityEvent =
  /** A member has proven its present state to this node. */
  | { readonly type: "claim-proven"; readonly name: string }
  /** A claim about a member has no proof. In the mode `enforce` it was refused. Limited in rate. */
  | { readonly type: "claim-unproven"; readonly name: string; readonly reason: UnprovenReason }
  /** `PartialRefusal.confirmed` has changed. */
  | { readonly type: "partial-refusal" }
  /** The authority of the pool has revoked a key. `names` belonged to it. `isOwn`: it is the key of this node. */
  | { readonly type: "key-revoked"; readonly key: string; readonly names: readonly string[]; readonly isOwn: boolean };
