/**
 * Random writes and deletions by many nodes, and the state that must result. For an owner's key the owner's last
 * operation counts, for a shared key the last operation of any node. All clocks are right here, so the world's time
 * decides.
 */
import type { Rng } from "@hearsay/core";
import type { StatePool } from "@hearsay/sim/pools/state-pool";
import { type Contents, ownKey, sharedKey, valueFor } from "@hearsay/sim/pools/state-warm";

/** Expected values by key; null for deleted keys. */
type Wanted = Map<string, Uint8Array | null>;

/** Numbers of operations. */
export interface WriteCounts {
  writes: number;
  deletions: number;
  /** Shared keys that both sides of a split wrote or deleted. */
  contested: number;
}

/** Differences from the expected state: numbers of keys, over all nodes. */
export interface Differences {
  /** Keys with another value than the last one written. */
  wrong: number;
  missing: number;
  /** Deleted keys that exist. */
  resurrected: number;
}

/** Cumulative shares of the operations: shared writes, shared deletions, own writes; the rest are own deletions. */
const sharedWriteShare = 0.4;
const sharedDeleteShare = 0.6;
const ownWriteShare = 0.85;
/** Range of the shared keys that are written, as a multiple of the initial number: some keys are new. */
const sharedRange = 1.5;

export class StateWrites {
  readonly counts: WriteCounts = { writes: 0, deletions: 0, contested: 0 };
  readonly #pool: StatePool;
  readonly #contents: Contents;
  readonly #rng: Rng;
  readonly #own: Wanted[];
  readonly #shared: Wanted = new Map();
  /** By shared key: the sides that have written or deleted it, one bit each. */
  readonly #sides = new Map<string, number>();

  constructor(pool: StatePool, contents: Contents, rng: Rng) {
    this.#pool = pool;
    this.#contents = contents;
    this.#rng = rng;
    this.#own = pool.nodes.map((_, i) => this.#initial(pool.nameOf(i), contents.keysPerNode, ownKey));
    this.#shared = this.#initial(pool.nameOf(0), contents.sharedKeys, sharedKey);
  }

  /**
   * Makes a node write or delete a random key.
   * @param side 0 or 1
   */
  act(node: number, side: 0 | 1): void {
    const kind = this.#rng.float();
    if (kind < sharedDeleteShare) this.#actShared(node, side, kind < sharedWriteShare);
    else this.#actOwn(node, kind < ownWriteShare);
  }

  /** Compares one node's state with the expected one, and adds the differences to `found`. */
  compare(node: number, found: Differences): void {
    const state = this.#pool.stateOf(node);
    for (const [i, wanted] of this.#own.entries()) compareKeys(state.entries(this.#pool.nameOf(i)), wanted, found);
    compareKeys(state.sharedEntries(), this.#shared, found);
  }

  #initial(writer: string, count: number, keyOf: (index: number) => string): Wanted {
    const value = valueFor(`${writer} 0`, this.#contents.valueBytes);
    return new Map(Array.from({ length: count }, (_, i) => [keyOf(i), value]));
  }

  #actShared(node: number, side: 0 | 1, isWrite: boolean): void {
    const key = sharedKey(this.#rng.below(Math.ceil(sharedRange * this.#contents.sharedKeys)));
    const value = isWrite ? this.#value(node) : null;
    const done = this.#pool.act(node, (state, now) => {
      if (value === null) return state.getShared(key) !== undefined && state.deleteShared(key, now);
      state.setShared(key, value, now);
      return true;
    });
    // The workload deletes only keys that this node has.
    if (!done) return;
    this.#count(isWrite);
    this.#shared.set(key, value);
    const before = this.#sides.get(key) ?? 0;
    const sides = before | (1 << side);
    this.#sides.set(key, sides);
    if (sides === 3 && before !== 3) this.counts.contested++;
  }

  #actOwn(node: number, isWrite: boolean): void {
    const key = ownKey(this.#rng.below(this.#contents.keysPerNode));
    const value = isWrite ? this.#value(node) : null;
    const done = this.#pool.act(node, (state, now) => {
      if (value === null) return state.delete(key, now);
      state.set(key, value, now);
      return true;
    });
    if (!done) return;
    this.#count(isWrite);
    this.#own[node]!.set(key, value);
  }

  #value(node: number): Uint8Array {
    const number = this.counts.writes + 1;
    return valueFor(`${this.#pool.nameOf(node)} ${number}`, this.#contents.valueBytes);
  }

  #count(isWrite: boolean): void {
    if (isWrite) this.counts.writes++;
    else this.counts.deletions++;
  }
}

function compareKeys(
  held: readonly { readonly key: string; readonly value: Uint8Array }[],
  wanted: Wanted,
  found: Differences,
): void {
  let known = 0;
  for (const { key, value } of held) {
    const last = wanted.get(key) ?? null;
    if (last === null) found.resurrected++;
    else {
      known++;
      if (!isSame(value, last)) found.wrong++;
    }
  }
  for (const value of wanted.values()) if (value !== null) found.missing++;
  found.missing -= known;
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}
