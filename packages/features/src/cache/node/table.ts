/**
 * The entries that one member owns: an LRU table with leases and versions. All times are monotonic ms.
 *
 * A lease is an entry without a value, so each write or eviction voids it (Nishtala et al., "Scaling Memcache at Facebook", 3.2.1).
 * Each write raises the table's version. A `set` names a version that its caller has seen, and is refused if the key has changed since.
 * Only a caller that still waits tries again, so a `set` that was delayed beyond its rejection replaces no later write.
 */

import { fnvText } from "@hearsay/core";
import { LRUCache } from "lru-cache";
import type { MovedEntry, Operation, Result } from "./messages.ts";

/** Time after which a lease ends unless it is renewed. */
export const LEASE_MS = 3000;
/** The heap that an entry takes beside its key and value. */
const ENTRY_BYTES = 256;
/** Removed keys share this many versions. A collision costs a `set` one more round trip. */
const BUCKETS = 4096;

export interface Entry {
  readonly key: string;
  /** A lease, or a value. */
  readonly content: number | string;
  readonly version: number;
  expiresAt: number;
  usedAt: number;
}

/** A substring would keep its whole source alive. */
const copyOf = (text: string, encoding: BufferEncoding) => Buffer.from(text, encoding).toString(encoding);

export const sizeOf = ({ key, content }: Pick<Entry, "key" | "content">): number =>
  ENTRY_BYTES + 2 * key.length + (typeof content === "string" ? content.length : 0);

const bucketOf = (key: string) => (fnvText(key) >>> 0) % BUCKETS;

export class Table {
  evictions = 0;
  readonly #entries: LRUCache<string, Entry>;
  /** The latest version of the removed keys of each bucket. */
  readonly #removed = new Float64Array(BUCKETS);
  #version: number;
  /** Any key may have changed at this version. */
  #floor: number;

  /** @param firstVersion random, so that versions and leases of other processes match none of this table */
  constructor(maxBytes: number, firstVersion: number) {
    this.#version = this.#floor = firstVersion;
    this.#entries = new LRUCache<string, Entry>({
      maxSize: maxBytes,
      sizeCalculation: sizeOf,
      dispose: ({ version }, key, reason) => {
        if (reason === "evict") this.evictions++;
        if (reason !== "set" && version > this.#floor) this.#noteRemoval(key, version);
      },
    });
  }

  get version(): number {
    return this.#version;
  }

  get bytes(): number {
    return this.#entries.calculatedSize;
  }

  run([verb, key, token = 0, ttl = 0, value]: Operation, now: number): Result {
    const entry = this.#use(key, now);
    const content = entry?.content;
    if (verb === "get" || verb === "claim") {
      if (typeof content === "string") return ["hit", 0, content];
      if (verb === "get") return ["miss"];
      if (content !== undefined) return ["loading", content];
      const lease = ++this.#version;
      this.#store(key, lease, now + LEASE_MS, now);
      return ["granted", lease];
    }
    if (verb === "set") {
      const changed = Math.max(this.#floor, entry?.version ?? this.#removed[bucketOf(key)]!);
      if (token < changed || token > this.#version) return ["conflict", this.#version];
    } else if (verb !== "delete" && content !== token) return ["miss"];
    if (verb === "renew") entry!.expiresAt = now + LEASE_MS;
    else if (value !== undefined) this.#store(key, copyOf(value, "latin1"), now + ttl, now);
    else this.delete(key);
    return [typeof content === "string" ? "hit" : "miss"];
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

  /** The most recently used first. Adopted entries are out of order in the LRU list, until all entries were touched in reverse. */
  list(): Entry[] {
    return [...this.#entries.values()].sort((a, b) => b.usedAt - a.usedAt);
  }

  has(key: string): boolean {
    return this.#entries.has(key);
  }

  touch(key: string): void {
    this.#entries.get(key);
  }

  /** Returns the removed entry. */
  delete(key: string): Entry | undefined {
    const entry = this.#entries.peek(key);
    this.#entries.delete(key);
    this.#noteRemoval(key, ++this.#version);
    return entry;
  }

  clear(): void {
    this.fence();
    this.#entries.clear();
  }

  /** Refuses each `set` that is under way. */
  fence(): void {
    this.#floor = ++this.#version;
  }

  #use(key: string, now: number): Entry | undefined {
    const entry = this.#entries.get(key);
    if (!entry) return undefined;
    entry.usedAt = now;
    if (now < entry.expiresAt) return entry;
    this.#entries.delete(key);
    return undefined;
  }

  #store(name: string, content: Entry["content"], expiresAt: number, usedAt: number): void {
    const key = this.#entries.peek(name)?.key ?? copyOf(name, "utf8");
    const entry = { key, content, version: ++this.#version, expiresAt, usedAt };
    if (sizeOf(entry) <= this.#entries.maxSize) return void this.#entries.set(key, entry);
    this.evictions++;
    this.delete(key);
  }

  #noteRemoval(key: string, version: number): void {
    const bucket = bucketOf(key);
    this.#removed[bucket] = Math.max(this.#removed[bucket]!, version);
  }
}
