/** The options that a Serf node or a raw memberlist node passes to its `Engine`, and the engine as its parts see it. */

import type { Endpoint, Machine, Swim } from "@hearsay/core";
import type { Logger } from "../api/api.ts";
import type { PoolSettings } from "../api/settings.ts";
import type { WarningCode } from "../log/process-warning.ts";
import type { Binding } from "../network/binding.ts";
import type { MachineDriver } from "../network/driver.ts";
import type { Platform } from "../platform/platform.ts";
import type { FindSeeds } from "./join-targets.ts";
import type { RememberedPool } from "./rejoin.ts";

export interface EngineOptions<E extends { readonly type: string }> {
  readonly settings: PoolSettings;
  readonly binding: Binding;
  readonly machine: Machine<E>;
  /** The memberlist layer of the protocol machine, or the protocol machine itself. */
  readonly swim: Swim;
  /** Starts a push/pull with this address. Returns the id of the `join-result` event that will follow. */
  join(to: Endpoint, now: number, replay: boolean): number;
  /** Makes the protocol machine deliver the user events from before its start, too. */
  replayEvents?(now: number): void;
  /** Called after a set of joins of which at least one has succeeded. */
  joined(now: number): void;
  leave(now: number): void;
  /** Announces a new address of this node. */
  setAddress(addr: Uint8Array, now: number): void;
  /** Receives the protocol machine's events in order. Must not throw. */
  onEvent(event: E): void;
  /** See `DriverOptions.onDrained`. */
  onDrained?(onlyFrames: boolean): void;
  /** Called when seeds are tried, and when a seed's wait ends: the `state` and `progress` of `PoolFinder` may have changed. */
  onSeedsTried?(): void;
  /** Called after the protocol machine has thrown: a bug, so its state cannot be trusted. The engine is closed already. */
  onFailure(error: unknown): void;
  /** The members in the snapshot of an earlier run, which this node contacts. */
  readonly remembered?: RememberedPool;
  readonly findSeeds?: FindSeeds | undefined;
  /** Whether the node has an encryption key now. */
  hasKey(): boolean;
  /** Emits a process warning, unless the program has a logger. Default: only the logger learns of mistakes. */
  warn?(code: WarningCode, message: string): void;
  readonly platform: Platform;
  readonly logger: Logger | undefined;
}

/** The options that do not depend on the type of the machine's events. */
export type JoinOptions = Omit<EngineOptions<never>, "machine" | "onEvent">;

/** The engine, as the parts that join see it. */
export interface JoinEngine {
  readonly driver: Pick<MachineDriver<never>, "now" | "streamFailure">;
  readonly closed: boolean;
  /** Whether the node leaves, has left, or is closed. */
  readonly isEnding: boolean;
  requireCanJoin(): void;
  run<T>(command: (now: number) => T): T;
}
