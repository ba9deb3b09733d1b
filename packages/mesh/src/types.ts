/** Types of the extended machine: options and events in addition to those of Serf. */
import type { Endpoint } from "@hearsay/core";
import type { ChannelEvent, ChannelSettings } from "@hearsay/features/channels/protocol/channels";
import type { CounterSyncSettings } from "@hearsay/features/counters/protocol/counter-sync";
import type { CounterLimits } from "@hearsay/features/counters/protocol/counter-table";
import type { Damping, DampingSettings } from "@hearsay/features/detectors/protocol/flap-damping";
import type { PhiSettings } from "@hearsay/features/detectors/protocol/phi/phi-config";
import type { RefusalCause } from "@hearsay/features/identity/protocol/acceptance";
import type { RefusalReason } from "@hearsay/features/identity/protocol/messages";
import type { IdentitySettings, UnprovenReason } from "@hearsay/features/identity/protocol/signed-claims";
import type { StateConfig } from "@hearsay/features/state/protocol/config";
import type { StateEvent } from "@hearsay/features/state/protocol/types";
import type { SerfEvent, SerfMember, SerfMemberEventType, SerfOptions } from "@hearsay/serf";
import type { SeenPeers } from "./capable-peers.ts";

export interface ExtendedOptions extends Omit<SerfOptions, "extensions"> {
  /**
   * Settings of the extensions. Undefined: none, and the machine is a plain Serf node. Extensions need Serf protocol 3, because
   * they are announced by a tag.
   */
  readonly extensions?: ExtensionSettings;
  /** Flap damping, with changes to single settings of `dampingDefaults`. Undefined: off. */
  readonly flapDamping?: Partial<DampingSettings> | undefined;
  /** Several machines of one pool in one process may share it. Default: none. */
  readonly seenPeers?: SeenPeers;
}

export interface ExtensionSettings {
  /** Wall-clock ms since 1970 at `now` 0 of the machine's clock. */
  readonly wallOffsetMs: number;
  /** Generation of this node, which must grow with each restart: 1 … 2^52. The wall clock in ms is suitable. */
  readonly generation: number;
  /** Generation for counters, which must never be reused: 0 … 2^53 - 1 (see `CounterOptions`). */
  readonly counterGeneration: number;
  /** Overrides single settings of `stateDefaults`, and of `heartbeatDefaults` for this detector. */
  readonly state?: Partial<StateConfig>;
  readonly counters?: Partial<CounterLimits & CounterSyncSettings>;
  /** Overrides single settings of `channelDefaults`. */
  readonly channels?: Partial<ChannelSettings>;
  /** Overrides single settings of `phiDefaults`; with the detector "phi", of those that `phiOf` chooses. */
  readonly phi?: Partial<PhiSettings>;
  /**
   * Failure detector: "swim" (failed probes, default), "phi" (phi accrual, for members that send heartbeats) or "cut"
   * (several observers, for members that use it too).
   */
  readonly detector?: "swim" | "phi" | "cut";
  /**
   * Time from the first refused connection to a member until it is declared dead: ms; default 250. 0: this node neither watches
   * the processes of others nor lets them watch its own, and ended processes are found by failed probes.
   */
  readonly crashGraceMs?: number;
  /** Whether user events and queries use the broadcast tree. Default true. Switch it off only to measure its effect. */
  readonly usesTree?: boolean;
  /** Use phi accrual from the start, so that all members send heartbeats. Default: only with the detector "phi". */
  readonly usesPhi?: boolean;
  /** This member takes notices about other zones, and can connect its zone with them (`levels/`). Default false. */
  readonly hasLevels?: boolean;
  /** This member encrypts all messages, and accepts no others: it changes the keys of its zone for other zones. Default false. */
  readonly isEncrypted?: boolean;
  /** Signed claims. Undefined: off, and every holder of the pool's key can speak about every member. */
  readonly identity?: IdentitySettings | undefined;
  /** Announce from the start that this member sends chunks of files. Default false: from `ExtendedSerf.serveFiles` on. */
  readonly servesFiles?: boolean;
  /** Answer devices that are no members: see the event `device-request`. Default false. */
  readonly servesDevices?: boolean;
}

/** The parts of a node outside the machine that exchange requests and replies on streams. */
export type StreamUser = "file" | "levels";

/** Reasons for extension messages that were dropped. They are counted together with the other reasons. */
export type ExtensionDropReason =
  /** The message is malformed. */
  | "extension-malformed"
  /** The sender is not a member here, or has not announced the extensions. */
  | "extension-stranger"
  /** The message type is unknown. */
  | "extension-unknown-type";

/** With `damping`, the application does not get the event: the member keeps failing and returning. */
export interface DampableEvent {
  readonly type: SerfMemberEventType;
  readonly member: SerfMember;
  readonly damping?: Damping;
}

export type ExtendedEvent =
  | Exclude<SerfEvent, { readonly type: SerfMemberEventType }>
  | DampableEvent
  /** The damping of a member has ended, and it is known. If it is alive, the application gets a `member-join`. */
  | { readonly type: "member-released"; readonly member: SerfMember }
  | ChannelEvent
  | Exclude<StateEvent, { readonly type: "heartbeat" }>
  /** This node has left, and no other member has confirmed that it holds all of this node's shared keys and counters. */
  | { readonly type: "not-handed-off"; readonly hadPeer: boolean }
  /** This node has left before all its user events were sent. */
  | { readonly type: "events-unsent" }
  /** A member refuses this node's shared writes, because this node's clock is ahead of its own. */
  | { readonly type: "clock-refused"; readonly name: string; readonly endpoint: Endpoint; readonly aheadMs: number }
  /** Shared keys of this node have expired at a member before they arrived, because this node's clock is behind its own. */
  | { readonly type: "clock-slow"; readonly name: string; readonly behindMs: number }
  /** The wait of `ExtendedSerf.awaitData` is over. Not complete: its time limit has passed. */
  | { readonly type: "first-sync"; readonly isComplete: boolean }
  /** A member requests a part of a file. To be answered with `ExtendedSerf.answerFile`, not before the listener has returned. */
  | { readonly type: "file-request"; readonly id: number; readonly from: string; readonly body: Uint8Array }
  /** The reply to `ExtendedSerf.requestFile`. Undefined: the member has not replied. */
  | { readonly type: "file-reply"; readonly id: number; readonly body: Uint8Array | undefined }
  /**
   * A request of a device, which is not a member. `body` has the type byte `deviceMessageType` first. To be answered with
   * `ExtendedSerf.answerDevice`, not before the listener has returned.
   */
  | { readonly type: "device-request"; readonly id: number; readonly from: Endpoint; readonly body: Uint8Array }
  /** A message of `levels/`, type byte first. The receiver of the event owns `payload`. */
  | { readonly type: "levels-message"; readonly from: string; readonly payload: Uint8Array }
  /** The same on a stream. To be answered with `ExtendedSerf.answerLevels`. */
  | { readonly type: "levels-request"; readonly id: number; readonly from: string; readonly body: Uint8Array }
  /** The reply to `ExtendedSerf.requestLevels`. Undefined: there is none. */
  | { readonly type: "levels-reply"; readonly id: number; readonly body: Uint8Array | undefined }
  /** A member has announced that its process stops without leaving the pool. */
  | { readonly type: "member-stopping"; readonly name: string }
  /** A member has proven its present state to this node. */
  | { readonly type: "claim-proven"; readonly name: string }
  /** A claim about a member has no proof. In the mode `enforce` it was refused. Limited in rate. */
  | { readonly type: "claim-unproven"; readonly name: string; readonly reason: UnprovenReason }
  /** A peer says that it refuses this node. `by` is not authenticated. */
  | { readonly type: "refused"; readonly by: string; readonly reason: RefusalReason }
  /** None of the members that were asked lists this node. Without a cause: that is no longer so. */
  | { readonly type: "acceptance"; readonly cause: RefusalCause | undefined }
  /** The authority of the pool has revoked a key. `names` belonged to it. `isOwn`: it is the key of this node. */
  | { readonly type: "key-revoked"; readonly key: string; readonly names: readonly string[]; readonly isOwn: boolean }
  /** Phi accrual has begun to suspect a member. Reported with the detector "swim", too. */
  | { readonly type: "phi-suspect"; readonly name: string; readonly phi: number; readonly silentMs: number };
