/** The public API of staged roll-outs. Part of `HearsayNode` in `api.ts`. */

import type { CallOptions } from "@hearsay/node/api/cancellation";
import type { BaseDeviceOptions } from "../../../devices/node/device-api.ts";

/** How this process takes part in the roll-outs of a name. */
export interface RolloutOptions extends CallOptions {
  /**
   * The installed version: 1 to 255 characters. A function is called at the start, after each `apply` and with each check, so that the
   * status shows what is installed. With a string, the version of the last successful `apply` counts as installed.
   */
  readonly version: string | (() => string | Promise<string>);
  /**
   * Puts another version into effect: a new one, or after a failed roll-out an earlier one. An exception counts as unhealthy; the
   * node then tries again after a minute, with exponential backoff. Calls never overlap.
   * @param context `before`: the version that this process had. `file`: path of the version's file, if a file with the name of the
   * roll-out was published with this version. `signal` fires when the version is no longer wanted, when the node closes, and after
   * `timeoutMs`. The member then counts as unhealthy until the call has ended.
   */
  apply(
    version: string,
    context: {
      readonly before: string;
      readonly file?: string;
      readonly signal: AbortSignal;
      readonly timeoutMs: number;
    },
  ): unknown;
  /**
   * Whether the present version works. Called every few seconds while a roll-out runs, at least ten times within the time of its
   * gate, and every 30 s otherwise. An exception, or no answer within `checkTimeoutMs`, counts as false. Default: healthy as soon as
   * `apply` has succeeded.
   */
  isHealthy?(): boolean | Promise<boolean>;
  /**
   * Time limit for `isHealthy` and `version`: ms. Default 60,000. Lower values find a hanging program sooner, at the cost of rolling back
   * a good version whose check is slow.
   */
  readonly checkTimeoutMs?: number;
}

/** This process's part in the roll-outs of a name. */
export interface RolloutPart extends Disposable {
  /** The name of the roll-outs. */
  readonly name: string;
  /** The installed version, as the other members see it. */
  readonly version: string;
  /** Ends the part: this process is no longer counted, and gets no further versions. */
  close(): void;
}

/** Options of `Rollouts.start`: the stages, and the health gate between them. */
export interface RolloutStartOptions extends CallOptions {
  /** Share of the members that have the new version in each stage, in rising order. Default `[0.01, 0.1, 1]`. */
  readonly stages?: readonly number[];
  /** Share of a stage's members that must be healthy on the new version. Default 0.99. */
  readonly healthy?: number;
  /**
   * How long these members must be healthy before the next stage begins: ms. If too many are unhealthy for as long, all members roll back to
   * their previous version. Default 300,000, five minutes. With devices, the default is six of their periods if that is longer, and
   * less than four periods is refused.
   */
  readonly forMs?: number;
  /** Minimum number of members in a stage, even if its share is smaller. Default 1, and 3 if devices take part. */
  readonly atLeast?: number;
  /**
   * An aggregate (`HearsayNode.aggregate`) of the pool, such as the error rate, whose mean must not exceed `most`. If it does for `forMs`, the
   * roll-out is rolled back. At least one member of the roll-out must have a value in the aggregate. Default: none.
   */
  readonly aggregate?: { readonly name: string; readonly most: number };
  /**
   * How long fetching the file and `apply` may take together on each member: ms. After that the member counts as unhealthy, and an agent ends its command. Default
   * 1,800,000, half an hour.
   */
  readonly applyTimeoutMs?: number;
  /**
   * Refuse to start unless files are published for the new version and for each version that members would roll back to. No member then
   * calls `apply` without a file. Default: true if any version of the roll-out's name is a published file. Set it to false if members
   * and devices keep their old version themselves; a missing file is then one of the `warnings` of the status.
   */
  readonly requireFiles?: boolean;
}

/** Members and devices that hold a roll-out up, or at which it has failed. */
export interface RolloutFindings {
  /** Number of all of them. */
  readonly count: number;
  /** At most 20, the most serious first. */
  readonly first: readonly {
    readonly name: string;
    /**
     * `unhealthy`: fetching, `apply` or the check has failed. `stuck`: it has exceeded the time limit without a report, or cannot roll
     * back. `failed`: it does not answer. `pending`: it does not have its version yet, or is a device that has not checked in with it for the whole gate.
     * `warning`: it has rolled back without a file.
     */
    readonly state: "unhealthy" | "stuck" | "failed" | "pending" | "warning";
    /** The reason, for people. */
    readonly text: string;
    readonly isDevice?: boolean;
  }[];
}

/**
 * `running`, `paused` (no member gets the new version), `complete` (the last stage has passed its gate), `stopped` (members keep
 * what they have), `back` (members roll back to their previous version).
 */
export type RolloutPhase = "running" | "paused" | "complete" | "stopped" | "back";

/** A roll-out as this node sees it. A snapshot of plain data. */
export interface RolloutStatus {
  /** The roll-out's name. */
  readonly name: string;
  /** The new version. */
  readonly version: string;
  /** The most frequent other version at the start. */
  readonly from?: string;
  /** The current phase. `back` means that the rollback is ordered: `returning` and `devices.remaining` show how far it is. */
  readonly phase: RolloutPhase;
  /** Why it was stopped or rolled back. */
  readonly reason?: string;
  /** When it was started, by the clock of the member that did it. */
  readonly time: Date;
  /** Cumulative share of the members in each stage. */
  readonly stages: readonly number[];
  /** Number of the present stage, from 1. 0: the first one has not begun. */
  readonly stage: number;
  /** Share of a stage's members that must be healthy. */
  readonly healthy: number;
  /** How long these members must be healthy: ms. */
  readonly forMs: number;
  /** Minimum number of members in a stage. */
  readonly atLeast: number;
  /** An aggregate whose mean must not exceed `most`. */
  readonly aggregate?: { readonly name: string; readonly most: number };
  /** How long `apply` may take on each member: ms. */
  readonly applyTimeoutMs?: number;
  /** Whether each version must be a published file. */
  readonly requireFiles?: boolean;
  /** The members and devices that need attention now. */
  readonly findings?: RolloutFindings;
  /** The unhealthy, stuck and failed ones at the moment of the stop or rollback. */
  readonly causes?: RolloutFindings;
  /** After a rollback: reachable members and devices that are still on their way back. A gateway that has not counted again adds 1. */
  readonly returning?: number;
  /** Why the roll-out or its rollback may not work as planned, such as a version without a file. After the end: only files that no gateway holds. */
  readonly warnings?: readonly string[];
  /** Members of the present stage, as the gate counts them. */
  readonly members: {
    /** Healthy on the new version. */
    readonly healthy: number;
    readonly unhealthy: number;
    /** Number of participants that do not have the new version yet. */
    readonly pending: number;
    /** Failed members, and canaries that count as lost because they have left. */
    readonly failed: number;
  };
  /** Versions of all members that take part, the most frequent first. */
  readonly versions: readonly { readonly version: string; readonly members: number; readonly healthy: number }[];
  /** Unhealthy members with their reasons; at most 100. */
  readonly problems: readonly { readonly member: string; readonly problem: string }[];
  /** The devices that take part. Undefined if there are none. */
  readonly devices?: RolloutDevices;
}

/** The devices of a roll-out, from its roster and from the gateways' last counts. */
export interface RolloutDevices {
  /** Devices of the present stage: healthy on the new version. */
  readonly healthy: number;
  /** Unhealthy devices of the present stage. */
  readonly unhealthy: number;
  /** Number of participants that do not have the new version yet. */
  readonly pending: number;
  /** Followed devices that fell silent during their installation, or after it if the stage has more silent devices than it tolerates. */
  readonly failed: number;
  /** All devices, also outside the stage, that have missed three wake-ups. */
  readonly away: number;
  /** Versions of all devices that report, the most frequent first. */
  readonly versions: readonly { readonly version: string; readonly devices: number; readonly healthy: number }[];
  /** Some unhealthy devices with their reasons. */
  readonly problems: readonly { readonly device: string; readonly problem: string }[];
  /** The gateways have changed. `versions` and `away` may lack devices until all had the time to report to their new gateway. */
  readonly isLearning: boolean;
  /** After a rollback: devices that still have the new version as far as the gateways know, including silent devices. */
  readonly remaining?: number;
}

/**
 * Starts and ends roll-outs. Any node can do so, also one that takes no part. Calls reject with NodeError ROLLOUT if the
 * roll-out does not exist, its phase does not allow the change, or the pool would refuse the change because of this node's clock or key.
 * They also reject with the codes of `NodeState`.
 */
export interface Rollouts {
  /**
   * Starts the roll-out of a version. It replaces an earlier one of this name, which must have ended. If two nodes start one at the
   * same moment, the last start wins on all nodes.
   */
  start(name: string, version: string, options?: RolloutStartOptions): Promise<void>;
  /** The latest roll-out of a name. Undefined if there was none. */
  status(name: string, options?: CallOptions): Promise<RolloutStatus | undefined>;
  /** All names with a roll-out, in order. */
  names(options?: CallOptions): Promise<string[]>;
  /** No further member gets the new version until `resume`. */
  pause(name: string, options?: CallOptions): Promise<void>;
  /** Continues a paused roll-out. */
  resume(name: string, options?: CallOptions): Promise<void>;
  /** Ends the roll-out for good. Members keep the version that they have. */
  stop(name: string, options?: CallOptions): Promise<void>;
  /** Ends the roll-out with a rollback: all members return to their previous version. */
  back(name: string, options?: CallOptions): Promise<void>;
  /**
   * The public key with which this node signs files, plans and commands: for `rolloutOperators` and `files.publishers`. `isKept`: the key
   * outlasts the process, because the node has an identity file or `files.folder`.
   * @throws NodeError FILE_STORAGE
   */
  key(options?: CallOptions): Promise<{ readonly publicKey: string; readonly isKept: boolean }>;
}

/** The devices of a pool, as its gateways have counted them last. */
export interface DeviceOverview {
  /** Living members that count devices. */
  readonly gateways: number;
  /** Devices that report. A device counts as reachable until it has missed three check-ins. */
  readonly devices: number;
  /** Devices that have missed more check-ins. A device is forgotten after ten. */
  readonly away: number;
  /** By roll-out that devices take part in, in the order of the names. */
  readonly rollouts: readonly (Pick<RolloutDevices, "versions" | "problems"> & { readonly name: string })[];
}

/** The functions of a node for staged roll-outs. They need replicated state. */
export interface RolloutApi {
  /**
   * Starts, pauses, stops and rolls back staged roll-outs.
   * @example
   * await node.rollouts.start("settings", "2", { stages: [0.1, 1], forMs: 60_000 });
   */
  readonly rollouts: Rollouts;
  /** How many devices report to the gateways of the pool, with which versions. */
  devices(options?: CallOptions): Promise<DeviceOverview>;
  /**
   * Takes part in the roll-outs of a name: applies new versions when it is this member's turn, reports its health to all
   * members, and helps to decide when the next stage begins.
   * @param name 1 to 64 letters, digits and `.`, `_`, `-`
   * @throws NodeError BAD_KEY_NAME, BAD_OPTION (also for missing `rolloutOperators`), ALREADY_OPEN,
   * ROLLOUT (the version cannot be read), UNSUPPORTED, LEFT, CLOSED, ABORTED
   * @example
   * await node.rollout("settings", { version: "1", apply: (version) => console.log(`applying ${version}`) });
   */
  rollout(name: string, options: RolloutOptions): Promise<RolloutPart>;
}

/** Options of `createNode` for roll-outs. */
export interface RolloutNodeOptions {
  /**
   * Public keys of the operators (`node.rollouts.key()`) whose roll-outs, pauses, stops and rollbacks this node obeys, and passes on to its
   * devices. `"any"`: obey every member. With a key or `insecure`, `rollout` and `devices` require this option.
   * Otherwise, and in a test pool, the default is `"any"`.
   */
  readonly rolloutOperators?: readonly string[] | "any";
}

/** Options of `createDevice`. */
export interface DeviceOptions extends BaseDeviceOptions {
  /**
   * The staged roll-outs that this device takes part in, by name. As with `node.rollout`, but `apply` and `isHealthy` are called during a
   * time awake, and `apply` goes on while the device sleeps.
   */
  readonly rollouts?: Readonly<Record<string, Omit<RolloutOptions, "signal">>>;
  /**
   * Public keys of the operators whose roll-outs this device obeys. `files.folder` keeps the newest signed plan. `"any"`: the device obeys
   * its gateways. With a key or `insecure`, `rollouts` requires this option. Otherwise, and in a test pool, the default is `"any"`.
   */
  readonly rolloutOperators?: readonly string[] | "any";
}
