/** The keys and tombstones of one `OwnerMap` in order of versions, with their total size and hash. */
import { finish, hashBytes, hashNumber, hashText } from "@hearsay/mesh/peers/hash";
import type { NodeWrite } from "../codec/messages.ts";

export interface NodeEntry extends NodeWrite {
  /** For a tombstone: since when it is known here, monotonic ms. Absent for live keys. */
  readonly deadSince?: number;
}

/** Number of the latest writes that a map finds without a scan, at least. */
const recentWrites = 128;

export class VersionedEntries {
  /** Rewriting a key moves it to the end. */
  readonly #entries = new Map<string, NodeEntry>();
  /** In a large map: the keys of the latest writes, so that gossip finds these without a scan. */
  #recentKeys: string[] | undefined;
  /** The keys of the tombstones, in order of versions. */
  #tombstones: Set<string> | undefined;
  #bytes = 0;
  #hash = 0;

  /** Number of keys, tombstones included. */
  get size(): number {
    return this.#entries.size;
  }

  get tombstoneCount(): number {
    return this.#tombstones?.size ?? 0;
  }

  /** Size of the keys and values by `entryBytes`. */
  get bytes(): number {
    return this.#bytes;
  }

  /** u32 over the live keys. */
  get hash(): number {
    return this.#hash;
  }

  get(key: string): NodeEntry | undefined {
    return this.#entries.get(key);
  }

  values(): IterableIterator<NodeEntry> {
    return this.#entries.values();
  }

  /** The entries with versions above `version`. @param maxVersion the map's version, which no entry exceeds */
  above(version: number, maxVersion: number): NodeEntry[] {
    const most = maxVersion - version;
    if (most <= 0) return [];
    const above: NodeEntry[] = [];
    if (this.#recentKeys && most <= this.#recentKeys.length) {
      for (let i = 1; i <= most; i++) {
        const entry = this.#entries.get(this.#recentKeys.at(-i)!);
        // A rewritten key is in the list several times.
        const below = above.at(-1)?.version ?? Number.POSITIVE_INFINITY;
        if (entry && entry.version > version && entry.version < below) above.push(entry);
      }
      return above.reverse();
    }
    for (const entry of this.#entries.values()) if (entry.version > version) above.push(entry);
    return above;
  }

  /** The number of keys that there would be after these writes. */
  sizeWith(writes: readonly NodeWrite[]): number {
    const keys = new Set(this.#entries.keys());
    for (const { key } of writes) keys.add(key);
    return keys.size;
  }

  /** The value that `bytes` would have after these writes. */
  bytesWith(writes: readonly NodeWrite[]): number {
    let bytes = this.#bytes;
    for (const { key, value } of writes) {
      const before = this.#entries.get(key);
      bytes += entryBytes(key, value) - (before ? entryBytes(key, before.value) : 0);
    }
    return bytes;
  }

  put(entry: NodeEntry): void {
    const before = this.#entries.get(entry.key);
    this.#hash = (this.#hash + hashOf(entry) - (before ? hashOf(before) : 0)) >>> 0;
    this.#bytes += entryBytes(entry.key, entry.value) - (before ? entryBytes(before.key, before.value) : 0);
    this.#tombstones?.delete(entry.key);
    this.#entries.delete(entry.key);
    this.#entries.set(entry.key, entry);
    if (this.#entries.size > recentWrites) this.#recentKeys ??= [];
    if (this.#recentKeys?.push(entry.key) === 2 * recentWrites) this.#recentKeys.splice(0, recentWrites);
    if (entry.value === null) this.#tombstones = (this.#tombstones ?? new Set<string>()).add(entry.key);
  }

  /**
   * Drops tombstones known since before `since`, and the oldest ones in excess of `most`.
   * @returns the highest version among them. Undefined: none was dropped
   */
  dropTombstones(since: number, most: number): number | undefined {
    let surplus = this.tombstoneCount - most;
    let highest: number | undefined;
    for (const key of this.#tombstones ?? []) {
      const { version, value, deadSince } = this.#entries.get(key)!;
      if (deadSince! > since && surplus <= 0) break;
      this.#tombstones!.delete(key);
      this.#entries.delete(key);
      this.#bytes -= entryBytes(key, value);
      highest = Math.max(highest ?? 0, version);
      surplus--;
    }
    return highest;
  }

  clear(): void {
    this.#entries.clear();
    this.#tombstones = undefined;
    this.#hash = 0;
    this.#bytes = 0;
  }
}

/** Approximate memory of a key, tombstones included: bytes. */
export function entryBytes(key: string, value: Uint8Array | null): number {
  return 64 + key.length + (value?.length ?? 0);
}

/** u32; 0 for a tombstone, since only some copies have dropped it. */
function hashOf({ key, version, value }: NodeWrite): number {
  return value === null ? 0 : finish(hashBytes(value, hashNumber(version, hashText(key))));
}
