/**
 * The main thread's copy of the worker's keys in one scope, so that reading is synchronous. Several changes of a key in quick
 * succession arrive as one.
 */

import type { Collector, Copy, Link } from "@hearsay/node/port/feature";
import { stateDefaults } from "../protocol/config/config.ts";
import { kindOfKey } from "../protocol/config/reserved-keys.ts";
import { KeyIndex, noKeys, type SortedKeys } from "../protocol/maps/key-index.ts";
import type { WithState } from "./state-options.ts";
import type { RawChange, RawSharedChange, StateListener, StatePort, StoredKey, StoredShared } from "./state-port.ts";

interface SharedUpdate {
  readonly key: string;
  /** Undefined: deleted. */
  readonly value: Uint8Array | undefined;
  readonly writer: string;
  /** Wall-clock ms of the write; 0 for a deletion. */
  readonly ms: number;
}

/** The changes since the last batch. Each key has its latest value only. */
interface StateBatch {
  /** Undefined: deleted. */
  readonly keys: readonly (readonly [owner: string, key: string, value: Uint8Array | undefined])[];
  readonly shared: readonly SharedUpdate[];
  readonly isFileTaken: boolean;
}

export const collect = (state: StatePort) => new StateCollector(state);

export const copy = (link: Link<WithState>) => link.settings.state && new MirroredState(link);

/** Stores only the names of changed keys. Their values are read when a batch is created. */
class StateCollector implements Collector<StateBatch>, StateListener {
  readonly #state: StatePort;
  /** Changed keys by owner. */
  readonly #keys = new Map<string, Set<string>>();
  /** Changed shared keys, with the last writer of each. */
  readonly #shared = new Map<string, string>();
  #isFileTaken = false;

  constructor(state: StatePort) {
    this.#state = state;
    // The first batch has all keys.
    for (const member of state.owners())
      for (const { key } of state.keysOf(member).select()) this.changed({ member, key });
    for (const stored of [...state.sharedKeys().select(), ...state.reservedEntries()]) this.sharedChanged(stored);
    state.listen(this);
  }

  changed({ member, key }: Pick<RawChange, "member" | "key">): void {
    this.#keys.set(member, (this.#keys.get(member) ?? new Set<string>()).add(key));
  }

  sharedChanged({ key, writer }: Pick<RawSharedChange, "key" | "writer">): void {
    this.#shared.set(key, writer);
  }

  isDue(): boolean {
    return this.#keys.size + this.#shared.size > 0 || this.#isFileTaken !== this.#state.isFileTaken;
  }

  take(): StateBatch {
    const state = this.#state;
    const keys = Array.from(this.#keys).flatMap(([owner, changed]) =>
      Array.from(changed, (key) => [owner, key, state.get(owner, key)] as const),
    );
    const shared = Array.from(this.#shared, ([key, deleter]) => {
      const { value, writer = deleter, ms = 0 } = state.getShared(key) ?? {};
      return { key, value, writer, ms };
    });
    this.#keys.clear();
    this.#shared.clear();
    this.#isFileTaken = state.isFileTaken;
    return { keys, shared, isFileTaken: this.#isFileTaken };
  }
}

class IndexedMap<T extends StoredKey> {
  readonly #entries = new Map<string, T>();
  readonly sorted = new KeyIndex(() => [...this.#entries.values()]);

  get(key: string): T | undefined {
    return this.#entries.get(key);
  }

  /** Returns the earlier value. @param entry undefined: deletes the key */
  put(key: string, entry: T | undefined): Uint8Array | undefined {
    const before = this.#entries.get(key);
    if (entry) this.#entries.set(key, entry);
    else this.#entries.delete(key);
    this.sorted.update(key, before !== undefined, entry);
    return before?.value;
  }
}

class MirroredState implements StatePort, Copy<StateBatch> {
  readonly name: string;
  readonly maxValueBytes: number;
  readonly set: StatePort["set"];
  readonly delete: StatePort["delete"];
  readonly setShared: StatePort["setShared"];
  readonly deleteShared: StatePort["deleteShared"];
  readonly saveState: StatePort["saveState"];
  readonly hasRestored: StatePort["hasRestored"];
  readonly idsOf: StatePort["idsOf"];
  readonly idsForHandOver: StatePort["idsForHandOver"];
  readonly readyStarters: StatePort["readyStarters"];
  readonly confirm: StatePort["confirm"];
  readonly log: StatePort["log"];
  isFileTaken = false;
  readonly #listeners: StateListener[] = [];
  readonly #maps = new Map<string, IndexedMap<StoredKey>>();
  readonly #shared = { public: new IndexedMap<StoredShared>(), reserved: new IndexedMap<StoredShared>() };
  /** The changes that `report` has not passed on yet. */
  #changes: RawChange[] = [];
  #sharedChanges: RawSharedChange[] = [];

  constructor(link: Link<WithState>) {
    const calls = link.calls<StatePort>();
    this.name = link.scope.name;
    this.maxValueBytes = link.settings.state!.config.maxValueBytes ?? stateDefaults.maxValueBytes;
    this.set = calls.set;
    this.delete = calls.delete;
    this.setShared = calls.setShared;
    this.deleteShared = calls.deleteShared;
    this.saveState = calls.saveState;
    this.hasRestored = calls.hasRestored;
    this.idsOf = calls.idsOf;
    this.idsForHandOver = calls.idsForHandOver;
    this.readyStarters = calls.readyStarters;
    this.confirm = calls.confirm;
    this.log = calls.log;
  }

  listen(listener: StateListener): void {
    this.#listeners.push(listener);
  }

  date(): Date {
    return new Date();
  }

  get(owner: string, key: string): Uint8Array | undefined {
    return this.#maps.get(owner)?.get(key)?.value;
  }

  keysOf(owner: string): SortedKeys<StoredKey> {
    return this.#maps.get(owner)?.sorted ?? noKeys;
  }

  owners(): Iterable<string> {
    return this.#maps.keys();
  }

  getShared(key: string): StoredShared | undefined {
    return this.#shared[kindOfKey(key)].get(key);
  }

  sharedKeys(): SortedKeys<StoredShared> {
    return this.#shared.public.sorted;
  }

  reservedEntries(): Iterable<StoredShared> {
    return this.#shared.reserved.sorted.select();
  }

  apply(batch: StateBatch): void {
    const time = this.date();
    this.isFileTaken = batch.isFileTaken;
    this.#changes = batch.keys.flatMap(([owner, key, value]) => this.#put(owner, key, value, time));
    this.#sharedChanges = batch.shared.flatMap((one) => this.#putShared(one, time));
  }

  report(): void {
    for (const change of this.#changes.splice(0)) for (const one of this.#listeners) one.changed?.(change);
    for (const change of this.#sharedChanges.splice(0)) for (const one of this.#listeners) one.sharedChanged?.(change);
  }

  #put(member: string, key: string, after: Uint8Array | undefined, time: Date): RawChange[] {
    const map = this.#maps.get(member) ?? new IndexedMap();
    const before = map.put(key, after && { key, value: after });
    if (map.sorted.size > 0) this.#maps.set(member, map);
    else this.#maps.delete(member);
    if (sameValue(before, after)) return [];
    return [{ member, key, before, after, isLocal: member === this.name, time }];
  }

  #putShared(update: StateBatch["shared"][number], time: Date): RawSharedChange[] {
    const { key, value: after, writer, ms } = update;
    const before = this.#shared[kindOfKey(key)].put(key, after && { key, value: after, writer, ms });
    if (!before && !after) return [];
    return [{ key, before, after, writer, isLocal: writer === this.name, time }];
  }
}

function sameValue(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === b || (a !== undefined && b !== undefined && Buffer.compare(a, b) === 0);
}
