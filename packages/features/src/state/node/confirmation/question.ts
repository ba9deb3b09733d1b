/** The request by which a member asks another one to confirm writes. The reply lists the indexes of the writes that are missing. */

import type { Scope } from "@hearsay/node/api/serf-api";
import { maxStampCount, maxStampMs } from "../../protocol/codec/hlc.ts";
import { maxKeyBytes } from "../../protocol/config/config.ts";
import type { KeyWriteId } from "../../protocol/transfers/write-ids.ts";

export const confirmHandler = "hearsay:confirm";
/** Most writes in one question. With the longest keys and names, a question then has about 140 kB. */
export const MAX_IDS = 256;

/** All additions and deletions of one process up to a version. */
export type CountsWriteId = readonly [kind: "counts", generation: string, version: number];
export type WriteId = KeyWriteId | CountsWriteId;

export type Purpose =
  /** The member's program can read the writes. */
  | { readonly is: "read" }
  /** The same, and the member includes the writes in its own hand-overs. */
  | { readonly is: "hand-over" }
  /** The member holds this lock of a state file, and the logs of that file have the writes. */
  | { readonly is: "log"; readonly scope: Scope; readonly lock: string };

export interface Question {
  /** If this is not the receiver, the receiver relays the question. */
  readonly to: string;
  readonly purpose: Purpose;
  readonly ids: readonly WriteId[];
}

export function isQuestion(value: unknown): value is Question {
  const { to, purpose, ids } = Object(value);
  return typeof to === "string" && isPurpose(purpose) && Array.isArray(ids) && ids.length <= MAX_IDS && ids.every(isId);
}

function isPurpose(purpose: unknown): boolean {
  const { is, scope, lock } = Object(purpose);
  if (is === "log") return ["zone", "region", "all"].includes(scope) && typeof lock === "string";
  return is === "read" || is === "hand-over";
}

function isId(id: unknown): boolean {
  if (!Array.isArray(id) || !isKeyName(id[1])) return false;
  if (id[0] === "counts") return id.length === 3 && /^[0-9a-f]{16}$/.test(id[1]) && isWhole(id[2]);
  if (id[0] === "own") return id.length === 4 && isWhole(id[2]) && isWhole(id[3]);
  const hasStamp = isWhole(id[2], maxStampMs) && isWhole(id[3], maxStampCount);
  return (id[0] === "shared" || id[0] === "absent") && id.length === 5 && hasStamp && isKeyName(id[4]);
}

function isKeyName(name: unknown): name is string {
  return (
    typeof name === "string" && name !== "" && Buffer.byteLength(name) <= maxKeyBytes && !/\p{Surrogate}/u.test(name)
  );
}

function isWhole(value: unknown, most = Number.MAX_SAFE_INTEGER): boolean {
  return typeof value === "number" && Number.isInteger(value) && value >= 0 && value <= most;
}
