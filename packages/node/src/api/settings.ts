/** The checked options of a node. Plain data, which can be sent to a worker thread. */

import type { SwimConfig } from "@hearsay/core";

export interface PoolSettings {
  readonly name: string;
  /** IP address, or a name that is not resolved yet. */
  readonly bindHost: string;
  readonly bindPort: number;
  /** The first port of the range in `bind` that was in use. */
  readonly takenPort?: number | undefined;
  /** Whether this is the node of `hearsay shell`. */
  readonly isShell?: boolean | undefined;
  /** Whether the node's owner logs the member events, as the agent does. */
  readonly logsMembersItself?: boolean | undefined;
  /** Whether the node joins without the entry `start`, as agents, shells and the founders of a test pool do. */
  readonly servesAtOnce?: boolean | undefined;
  /** Whether `createNode` resolves as soon as the seeds were tried. For tests of the first fetch, and for the shell's own wait. */
  readonly skipsDataWait?: boolean | undefined;
  /** As `bindHost`. Undefined: derived from the bound address. */
  readonly advertiseHost: string | undefined;
  readonly advertisePort: number | undefined;
  readonly seeds: readonly string[];
  readonly lazySeeds: boolean;
  readonly readyAlone?: boolean | undefined;
  readonly config: SwimConfig;
  readonly keys: readonly Uint8Array[];
  /** Whether the user has set neither a key nor `insecure`. `applyLoopbackRule` then fills `keys`. */
  readonly usesAccountKey: boolean;
  readonly verifyIncoming: boolean;
  readonly verifyOutgoing: boolean;
  readonly label: string;
  /** Empty: all addresses are allowed. */
  readonly cidrsAllowed: readonly string[];
  readonly compression: boolean;
}

/** Features add their own fields, and set the last three. */
export interface NodeSettings extends PoolSettings {
  readonly tags: Readonly<Record<string, string>>;
  readonly protocol: number;
  readonly broadcastTimeoutMs: number;
  readonly tombstoneTimeoutMs: number;
  /** Read when the node starts. `keys` is empty then. */
  readonly keyringFile: string | undefined;
  readonly snapshotPath: string | undefined;
  readonly rejoinAfterLeave: boolean;
  readonly userEventSizeLimit: number;
  readonly querySizeLimit: number;
  readonly queryResponseSizeLimit: number;
  readonly coordinates: boolean;
  /** 0: off. */
  readonly beaconIntervalMs: number;
  /** Whether the node announces extensions in a tag. Otherwise it sends only messages that Serf knows. */
  readonly isExtended: boolean;
  /** Whether it also has its public key in a tag. */
  readonly isSigning: boolean;
  /** Whether it ignores the forced leaves of other members, so that each member needs its own call of `forceLeave`. */
  readonly isForceLeaveLocal: boolean;
  /** Undefined: the pool is not joined to the pools of other zones. */
  readonly place: { readonly zone: string; readonly region: string | undefined } | undefined;
}
