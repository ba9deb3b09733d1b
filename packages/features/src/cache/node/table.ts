/**
 * The entries that one member owns: an LRU table with leases and versions. All times are monotonic ms.
 *
 * A lease is an entry without a value, so each write or eviction voids it (Nishtala et al., "Scaling Memcache at Facebook", 3.2.1).
 * The table's version is a hybrid logical clock: it rises with each write, and with time. A `set` names a version, and is refused if the
 * key has changed since. A caller can therefore compute the version at the start of its call from a later one.
 */

import { fnvText } from "@hearsay/core";
import { LRUCache } from "lru-cache";
import { type Changes, MAX_CHANGES } from "../../ring/protocol/messages.ts";
import { type MovedEntry, type Operation, type Result, type SetOperation, WRITE_MS } from "./messages.ts";

/** Time after which a lease ends unless it is renewed. It exceeds `OVERDUE_MS`, so that a load that blocks its process is still stored. */
export const LEASE_MS = 3000;
/** Time without a renewal after which the next caller shares a lease. It spans three renewals of `loads.ts`. */
const OVERDUE_MS = 1200;
/** The heap that an entry takes beside its key and value. */
const ENTRY_BYTES = 256;
/** Older removals share this many versions. A collision costs a `set` one more round trip, or its value if it had to wait. */
const BUCKETS = 4096;
const VERSIONS_PER_MS = 1000;

/** The version that a table had this long before it had `version`, or an earlier one. */
export const versionBefore = (version: number, ms: number): number => version - Math.ceil(ms * VERSIONS_PER_MS);

export interface Entry {
  readonly key: string;
  /** A lease, or a value. */
  readonly content: number | string;
  readonly version: number;
  /** The table's version when its write began: the version that its `set` has named, or the lease of its load. Undefined for an adopted entry. */
  readonly startVersion: number | undefined;
  /** Its index in the unordered list of all entries. */
  index: number;
  expiresAt: number;
  usedAt: number;
}

/** A substring would keep its whole source alive. */
const copyOf = (text: string, encoding: BufferEncoding) => Buffer.from(text, encoding).toString(encoding);

export const sizeOf = ({ key, content }: Pick<Entry, "key" | "content">): number =>
  ENTRY_BYTES + 2 * key.length + (typeof content === "string" ? content.length : 0);

const outcomeOfWrite = (before: Entry | undefined) => (typeof before?.content === "string" ? "hit" : "miss");

const bucketOf = (hash: number) => (hash >>> 0) % BUCKETS;

export class Table {
  evictions = 0;
  #entries: LRUCache<string, Entry>;
  /** A copy of this array takes a fraction of the time of a walk through the LRU list. */
  #all: Entry[] = [];
  /** The version at time 0. */
  readonly #origin: number;
  /** The latest version of the removed keys of each bucket. */
  readonly #removed = new Float64Array(BUCKETS);
  #version: number;
  /** Any key may have changed at this version. */
  #floor: number;
  /** The versions of the latest removals, by the hash of the key. */
  readonly #recent = new Map<number, number>();
  /** The latest version in `#removed`. */
  #latestRemoval = 0;
  /** The versions of the absent keys at the end of the last release. */
  #released: { readonly keys: readonly [hash: number, version: number][]; readonly others: number } | undefined;

  /** @param firstVersion random, so that versions and leases of other processes match none of this table */
  constructor(maxBytes: number, firstVersion: number, now: number) {
    this.#version = this.#floor = firstVersion;
    // A `set` may have begun before its owner created the table.
    this.#origin = versionBefore(firstVersion, now - WRITE_MS);
    this.#entries = this.#newEntries(maxBytes);
  }

  version(now: number): number {
    this.#version = Math.max(this.#version, this.#origin + Math.floor(now * VERSIONS_PER_MS));
    return this.#version;
  }

  endRelease(): void {
    this.#released = { keys: [...this.#recent], others: Math.max(this.#floor, this.#latestRemoval) };
  }

  /** Omits the keys whose changes are older than any waiting `set`. */
  releasedChanges(now: number): Changes | undefined {
    if (!this.#released) return undefined;
    const ago = (version: number) => Math.floor((this.version(now) - version) / VERSIONS_PER_MS);
    const keys = this.#released.keys.map(([hash, version]) => [hash, ago(version)] as const);
    return { keys: keys.filter(([, agoMs]) => agoMs < WRITE_MS), others: ago(this.#released.others) };
  }

  adoptChanges({ keys, others }: Changes, now: number): void {
    this.fence(now, others);
    for (const [hash, agoMs] of keys) this.#noteRemoval(hash, versionBefore(this.#version, agoMs));
  }

  get bytes(): number {
    return this.#entries.calculatedSize;
  }

  run(operation: Operation, now: number): Result {
    const { key } = operation;
    const entry = this.#use(key, now);
    switch (operation.verb) {
      case "get":
        return typeof entry?.content === "string" ? { outcome: "hit", value: entry.content } : { outcome: "miss" };
      case "claim":
        return this.#claim(key, entry, now);
      case "set":
        return this.#set(operation, entry, now);
      case "delete": {
        if (this.isWrittenWithin(key, operation.sparedMs ?? 0, now)) return { outcome: "hit" };
        const formerVersion = this.#versionOf(key, entry);
        this.#delete(key, now);
        return { outcome: outcomeOfWrite(entry), formerVersion };
      }
      case "renew":
      case "fill": {
        if (entry?.content !== operation.lease) return { outcome: "miss" };
        const formerVersion = this.#versionOf(key, entry);
        if (operation.verb === "renew") entry.expiresAt = now + LEASE_MS;
        else this.#write(operation, operation.lease, now);
        return { outcome: "miss", formerVersion };
      }
    }
  }

  #claim(key: string, entry: Entry | undefined, now: number): Result {
    if (!entry) {
      const lease = this.#tick(now);
      this.#store(key, lease, now + LEASE_MS, now);
      return { outcome: "granted", lease };
    }
    const { content } = entry;
    if (typeof content === "string") return { outcome: "hit", value: content };
    const renewedAt = entry.expiresAt - LEASE_MS;
    if (now - renewedAt < OVERDUE_MS) return { outcome: "loading", lease: content };
    // No write has voided the lease, so either holder may fill it.
    entry.expiresAt = now + LEASE_MS;
    return { outcome: "granted", lease: content };
  }

  #set(set: SetOperation, entry: Entry | undefined, now: number): Result {
    const { key, version, value } = set;
    // A caller repeats a `set` whose reply was lost.
    const isRepeat = entry?.startVersion === version && entry.content === value && version >= this.#floor;
    if ((version < this.#versionOf(key, entry) && !isRepeat) || version > this.#version)
      return { outcome: "conflict", currentVersion: this.version(now) };
    this.#write(set, version, now);
    return { outcome: outcomeOfWrite(entry), newVersion: this.#version };
  }

  #write({ key, ttl, value }: Pick<SetOperation, "key" | "ttl" | "value">, startVersion: number, now: number): void {
    if (value === undefined) this.#delete(key, now);
    else this.#store(key, copyOf(value, "latin1"), now + ttl, now, startVersion);
  }

  /**
   * Whether the key's value provably comes from a `set` or load of the last `ms`. A late delete spares such a value.
   * The entry's own version is no proof, because an old value can arrive late.
   */
  isWrittenWithin(key: string, ms: number, now: number): boolean {
    const startVersion = this.#entries.peek(key)?.startVersion;
    const version = this.version(now);
    return startVersion !== undefined && startVersion > versionBefore(version, ms) && startVersion <= version;
  }

  /** Stores an entry of an earlier owner, unless it would evict one that was used later. */
  adopt([key, ttl, idleMs, lease, value]: MovedEntry, sentAt: number): void {
    const content = value ?? lease;
    const usedAt = sentAt - idleMs;
    const isFull = this.bytes + sizeOf({ key, content }) > this.#entries.maxSize;
    const [oldest] = isFull ? this.#entries.rvalues() : [];
    if (oldest && oldest.usedAt >= usedAt) this.evictions++;
    else this.#store(key, content, sentAt + ttl, usedAt);
  }

  /** A snapshot, in no order. */
  list(): Entry[] {
    return this.#all.slice();
  }

  has(key: string): boolean {
    return this.#entries.has(key);
  }

  touch(key: string): void {
    this.#entries.get(key);
  }

  /** Removes an entry and returns it. That counts as no write. */
  take(key: string): Entry | undefined {
    const entry = this.#entries.peek(key);
    this.#entries.delete(key);
    return entry;
  }

  clear(now: number): void {
    this.fence(now);
    // `LRUCache.clear` would visit each entry.
    this.#entries = this.#newEntries(this.#entries.maxSize);
    this.#all = [];
  }

  /** Refuses each `set` that began over `agoMs` ago. */
  fence(now: number, agoMs = 0): void {
    this.#floor = Math.max(this.#floor, versionBefore(this.#tick(now), agoMs));
  }

  #newEntries(maxSize: number): LRUCache<string, Entry> {
    return new LRUCache<string, Entry>({
      maxSize,
      sizeCalculation: sizeOf,
      dispose: ({ version, index }, key, reason) => {
        const last = this.#all.pop()!;
        last.index = index;
        if (index < this.#all.length) this.#all[index] = last;
        if (reason === "evict") this.evictions++;
        if (reason !== "set" && version > this.#floor) this.#noteRemoval(fnvText(key), version);
      },
    });
  }

  #tick(now: number): number {
    this.#version = this.version(now) + 1;
    return this.#version;
  }

  #delete(key: string, now: number): void {
    this.#entries.delete(key);
    this.#noteRemoval(fnvText(key), this.#tick(now));
  }

  #use(key: string, now: number): Entry | undefined {
    const entry = this.#entries.get(key);
    if (!entry) return undefined;
    entry.usedAt = now;
    if (now < entry.expiresAt) return entry;
    this.#entries.delete(key);
    return undefined;
  }

  #store(name: string, content: Entry["content"], expiresAt: number, usedAt: number, startVersion?: number): void {
    const key = this.#entries.peek(name)?.key ?? copyOf(name, "utf8");
    const entry = {
      key,
      content,
      version: this.#tick(usedAt),
      startVersion,
      index: this.#all.length,
      expiresAt,
      usedAt,
    };
    if (sizeOf(entry) <= this.#entries.maxSize) {
      this.#all.push(entry);
      this.#entries.set(key, entry);
    } else {
      this.evictions++;
      this.#delete(key, usedAt);
    }
  }

  /** The key has not changed after this version. */
  #versionOf(key: string, entry: Entry | undefined): number {
    const hash = fnvText(key);
    return Math.max(this.#floor, this.#recent.get(hash) ?? 0, entry?.version ?? this.#removed[bucketOf(hash)]!);
  }

  #noteRemoval(hash: number, version: number): void {
    this.#recent.set(hash, Math.max(this.#recent.get(hash) ?? 0, version));
    if (this.#recent.size <= MAX_CHANGES) return;
    for (const [one, removal] of this.#recent) {
      this.#removed[bucketOf(one)] = Math.max(this.#removed[bucketOf(one)]!, removal);
      this.#latestRemoval = Math.max(this.#latestRemoval, removal);
    }
    this.#recent.clear();
  }
}
