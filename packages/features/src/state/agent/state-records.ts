/** Reads entries of replicated state for clients of the agent: single ones, and long lists in pages. */

import { setImmediate as nextTurn } from "node:timers/promises";
import { Refusal } from "@hearsay/agent/operations/refusal";
import type { BaseNode } from "@hearsay/node/api/api";
import type { Scope } from "@hearsay/node/api/serf-api";
import type { KeysApi, StateValue } from "../node/state-api.ts";

/**
 * A page ends when its entries have more bytes than this. A single value may be longer. A page of this size takes about 20 ms to
 * write.
 */
const PAGE_BYTES = 1024 * 1024;
/** Entries in one page. */
const PAGE_ENTRIES = 4096;
/** Longest time of work on a page before other tasks get a turn: ms. */
const SLICE_MS = 2;

export type StateNode = Pick<BaseNode, "name" | "member"> & KeysApi;

/** An entry of replicated state. */
export interface StateRecord {
  /** Owner of the key. For a shared key: the member that wrote the value. */
  readonly member: string;
  readonly key: string;
  readonly value: StateValue;
  /** Time of the write of a shared key. */
  readonly time?: Date | undefined;
}

export interface Owner {
  /** Shared keys instead of a member's own. */
  readonly shared: boolean;
  /** Of shared keys. Default "zone". */
  readonly scope?: Scope;
  /** Owner of the keys. Empty: the agent itself, or all members in a list. */
  readonly member: string;
}

/** The RPC error for a missing key. RPC has no codes, so this text serves as the code, and must not change. */
export const NO_SUCH_KEY = "No such key";

export const unknownKey = (key: string) => new Refusal(404, "UNKNOWN_KEY", `key "${key}" does not exist`, NO_SUCH_KEY);

/** Refuses a name that is not a member. */
function requireMember(node: StateNode, { shared, member }: Owner): void {
  if (shared || member === "" || node.member(member) !== undefined) return;
  throw new Refusal(404, "UNKNOWN_MEMBER", `unknown member "${member}"`, "No such member");
}

/** @throws Refusal */
export function findRecord(node: StateNode, owner: Owner, key: string): StateRecord {
  requireMember(node, owner);
  if (owner.shared) {
    // Uses `scan`, since `get` does not return the writer. The key itself comes first among the keys that begin with it.
    const { value: first } = node.shared.scan(key, undefined, { scope: owner.scope ?? "zone" }).next();
    if (first?.key !== key) throw unknownKey(key);
    return { ...first, member: first.writer };
  }
  const member = owner.member || node.name;
  const value = node.state.of(member).get(key);
  if (value === undefined) throw unknownKey(key);
  return { member, key, value };
}

interface ListRequest extends Owner {
  readonly prefix: string;
  /** The last entry of the previous page. Empty for the first page. */
  readonly afterMember: string;
  readonly afterKey: string;
}

/** Records after the last one of the previous page. The order is fixed, so paging works even if keys change in between. */
export function* recordsAfter(node: StateNode, request: ListRequest): Generator<StateRecord> {
  const { shared, scope = "zone", member, prefix, afterMember, afterKey } = request;
  requireMember(node, request);
  if (shared) {
    // Values are read one by one until the page is full. Reading them all could take a second.
    for (const entry of node.shared.scan(prefix, afterKey, { scope })) yield { ...entry, member: entry.writer };
    return;
  }
  for (const owner of member === "" ? node.state.members() : [member]) {
    if (owner < afterMember) continue;
    const behind = owner === afterMember ? afterKey : "";
    for (const { key, value } of node.state.of(owner).scan(prefix, behind)) {
      yield { member: owner, key, value };
    }
  }
}

/** Reads records until the page is full. `more`: there are further ones. */
export async function readPage<T>(
  records: Iterable<StateRecord>,
  encode: (record: StateRecord) => { readonly item: T; readonly size: number },
): Promise<{ readonly items: T[]; readonly more: boolean }> {
  const items: T[] = [];
  let bytes = 0;
  let sliceBegan = performance.now();
  for (const record of records) {
    if (bytes > PAGE_BYTES || items.length >= PAGE_ENTRIES) return { items, more: true };
    const { item, size } = encode(record);
    bytes += size;
    items.push(item);
    if (performance.now() - sliceBegan < SLICE_MS) continue;
    await nextTurn();
    sliceBegan = performance.now();
  }
  return { items, more: false };
}
