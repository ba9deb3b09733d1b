/** The interface of the files in `features/`. Each has the load of one feature, which runs in the members, and its checks. */
import type { HearsayNode } from "hearsay";
import type { Fact, History } from "./history.ts";
import type { Site, Version } from "./versions.ts";

export type Library = typeof import("hearsay") &
  typeof import("hearsay/app") &
  typeof import("hearsay/cache") &
  typeof import("hearsay/rate-limit") &
  typeof import("hearsay/socket.io");

/** One process of a member. */
export interface Process {
  readonly name: string;
  readonly version: Version;
  readonly site: Site;
  /** The library of this version. */
  readonly library: Library;
  /** Adds a fact to the feature's history. */
  record(is: Fact["is"], details?: Pick<Fact, "id" | "key" | "value">): void;
}

export interface Load {
  /**
   * Runs about five times a second, one call at a time. A rejection fails the test.
   * @param id unique in the run
   * @param count 1 in the first step of a process
   */
  step?(id: string, count: number): Promise<unknown>;
  /** The data as this process has it. Called after the last step of all members, and recorded as `view`. */
  view?(): unknown;
  /** Runs after the last step of this process, before its leave. */
  stop?(): unknown;
}

export interface Feature {
  readonly name: string;
  /** Runs in a member before its node starts. */
  prepare?(process: Process): Promise<void>;
  /** Runs in a member when its node is ready. */
  start(node: HearsayNode, process: Process): Load | Promise<Load>;
  /** Runs in the test, before the load begins. Connects clients, which outlive the members' processes. */
  connect?(site: Site, record: (fact: Pick<Fact, "name" | "is" | "id">) => void): Disposable;
  /** What has not yet happened in a phase. The test waits until the result is empty. */
  lacking(phase: History): string[];
  /** What the whole run has lost, repeated or damaged. The result must be empty once the data has spread. */
  losses(history: History): string[];
}

/** The time limit of a call or a leave, which is enough for a busy machine. */
export const patiently = { timeoutMs: 60_000 };
