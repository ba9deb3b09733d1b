/** Settings and events of signed claims. */
import type { RefusalReason } from "@hearsay/mesh/model/types";
import type { Signer } from "./signer.ts";
import type { TrustSettings } from "./trust.ts";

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

/**
 * The result of releasing a name: this node has not learnt a key for it (`unknown`), its key is configured (`listed`), or the
 * member is alive (`alive`).
 */
export type ReleaseOutcome = "released" | "unknown" | "listed" | "alive";

export type IdentityEvent =
  /** A member has proven its present state to this node. */
  | { readonly type: "claim-proven"; readonly name: string }
  /** A claim about a member has no proof. In the mode `enforce` it was refused. Limited in rate. */
  | { readonly type: "claim-unproven"; readonly name: string; readonly reason: UnprovenReason }
  /** `PartialRefusal.confirmed` has changed. */
  | { readonly type: "partial-refusal" }
  /** The authority of the pool has revoked a key. `names` belonged to it. `isOwn`: it is the key of this node. */
  | { readonly type: "key-revoked"; readonly key: string; readonly names: readonly string[]; readonly isOwn: boolean };
