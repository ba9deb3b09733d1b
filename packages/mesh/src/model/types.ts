/** Options and events of the extended machine, in addition to the options and events of Serf and of its extensions. */
import type { SerfEvent, SerfMember, SerfMemberEventType, SerfOptions } from "@hearsay/serf";
import type { SeenPeers } from "../peers/capable-peers.ts";

/** Up to this size, work between all pairs of members takes under 1,000 messages. */
export const defaultMaxSmallPool = 32;

export interface MeshOptions extends Omit<SerfOptions, "extensions"> {
  /** Wall-clock ms since 1970 at `now` 0 of the machine's clock. Default 0. */
  readonly wallOffsetMs?: number;
  /** Several machines of one pool in one process may share it. Default: none. */
  readonly seenPeers?: SeenPeers;
  /** See `ZoneScope.maxSmallPool`. Tests lower it. Default: `defaultMaxSmallPool`. */
  readonly maxSmallPool?: number | undefined;
  /** A cryptographic source for the nonces of connections. Default: `rng`, which suits only simulations. */
  readonly randomBytes?: (length: number) => Uint8Array;
  /** Whether the node has the entry `start` in its tags until `ExtendedSerf.endStart`. */
  readonly isStarting?: boolean;
  /** Whether this is the WAN pool of a federation, whose members belong to different zones. */
  readonly spansZones?: boolean;
}

/** Reasons for extension messages that were dropped. They are counted together with the other reasons. */
export type ExtensionDropReason =
  /** The message is malformed. */
  | "extension-malformed"
  /** The sender is not a member here, or has not announced the extensions. */
  | "extension-stranger"
  /** The message type is unknown. */
  | "extension-unknown-type"
  /** A terminal's request belongs to no open session, or repeats an earlier one. */
  | "terminal-session"
  /** Terminals have too many sessions, waiting requests or unread bytes. */
  | "terminal-limit";

/** Why a peer refuses a process. */
export type RefusalReason =
  | "no-key"
  | "other-key"
  | "revoked"
  | "not-listed"
  | "no-ticket"
  | "ticket-expired"
  | "ticket-invalid";

/** Why no member has accepted this node. `name-taken`: the members know another process by its name. */
export type RefusalCause = RefusalReason | "name-taken";

/** With `damping`, the application does not get the event: the member keeps failing and returning. "begun": from this event on. */
export interface DampableEvent {
  readonly type: SerfMemberEventType;
  readonly member: SerfMember;
  readonly damping?: "begun" | "active";
}

export type MeshEvent =
  | Exclude<SerfEvent, { readonly type: SerfMemberEventType }>
  | DampableEvent
  /** Events that an extension passes to its service directly: the way through a node costs as much as the rest of a short message. */
  | { readonly type: "direct"; deliver(): void }
  /** The damping of a member has ended, and it is known. If it is alive, the application gets a `member-join`. */
  | { readonly type: "member-released"; readonly member: SerfMember }
  /** A member has announced that its process stops without leaving the pool. */
  | { readonly type: "member-stopping"; readonly name: string }
  /**
   * This node has left, and no other member has confirmed that it holds all of this node's replicated data.
   * `isHarmless`: the node had no peer, and only data that ends with its process.
   */
  | { readonly type: "not-handed-off"; readonly hadPeer: boolean; readonly isHarmless?: true }
  /** A message to this member has left ahead of recent writes, which exceeded their budget. */
  | { readonly type: "writes-overtaken"; readonly name: string }
  /** This node has left before all its user events were sent. */
  | { readonly type: "events-unsent" }
  /**
   * The wait of `FirstSync.begin` is over. Not complete: it has made no progress, or its last source has left. A second event follows when
   * the data has arrived.
   */
  | { readonly type: "first-sync"; readonly isComplete: boolean; readonly departedSource?: string | undefined }
  /** The wait of `MemberWait` has timed out, so this node may list only a part of its pool. */
  | { readonly type: "members-missing" }
  /** A peer says that it refuses this node. `by` is not authenticated. */
  | { readonly type: "refused"; readonly by: string; readonly reason: RefusalReason }
  /** None of the members that were asked lists this node. Without a cause: that is no longer so. */
  | { readonly type: "acceptance"; readonly cause: RefusalCause | undefined };
