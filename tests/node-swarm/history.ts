/** A history of the swarm: a pool, and the calls and faults in it. It is plain data, so a test can contain it. */

import type { Part } from "../owner-model/facts.ts";
import type { OwnerCall } from "../owner-model/program.ts";
import type { SampleName } from "./samples.ts";

export type Scope = "zone" | "all";

export interface NodeSpec {
  readonly name: string;
  /** With a zone, the pool has levels. */
  readonly zone?: string;
  /** The delay of its link in each direction. Distance is no fault, so the delay lasts through the recovery. */
  readonly delayMs?: number;
  /** Its wall clock minus the right time. Clocks always differ, so the offset lasts through the recovery. */
  readonly clockOffsetMs?: number;
  readonly hasStateFile?: boolean;
  /** Its state file begins with the additions of this many former processes. */
  readonly formerProcesses?: number;
  readonly isGateway?: boolean;
  /** Its program subscribes to the channels at each start. */
  readonly subscribes?: boolean;
  /** After a restart, its program subscribes with the position that it has saved. */
  readonly resumes?: boolean;
  /** Its program takes part in roll-outs. */
  readonly installs?: boolean;
  /** Its program's value in the aggregate. Without one, the program only reads. */
  readonly value?: number;
  /** Its program has no rate limit store. */
  readonly lacksStore?: boolean;
  /** Joins at its first step `start`, and stays away after its last `stop`. All other nodes run at the start, and at the end unless retired. */
  readonly isGuest?: boolean;
}

export interface DeviceSpec {
  readonly name: string;
  readonly power: "mains" | "battery";
}

/** The counter that the call `reset` deletes. */
export const RESET = "r";

/** Calls of `OwnerProgram`, for each letter of `keys`. Default: once for all keys. */
export interface Use {
  readonly call: OwnerCall;
  readonly keys?: string;
  readonly ms?: number;
  readonly times?: number;
  readonly everyMs?: number;
}

/** A call of the program on a node. A node that does not run, or is paused, skips it. */
export type Call = { readonly on: string } & (
  | { readonly do: "set-own"; readonly key: string; readonly bytes: number; readonly ttl?: number }
  | { readonly do: "delete-own"; readonly key: string }
  | { readonly do: "set"; readonly key: string; readonly scope: Scope; readonly bytes: number }
  | { readonly do: "delete"; readonly key: string; readonly scope: Scope }
  | { readonly do: "add"; readonly counter: string; readonly scope: Scope }
  // Adds to a counter that expires. No checker reads its value.
  | { readonly do: "add-expiring"; readonly ttl: number }
  | { readonly do: "reset"; readonly scope: Scope }
  | { readonly do: "save" }
  // Writes `count` new keys at once.
  | { readonly do: "fill"; readonly map: "state" | "shared"; readonly count: number; readonly bytes: number }
  // The shared keys of an aged pool. A node with a wrong clock skips these four calls.
  | { readonly do: "put"; readonly key: string; readonly ttl?: number }
  | { readonly do: "remove"; readonly key: string }
  // Writes new keys that expire soon.
  | { readonly do: "tokens"; readonly count: number; readonly deletes?: boolean }
  // Sets and deletes so many keys that the pool will forget all earlier deletions. Needs `hasDefaultLimits`.
  | { readonly do: "logouts" }
  // Sets own keys that stay, then sets and deletes others.
  | { readonly do: "users"; readonly staying: number; readonly visiting: number }
  | { readonly do: "publish"; readonly scope: Scope; readonly count: number; readonly bytes: number }
  // Ends the node's subscription, if it has one, and begins a new one. With `resumes`, from the position of the last one.
  | { readonly do: "subscribe"; readonly scope: Scope; readonly resumes?: boolean }
  | { readonly do: "unsubscribe"; readonly scope: Scope }
  // The handler takes `ms`.
  | { readonly do: "request"; readonly to: string; readonly count: number; readonly bytes: number; readonly ms: number }
  // Sends a request to the owner of each of some keys. The handler takes `ms`.
  | { readonly do: "ask-owners"; readonly ms: number }
  | { readonly do: "drain" }
  | { readonly do: "event" }
  | { readonly do: "query"; readonly timeoutMs: number }
  | ({ readonly do: "use" } & Use)
  // Hits each of some rate limit keys `count` times.
  | { readonly do: "hit"; readonly count: number }
  | { readonly do: "publish-file"; readonly file: string; readonly scope: Scope; readonly bytes: number }
  | { readonly do: "fetch"; readonly file: string }
  // A version that ends in `-sick` fails its checks. One that ends in `-broken` cannot be installed.
  | { readonly do: "roll-out"; readonly version: string; readonly hasFile: boolean }
  | { readonly do: "command"; readonly command: "pause" | "resume" | "stop" | "back" }
);

export type Ending = "crash" | "power-cut" | "close" | "leave";

/** A fault of a node or device, or the end of one. */
export type Fault = { readonly on: string } & ( // With `isFinal` the machine is retired: it never starts again.
  | { readonly do: "stop"; readonly by: Ending; readonly timeoutMs?: number; readonly isFinal?: boolean }
  /** `wait: false`: the program gets its node before the data, as after a fetch that outlasts the wait of `createNode`. */
  | { readonly do: "start"; readonly wait?: false }
  | { readonly do: "pause"; readonly ms: number }
  | { readonly do: "clock"; readonly offsetMs: number }
  | { readonly do: "disk"; readonly isFull: boolean }
  | {
      readonly do: "link";
      readonly loss?: number;
      readonly mtu?: number;
      readonly blocksUdp?: boolean;
      readonly bytesPerSecond?: number;
    }
  // Each turn of the node's event loop takes `ms`.
  | { readonly do: "turn"; readonly ms: number }
  | { readonly do: "cut"; readonly from: string }
);

export type Step =
  | Call
  | Fault
  | { readonly do: "wait"; readonly ms: number }
  | { readonly do: "partition"; readonly side: readonly string[] }
  // Waits until the node is ready, or has ended.
  | { readonly do: "await"; readonly on: string }
  // Copies the state files of a node that does not run, or replaces them with that copy.
  | { readonly do: "back-up"; readonly on: string }
  | { readonly do: "restore"; readonly on: string }
  // Deletes the identity file of a node that does not run.
  | { readonly do: "lose-identity"; readonly on: string }
  // Kills all nodes that still run. Then this time passes on all wall clocks.
  | { readonly do: "downtime"; readonly ms: number }
  // Ends the partition and all cuts.
  | { readonly do: "heal" }
  // Measures the costs of the period since the last such step.
  | { readonly do: "end-period" }
  // Ends all faults, waits until the pool has forgotten its guests, and measures the tables of the first node.
  | { readonly do: "measure" };

/** The settings of an aged pool. */
export interface Age {
  /** The number of counters to which each former process has added. */
  readonly counters: number;
  /** Tombstones and departed members stay for seconds instead of a day. */
  readonly isForgetful?: boolean;
  /** Otherwise the nodes have `agedLimits`. */
  readonly hasDefaultLimits?: boolean;
}

/** Limits that a history reaches with tens of keys, and within seconds. */
export const agedLimits = { maxSharedKeys: 32, maxKeysPerOwner: 64, maxDriftMs: 5000 };

/** The new image of a roll-out to devices. */
export interface Firmware {
  /** The image bricks this number of devices: the first ones that install it. */
  readonly bricks: number;
  /** These devices first pass their check, and then never wake again. Default: they fail during the installation. */
  readonly neverWakes?: boolean;
  /** The option of the plan. */
  readonly healthy: number;
  readonly installMs: number;
}

/** The steady writes of each ready node, to own and shared keys that no other node writes. */
export interface SteadyWrites {
  readonly maps: readonly ("state" | "shared")[];
  /** Writes a second of one node, to each of its maps. */
  readonly rate: number;
  /** A node writes this many keys in turn. */
  readonly keys: number;
  readonly bytes: number;
}

/** The program of a pool in ordinary use. */
export interface ShopLoad {
  readonly samples: readonly SampleName[];
  /** In the whole pool. */
  readonly ordersPerSecond: number;
  /** The number of counters for each minute, in the sample `minutes`. */
  readonly routes: number;
}

export interface History {
  /** Determines the randomness of the nodes and of the network. */
  readonly seed: number;
  readonly signedClaims?: "observe" | "enforce";
  readonly isEncrypted?: boolean;
  /** Above this number of members, the pool counts as large. */
  readonly maxSmallPool?: number;
  /** The setting `channels.maxMessages`. */
  readonly keptMessages?: number;
  /** The option of all nodes. */
  readonly hostGraceMs?: number;
  /** The longest round trip that results from the `delayMs` of the nodes. */
  readonly roundTripMs?: number;
  /** No UDP passes, from the first join to the end of the recovery. The checkers excuse nothing for that. */
  readonly lacksUdp?: boolean;
  readonly age?: Age;
  /** Each node runs the program of `IdleServerChecker`. The only calls are `put` and `remove`. */
  readonly servers?: Pick<Age, "isForgetful"> & { readonly hasMajority?: boolean };
  /** Each node runs `OwnerProgram` with these settings, and uses no other feature. */
  readonly owners?: { readonly parts: readonly Part[]; readonly saveMs: number; readonly hasMajority?: boolean };
  /** The pool rolls out this image, and uses no other feature. */
  readonly firmware?: Firmware;
  /** The nodes send user events and queries, and use no other feature. */
  readonly hasOnlyEvents?: true;
  /** The nodes contribute to one aggregate or read it, and use no other feature. */
  readonly hasOnlyAggregates?: true;
  /** The nodes play chains of writes, messages and reactions until all faults have ended. */
  readonly hasOnlyChains?: true;
  /** The only call is `fill`. Its keys have to cross a thin link `copies` times. */
  readonly repairs?: { readonly copies: number };
  /** The only calls are `fill` and one `add` for each counter. A single joiner fetches their data in `fetchMs`. */
  readonly starts?: { readonly fetchMs: number };
  /** The nodes write until all faults have ended, and use no other feature. */
  readonly writes?: SteadyWrites;
  /** The nodes run these samples until the last step. Their lifetimes are short. */
  readonly shop?: ShopLoad;
  readonly nodes: readonly NodeSpec[];
  readonly devices: readonly DeviceSpec[];
  readonly steps: readonly Step[];
}

export const has = ({ steps }: History, kind: Step["do"]): boolean => steps.some((step) => step.do === kind);
