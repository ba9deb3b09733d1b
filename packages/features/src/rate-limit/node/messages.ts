/** The requests between the members that have a rate limit store, and their checks. */

import type { Count, Hit } from "./windows.ts";

/** Takes a `Message`, and replies with `Count[]`. A member that owns no keys replies `null` to all kinds but `read`. */
export const countsHandler = "hearsay:rate-limit-counts";

/** A longer key is replaced by its hash: characters. */
export const MAX_KEY_LENGTH = 128;

export type KeyCount = readonly [key: string, ...count: Count];

export type Content =
  /** The receiver passes `hits` on if it knows another owner. It counts `forwarded` hits itself. */
  | readonly [kind: "hits" | "forwarded", hits: readonly Hit[]]
  /** Asks for the receiver's copies of these counts. */
  | readonly [kind: "read", keys: readonly string[]]
  /** Counts that the receiver now owns. Without counts it is a probe, which asks whether the receiver owns keys. */
  | readonly [kind: "merge", counts: readonly KeyCount[]]
  /** The number of keys that the sender's leave could not move. */
  | readonly [kind: "left-behind", keys: readonly [number]];

/** `ring` is the id of the sender's ring, and `isOwner` says whether the sender owns keys in it. */
export type Message = readonly [ring: string, isOwner: boolean, content: Content];

const isKey = (key: unknown) => typeof key === "string" && key.length <= MAX_KEY_LENGTH;
const isAmount = (value: unknown) => Number.isFinite(value) && (value as number) >= 0;

const isHit = (hit: unknown) =>
  Array.isArray(hit) && hit.length >= 3 && hit.every((field, i) => (i === 0 ? isKey(field) : Number.isFinite(field)));

export const isCount = (count: unknown): count is Count =>
  Array.isArray(count) && count.length >= 3 && count.every(isAmount);

const isKeyCount = (item: unknown) => Array.isArray(item) && isKey(item[0]) && isCount(item.slice(1));

const itemChecks = new Map<unknown, (item: unknown) => boolean>([
  ["hits", isHit],
  ["forwarded", isHit],
  ["read", isKey],
  ["merge", isKeyCount],
  ["left-behind", isAmount],
]);

export function checkMessage(message: unknown): Message {
  const [ring, isOwner, content] = Array.isArray(message) ? message : [];
  const [kind, items] = Array.isArray(content) ? content : [];
  const isItem = itemChecks.get(kind);
  if (typeof ring === "string" && typeof isOwner === "boolean" && isItem && Array.isArray(items) && items.every(isItem))
    return message as Message;
  throw new Error("malformed counts");
}
