/** The options for signed claims, and `node.identity`. */

import type { CallOptions } from "@hearsay/node/api/cancellation";

export interface IdentityOptions {
  /**
   * Signed claims: only a member itself can change its status, address, tags, own keys and share of counters at other members.
   * `observe`: sign, check the other members, and report claims without a proof, but believe them. `enforce`: refuse these
   * claims. Default `off`: every holder of the encryption key can speak about every member. See
   * [Signed claims](../../../docs/production/signed-claims.md).
   */
  readonly signedClaims?: "off" | "observe" | "enforce";
  /**
   * File with this node's key pair, for `signedClaims`. Created if missing, in a folder that exists. Each node needs its own
   * file. Default: none, and each start of the node has a new key, which the others refuse if they know the name with another.
   */
  readonly identityFile?: string;
  /** Public keys by member name: no other key may use these names. Default: none; a name has the first key that it uses. */
  readonly memberKeys?: Readonly<Record<string, string>>;
  /**
   * Public key of the authority that admits members: a name that is not in `memberKeys` belongs to the key in its latest valid
   * ticket. Default: none.
   */
  readonly authorityKey?: string;
  /** This node's ticket, as `hearsay identity issue` prints it. Default: none. */
  readonly admissionTicket?: string;
  /** Public keys that no member may use, for example because they were stolen. Default: none. */
  readonly revokedKeys?: readonly string[];
  /** Refuse members that are not in `memberKeys` or `unsignedMembers`. Default false. */
  readonly listedMembersOnly?: boolean;
  /**
   * Names of members that sign nothing, such as Serf agents. `enforce` refuses all other members without a key. Every holder of
   * the encryption key can speak about the listed ones. Default: none.
   */
  readonly unsignedMembers?: readonly string[];
}

/** The key of another member. */
export interface KnownMemberKey {
  /** The member's name. */
  readonly name: string;
  /** The member's public key. */
  readonly publicKey: string;
  /** Why the name has this key: it is in `memberKeys`, the member has shown a ticket, or this key was the first to use it. */
  readonly source: "listed" | "ticket" | "first-use";
  /** End of the validity of the ticket. */
  readonly ticketUntil?: Date;
}

/** The keys that a node knows. */
export interface IdentityInfo {
  /** This node's name. */
  readonly name: string;
  /** This node's public key. */
  readonly publicKey: string;
  /** Number of this start. Each start with the same key has a higher number. */
  readonly start: number;
  /** This node's mode. */
  readonly signedClaims: "observe" | "enforce";
  /** End of the validity of `admissionTicket`. */
  readonly ticketUntil?: Date;
  /** Public key of the authority that issues tickets. */
  readonly authorityKey?: string;
  /** Keys that the authority has revoked, and those in `revokedKeys`. */
  readonly revokedKeys: readonly string[];
  /** The keys of the other members, in name order. */
  readonly members: readonly KnownMemberKey[];
}

/** The keys of signed claims. All methods reject with NodeError UNSUPPORTED if `signedClaims` is off. */
export interface NodeIdentity {
  /**
   * This node's public key and ticket, and the keys that it knows.
   * @throws NodeError LEFT, CLOSED, ABORTED
   */
  show(options?: CallOptions): Promise<IdentityInfo>;
  /**
   * Revokes a key at all members, for good. Resolves when this node has applied and saved the revocation and begins to spread it.
   * Other members receive it within a second, or when they return.
   * @param revocation the text that `hearsay identity revoke -print` prints
   * @throws NodeError BAD_OPTION (it is not signed by the authority), TOO_MANY_KEYS (1,024 are revoked), UNSUPPORTED (without
   * `authorityKey`), LEFT, CLOSED, ABORTED
   */
  revoke(revocation: string, options?: CallOptions): Promise<void>;
  /**
   * Releases the name of a member that is gone: the next process that proves a key of its own can use it. Affects only this
   * node: call it on each member.
   * @throws NodeError UNKNOWN_MEMBER (no key is known for the name), BAD_OPTION (the member is alive, or listed in `memberKeys`),
   * LEFT, CLOSED, ABORTED
   */
  forget(name: string, options?: CallOptions): Promise<void>;
}

/** The functions of a node for signed claims. */
export interface IdentityApi {
  /** The keys of signed claims. */
  readonly identity: NodeIdentity;
}
