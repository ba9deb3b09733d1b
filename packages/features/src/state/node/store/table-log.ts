/**
 * The contract of the log beside the state file. The log holds the changes of a `SavedTable` between two saves. The feature that
 * owns the table implements it, and `StateStore` decides when the log is read, written, synced and closed.
 */

import type { NodeError } from "@hearsay/node/api/errors";
import type { Disk } from "@hearsay/node/disk/disk";
import type { FeatureTables } from "@hearsay/node/options/feature-tables";
import type { SavedGeneration, SavedTable } from "./generation-lines.ts";

/** The part of a log file that could not be read. */
export interface LogDamage {
  readonly path: string;
  /** Number of bytes that are not valid records. */
  readonly lostBytes: number;
  /** Whether more is damaged than an incomplete last line, or the file is not a log. */
  readonly isDamaged: boolean;
}

/** The log of an earlier run. */
export interface LoadedLog extends LogDamage {
  readonly generations: readonly SavedGeneration[];
}

/** The store, as its log sees it. */
export interface LogOwner {
  readonly disk: Disk;
  /** Monotonic ms. */
  now(): number;
  problem(error: NodeError): void;
  /** Rejects if another node has taken over the files. */
  requireOwnership(): Promise<void>;
  /** The table's `changes` up to which the state file has the table. */
  savedChanges(): number;
}

/** The log of this run. Its asynchronous methods must not overlap, and throw the system's errors. */
export interface TableLog {
  /** Whether the log has so many changes of other processes that a state file of this size should be saved. */
  isSaveDue(savedBytes: number): boolean;
  /** Resolves when the table's changes until now survive the end of the process. */
  commit(): Promise<void>;
  /** The same synchronously, while the process exits. */
  commitAtExit(): void;
  /** To be called after each save of the state file. The first call removes the lines of earlier runs. */
  onSaved(): Promise<void>;
  /** Resolves when the committed changes survive a power cut. */
  sync(): Promise<void>;
  close(): Promise<void>;
}

export interface LogFormat {
  /** @throws NodeError STATE_FILE */
  read(path: string, disk: Disk): Promise<LoadedLog>;
  /** The log continues the file of an earlier run until `TableLog.onSaved`. */
  open(path: string, table: SavedTable, owner: LogOwner): TableLog;
}

/** For the feature whose table the state file keeps. Each list of features with replicated state has exactly one. */
export interface LogSupplier {
  readonly stateLog: LogFormat;
}

export function logFormatOf(features: readonly FeatureTables[]): LogFormat {
  const supplier = features.find((feature): feature is FeatureTables & LogSupplier => "stateLog" in feature);
  if (!supplier) throw new Error("cannot open the state log: no feature that uses it is enabled");
  return supplier.stateLog;
}
