/** The calls of confirmations to the data of one scope, which may be in the worker thread. */

import type { LeaseHolder } from "@hearsay/node/disk/file-lease";
import type { Purpose, WriteId } from "./question.ts";

/** The data that a call has changed. */
export type Subject = { readonly is: "shared"; readonly key: string } | { readonly is: "own" | "counts" };

export interface ConfirmationPort {
  /** Whether another process has taken the state file. A write that has resolved may then be in no log: see `log`. */
  readonly isFileTaken: boolean;
  /** The latest changes of these data. */
  idsOf(subject: Subject): Promise<WriteId[]>;
  /** The recent changes of this node, and of the earlier owners of its keys. */
  idsForHandOver(): Promise<WriteId[]>;
  /** See `FirstSync.readyStarters`. */
  readyStarters(): Promise<string[]>;
  /** Answers a member's question with the indexes of the writes that this node lacks. */
  confirm(member: string, ids: readonly WriteId[], purpose: Purpose): Promise<number[]>;
  /** See `StateStore.logKeys` and `logAll`. */
  log(kind: "keys" | "counters", mayLeave: boolean): Promise<LeaseHolder | undefined>;
}
