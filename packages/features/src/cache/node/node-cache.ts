/** The public calls of a cache: checks their arguments, and encodes values. */

import type { HealthReason } from "@hearsay/node/api/api";
import { abortable, badOption, optionError } from "@hearsay/node/api/errors";
import type { Received } from "@hearsay/node/api/json-types";
import { checkOwnedKey } from "@hearsay/node/options/call-checks";
import { callOptions, refuseFilter } from "@hearsay/node/options/call-options";
import { LRUCache } from "lru-cache";
import type { RingHost } from "../../ring/node/node-ring.ts";
import type { Cache, CacheFetchOptions, CacheLoad, CacheOptions, CacheSetOptions } from "./cache-api.ts";
import { FailedOwners } from "./failed-owners.ts";
import { READ_MS } from "./lane.ts";
import { LateDeletes } from "./late-deletes.ts";
import { Loads } from "./loads.ts";
import { FOREVER, MAX_KEY_LENGTH, MAX_VALUE_BYTES, type Operation, valueOfItem } from "./messages.ts";
import { Owners } from "./owners.ts";
import { Quorum } from "./quorum.ts";
import { RecentReads } from "./recent-reads.ts";
import { Router } from "./router.ts";
import { Shard } from "./shard.ts";
import { sizeOf } from "./table.ts";
import { textOf, valueIn } from "./values.ts";
import { Writes } from "./writes.ts";

/** Longest wait of `setAfterRead` for an owner that has not answered the read: ms. With `READ_MS`, the caller waits less than a second. */
const BRIEF_MS = 400;
/** For how long, and for how many bytes of keys, unanswered reads are remembered. After a slower load, the write waits its full time. */
const UNANSWERED_MS = 60_000;
const UNANSWERED_BYTES = 4 * 1024 * 1024;

const SET_USAGE = "use cache.set(key, value, { ttl }), with ttl in milliseconds";

function checkKey(key: string): string {
  if (checkOwnedKey(key).length <= MAX_KEY_LENGTH) return key;
  throw badOption("key", `must be at most ${MAX_KEY_LENGTH} characters long, received ${key.length} characters`);
}

function checkTtl(ttl: unknown = FOREVER, option = "ttl"): number {
  if (typeof ttl === "number" && ttl >= 1) return Math.min(ttl, FOREVER);
  throw optionError(option, ttl, "must be at least 1 ms, or undefined for no expiry");
}

function ttlOf({ ttl, ttlMs }: CacheSetOptions): number {
  return ttl === undefined ? checkTtl(ttlMs, "ttlMs") : checkTtl(ttl);
}

export class NodeCache implements Cache {
  readonly name: string;
  readonly maxBytes: number;
  readonly majority: boolean;
  readonly #host: RingHost;
  readonly #shard: Shard | undefined;
  readonly #quorum: Quorum | undefined;
  readonly #router: Router;
  readonly #loads: Loads;
  readonly #counts = { hits: 0, misses: 0 };
  readonly #recent = new RecentReads();
  readonly #writes: Writes;
  /** The keys whose latest read got no answer, with its monotonic time. */
  readonly #unanswered = new LRUCache<string, number>({
    maxSize: UNANSWERED_BYTES,
    sizeCalculation: (content, key) => sizeOf({ key, content }),
  });

  constructor(host: RingHost, options: Required<CacheOptions>) {
    const { name, maxBytes, majority } = options;
    const owners = new Owners(host, name);
    this.name = name;
    this.maxBytes = maxBytes;
    this.majority = majority;
    this.#host = host;
    const late = new LateDeletes(host.node.scheduler.time, owners);
    // An owner with `majority` has a stricter rule.
    const failed = majority && maxBytes > 0 ? undefined : new FailedOwners(host, owners);
    this.#shard = maxBytes > 0 ? new Shard(host, owners, late, failed, options) : undefined;
    this.#quorum = failed && new Quorum(host, owners, failed);
    this.#router = new Router(host, owners, this.#shard, late, this.#quorum);
    this.#writes = new Writes(host, owners, this.#router, late);
    this.#loads = new Loads(host, this.#router);
  }

  numbers() {
    const { evictions = 0, bytes = 0 } = this.#shard?.table ?? {};
    return { ...this.#counts, evictions, bytes };
  }

  reasons(): HealthReason[] {
    if (this.#quorum) return this.#quorum.reasons();
    return this.#shard?.handOver.machine.isOwning ? (this.#shard.majority?.reasons() ?? []) : [];
  }

  /** The cache's row in the dashboard. */
  activity() {
    const lastMinute = this.#recent.counts(this.#host.node.scheduler.time.now());
    return { kind: "cache", name: this.name, maxBytes: this.maxBytes, ...this.numbers(), lastMinute };
  }

  async get(key: string): Promise<unknown> {
    const result = await this.#router.read({ verb: "get", key: checkKey(key) }, READ_MS);
    const value = valueOfItem(result);
    if (result.outcome === "silent") this.#unanswered.set(key, this.#host.node.scheduler.time.now());
    else this.#unanswered.delete(key);
    this.#count(value !== undefined);
    return valueIn(value);
  }

  async set(key: string, value: unknown, options?: CacheSetOptions): Promise<void> {
    const ttl = ttlOf(callOptions("cache.set", options, ["ttl", "ttlMs"], SET_USAGE));
    await this.#writes.add(this.#setOf(key, value, ttl));
  }

  /** The `set` of Keyv, whose callers await it after each miss. It waits only briefly if the miss came from a silent owner. */
  async setAfterRead(key: string, value: unknown, ttl: unknown): Promise<void> {
    const set = this.#setOf(key, value, checkTtl(ttl));
    const readAt = this.#unanswered.peek(key);
    const isBrief = readAt !== undefined && this.#host.node.scheduler.time.now() < readAt + UNANSWERED_MS;
    await (isBrief ? this.#writes.addBriefly(set, BRIEF_MS) : this.#writes.add(set));
    this.#unanswered.delete(key);
  }

  async delete(key: string): Promise<boolean> {
    return (await this.#writes.add({ verb: "delete", key: checkKey(key) })).hadValue;
  }

  async clear(prefix?: unknown): Promise<void> {
    refuseFilter("cache.clear", prefix, "it drops all entries; for one key, use cache.delete(key)");
    return this.clearPrefix("");
  }

  /** For the namespaces of Keyv. */
  clearPrefix(prefix: string): Promise<void> {
    return this.#writes.clear(prefix);
  }

  async fetch<T>(key: string, load: CacheLoad<T>, options?: CacheFetchOptions): Promise<Received<T>> {
    const usage = "use cache.fetch(key, () => value, { ttl })";
    const given = callOptions("cache.fetch", options, ["ttl", "ttlMs", "signal"], usage);
    const { signal } = given;
    if (typeof load !== "function")
      throw badOption("load", `must be a function, received type ${typeof load}; ${usage}`);
    const call = { key: checkKey(key), load, ttl: ttlOf(given), signal, count: this.#count };
    return valueIn(await abortable(this.#loads.fetch(call), signal, "fetch")) as Received<T>;
  }

  readonly #count = (isHit: boolean): void => {
    const outcome = isHit ? "hits" : "misses";
    this.#counts[outcome]++;
    this.#recent.add(outcome, this.#host.node.scheduler.time.now());
  };

  #setOf(key: string, value: unknown, ttl: number): Operation {
    const text = textOf(value, MAX_VALUE_BYTES);
    return { verb: "set", key: checkKey(key), version: 0, ttl, value: text };
  }
}
