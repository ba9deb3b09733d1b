/**
 * The requests between the members of a cache, with their bounds and checks. A request or reply is a label, a list of rows, and optional
 * further fields. Values are kept out of its JSON, because escaping them would cost more than the rest of a call:
 *
 *     length of the JSON (uint32), JSON with the length of each value in its place, the values (see `values.ts`)
 */

import { NodeError } from "@hearsay/node/api/errors";
import { decodeValue } from "../../requests/node/value-codec.ts";

export const MAX_KEY_LENGTH = 16_384;
export const MAX_VALUE_BYTES = 2 * 1024 * 1024;
/** A batch ends with the item that reaches one of these limits. */
export const BATCH_ITEMS = 512;
export const BATCH_BYTES = 256 * 1024;
/** The `ttl` of an entry that does not expire, because JSON has no infinite numbers. */
export const FOREVER = Number.MAX_SAFE_INTEGER;

const HEAD_BYTES = 4;
/** The index of the value in a row of a request, and of a reply. */
const IN_REQUEST = 4;
const IN_REPLY = 2;

const verbs = ["get", "claim", "set", "delete", "renew", "fill"] as const;

/**
 * `claim` is a `get` that takes the lease on a miss. `fill` ends a lease, with or without a value.
 * `token`: for `set` a version of the owner's table, for `renew` and `fill` the lease.
 */
export type Operation = readonly [
  verb: (typeof verbs)[number],
  key: string,
  token?: number,
  ttl?: number,
  value?: string | undefined,
];

const outcomes = ["hit", "miss", "again", "silent", "conflict", "granted", "loading"] as const;

/**
 * A write's `hit` says that the key had a value. `again`: the callee does not hold the key now. `silent`: no reply came.
 * `token`: for `conflict` the table's version, for `granted` and `loading` the lease.
 */
export type Result = readonly [outcome: (typeof outcomes)[number], token?: number, value?: string | undefined];

/**
 * `results` may cover only the first rows; the others have not run. `figure`: for `run` the table's version, or 0 during a hand-over. For
 * `move` the callee's clock.
 */
export type Results = readonly [figure: number, results: readonly Result[]];

export type MovedEntry = readonly [key: string, ttl: number, idleMs: number, lease: number, value?: string];

export type Message =
  | readonly ["run", operations: readonly Operation[]]
  /** `sentAt`: a lower bound, by the callee's monotonic clock. */
  | readonly ["move", entries: readonly MovedEntry[], sentAt: number]
  /** `view`: a digest of the ring's members. */
  | readonly ["clear", rows: readonly [], prefix: string, view: string];

/** Sends a message to a member's part of the same cache. */
export type Send = (to: string, message: Message, timeoutMs: number) => Promise<Results>;

/** Whether a request has failed because the member has left or restarted, so that the ring changes soon. */
export const isDeparture = (error: unknown): boolean =>
  ["MEMBER_GONE", "UNKNOWN_MEMBER", "NO_HANDLER"].includes((error as NodeError).code);

export function pack([label, rows, ...rest]: Message | Results): Buffer {
  const valueAt = typeof label === "string" ? IN_REQUEST : IN_REPLY;
  const values: string[] = [];
  const bare = rows.map((row: readonly unknown[]) => {
    const value = row[valueAt];
    if (typeof value !== "string") return row;
    values.push(value);
    return row.with(valueAt, value.length);
  });
  const json = JSON.stringify([label, bare, ...rest]);
  const length = Buffer.byteLength(json);
  const bytes = Buffer.allocUnsafe(values.reduce((sum, value) => sum + value.length, HEAD_BYTES + length));
  bytes.writeUInt32BE(length);
  let at = HEAD_BYTES + bytes.write(json, HEAD_BYTES);
  for (const value of values) at += bytes.write(value, at, "latin1");
  return bytes;
}

function check(isValid: boolean): asserts isValid {
  if (!isValid) throw new NodeError("BAD_VALUE", "the message of the cache is malformed");
}

function unpack(view: unknown, valueAt: number): [unknown, unknown[][], ...unknown[]] {
  check(ArrayBuffer.isView(view) && view.byteLength > HEAD_BYTES);
  const bytes = Buffer.from(view.buffer, view.byteOffset, view.byteLength);
  let at = HEAD_BYTES + bytes.readUInt32BE();
  const fields = decodeValue(bytes.subarray(HEAD_BYTES, at));
  check(Array.isArray(fields) && Array.isArray(fields[1]) && fields[1].length <= BATCH_ITEMS);
  for (const row of fields[1]) {
    check(Array.isArray(row));
    if (row.length <= valueAt) continue;
    const length = row[valueAt];
    check(length === null || (Number.isInteger(length) && length >= 0 && length <= MAX_VALUE_BYTES));
    row[valueAt] = length === null ? undefined : bytes.toString("latin1", at, at + length);
    at += length ?? 0;
  }
  check(at === bytes.length);
  return fields as [unknown, unknown[][]];
}

const isNumber = Number.isFinite;
const isKey = (key: unknown) => typeof key === "string" && key.length <= MAX_KEY_LENGTH;
const isOperation = ([verb, key, token = 0, ttl = 0]: unknown[]) =>
  verbs.includes(verb as never) && isKey(key) && isNumber(token) && isNumber(ttl);
const isResult = ([outcome, token = 0]: unknown[]) => outcomes.includes(outcome as never) && isNumber(token);
const isMoved = ([key, ttl, idleMs, lease]: unknown[]) => isKey(key) && [ttl, idleMs, lease].every(isNumber);

/** @throws NodeError BAD_VALUE */
export function readMessage(bytes: unknown): Message {
  const message = unpack(bytes, IN_REQUEST);
  const [kind, rows, first, second] = message;
  if (kind === "run") check(rows.every(isOperation));
  else if (kind === "move") check(rows.every(isMoved) && isNumber(first));
  else check(kind === "clear" && isKey(first) && isKey(second));
  return message as unknown as Message;
}

/** @throws NodeError BAD_VALUE */
export function readResults(bytes: unknown, [, asked]: Message): Results {
  const [figure, rows] = unpack(bytes, IN_REPLY);
  check(isNumber(figure) && rows.every(isResult) && (rows.length > 0 || asked.length === 0));
  return [figure, rows] as unknown as Results;
}
