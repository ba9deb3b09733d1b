/** The requests between the members of a cache, with their bounds and checks. */

import { NodeError } from "@hearsay/node/api/errors";

export const MAX_KEY_LENGTH = 16_384;
export const MAX_VALUE_BYTES = 2 * 1024 * 1024;
/** A batch ends with the item that reaches one of these limits. */
export const BATCH_ITEMS = 512;
export const BATCH_BYTES = 256 * 1024;
/** The `ttl` of an entry that does not expire, because JSON has no infinite numbers. */
export const FOREVER = Number.MAX_SAFE_INTEGER;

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
  value?: Uint8Array,
];

const outcomes = ["hit", "miss", "again", "conflict", "granted", "loading"] as const;

/**
 * A write's `hit` says that the key had a value. `again`: the callee does not hold the key now.
 * `token`: for `conflict` the table's version, for `granted` and `loading` the lease.
 */
export type Result = readonly [outcome: (typeof outcomes)[number], token?: number, value?: Uint8Array];

/** `version` is 0 during a hand-over. `results` may cover only the first operations; the others have not run. */
export type Results = readonly [version: number, results: readonly Result[]];

export type MovedEntry = readonly [key: string, ttl: number, idleMs: number, valueOrLease: Uint8Array | number];

/** `early`: the indices of the entries that the callee does not expect yet. */
export type MoveReply = readonly [now: number, early: readonly number[]];

export type Message =
  | readonly ["run", operations: readonly Operation[]]
  /** `sentAt`: a lower bound, by the callee's monotonic clock. */
  | readonly ["move", entries: readonly MovedEntry[], sentAt: number]
  /** `view`: a digest of the ring's members. */
  | readonly ["clear", prefix: string, view: string];

/** Sends a message to a member's part of the same cache. */
export type Send = (to: string, message: Message, timeoutMs: number) => Promise<unknown>;

/** Whether a request has failed because the member has left or restarted, so that the ring changes soon. */
export const isDeparture = (error: unknown): boolean =>
  ["MEMBER_GONE", "UNKNOWN_MEMBER", "NO_HANDLER"].includes((error as NodeError).code);

const { isFinite: isNumber } = Number;
const isKey = (key: unknown) => typeof key === "string" && key.length <= MAX_KEY_LENGTH;
const isValue = (value: unknown) => value instanceof Uint8Array && value.length <= MAX_VALUE_BYTES;
const fieldsOf = (tuple: unknown): unknown[] => (Array.isArray(tuple) ? tuple : []);
const isBatch = (items: unknown, isItem: (fields: unknown[]) => boolean) =>
  Array.isArray(items) && items.length <= BATCH_ITEMS && items.every((item) => isItem(fieldsOf(item)));

const isOperation = ([verb, key, token = 0, ttl = 0, value]: unknown[]) =>
  verbs.includes(verb as never) &&
  isKey(key) &&
  isNumber(token) &&
  isNumber(ttl) &&
  (value === undefined || isValue(value));
const isResult = ([outcome, token = 0, value]: unknown[]) =>
  outcomes.includes(outcome as never) && isNumber(token) && (value === undefined || isValue(value));
const isMoved = ([key, ttl, idleMs, content]: unknown[]) =>
  isKey(key) && isNumber(ttl) && isNumber(idleMs) && (isValue(content) || isNumber(content));

function checked<T>(value: unknown, isValid: boolean): T {
  if (!isValid) throw new NodeError("BAD_VALUE", "the message of the cache is malformed");
  return value as T;
}

export function checkMessage(message: unknown): Message {
  const [kind, first, second] = fieldsOf(message);
  if (kind === "run") return checked(message, isBatch(first, isOperation));
  if (kind === "move") return checked(message, isBatch(first, isMoved) && isNumber(second));
  return checked(message, kind === "clear" && isKey(first) && isKey(second));
}

export function checkResults(reply: unknown): Results {
  const [version, results] = fieldsOf(reply);
  return checked(reply, isNumber(version) && isBatch(results, isResult) && fieldsOf(results).length > 0);
}

export function checkMoveReply(reply: unknown): MoveReply {
  const [now, early] = fieldsOf(reply);
  return checked(reply, isNumber(now) && Array.isArray(early));
}
