/** The public calls of a cache: checks their arguments, encodes values, and orders the writes of each key. */

import { abortable, NodeError, optionError } from "@hearsay/node/api/errors";
import { checkOwnedKey } from "@hearsay/node/options/call-checks";
import { callOptions } from "@hearsay/node/options/call-options";
import type { RingHost } from "../../ring/node/node-ring.ts";
import type { Cache, CacheFetchOptions, CacheLoad, CacheSetOptions } from "./cache-api.ts";
import { READ_MS } from "./lane.ts";
import { Loads } from "./loads.ts";
import { FOREVER, MAX_KEY_LENGTH, MAX_VALUE_BYTES, type Operation } from "./messages.ts";
import { Router, WRITE_MS } from "./router.ts";
import { Shard } from "./shard.ts";
import { textOf, valueIn } from "./values.ts";

interface Write {
  /** Set while the write waits for the previous one. A later write of the key replaces the operation, and shares the result. */
  waiting: Operation | undefined;
  readonly result: Promise<boolean>;
}

function checkKey(key: string): string {
  if (checkOwnedKey(key).length <= MAX_KEY_LENGTH) return key;
  throw optionError("key", key, `is too long; want at most ${MAX_KEY_LENGTH} characters`);
}

function checkTtl(ttl: unknown = FOREVER): number {
  if (typeof ttl === "number" && ttl >= 1) return Math.min(ttl, FOREVER);
  throw optionError("ttl", ttl, "is no time to live; want at least 1 ms, or undefined for no expiry");
}

export class NodeCache implements Cache {
  readonly maxBytes: number;
  readonly #host: RingHost;
  readonly #shard: Shard;
  readonly #router: Router;
  readonly #loads: Loads;
  readonly #counts = { hits: 0, misses: 0 };
  /** The latest unfinished write of each key. */
  readonly #writes = new Map<string, Write>();

  constructor(host: RingHost, name: string, maxBytes: number) {
    this.maxBytes = maxBytes;
    this.#host = host;
    this.#shard = new Shard(host, name, maxBytes);
    this.#router = new Router(host, this.#shard);
    this.#loads = new Loads(host, this.#router);
  }

  numbers() {
    const { evictions, bytes } = this.#shard.table;
    return { ...this.#counts, evictions, bytes };
  }

  async get(key: string): Promise<unknown> {
    const [, , value] = await this.#router.read(["get", checkKey(key)], READ_MS);
    this.#count(value !== undefined);
    return valueIn(value);
  }

  async set(key: string, value: unknown, options?: CacheSetOptions): Promise<void> {
    const { ttl } = callOptions("cache.set", options, ["ttl"]);
    const text = textOf(value);
    if (text && text.length > MAX_VALUE_BYTES)
      throw new NodeError("VALUE_TOO_LARGE", `the value has ${text.length} bytes; want at most 2 MiB`);
    await this.#write(["set", checkKey(key), 0, checkTtl(ttl), text]);
  }

  async delete(key: string): Promise<boolean> {
    return this.#write(["delete", checkKey(key)]);
  }

  clear(): Promise<void> {
    return this.clearPrefix("");
  }

  /** For the namespaces of Keyv. */
  clearPrefix(prefix: string): Promise<void> {
    return this.#router.clear(prefix);
  }

  async fetch<T>(key: string, load: CacheLoad<T>, options?: CacheFetchOptions): Promise<T> {
    const { ttl, signal } = callOptions("cache.fetch", options, ["ttl", "signal"]);
    if (typeof load !== "function") throw optionError("load", load, "is no function");
    const call = { key: checkKey(key), load, ttl: checkTtl(ttl), signal, count: this.#count };
    return valueIn(await abortable(this.#loads.fetch(call), signal, "fetch")) as T;
  }

  readonly #count = (isHit: boolean): void => void this.#counts[isHit ? "hits" : "misses"]++;

  /** One write of a key is under way at a time, because retries would reorder several. */
  #write(operation: Operation): Promise<boolean> {
    const key = operation[1];
    const previous = this.#writes.get(key);
    if (previous?.waiting) {
      previous.waiting = operation;
      return previous.result;
    }
    const deadline = this.#host.node.scheduler.time.now() + WRITE_MS;
    const follow = () => {
      const latest = write.waiting!;
      write.waiting = undefined;
      return this.#router.write(latest, deadline);
    };
    const write: Write = previous
      ? { waiting: operation, result: previous.result.then(follow, follow) }
      : { waiting: undefined, result: this.#router.write(operation, deadline) };
    const forget = () => this.#writes.get(key) === write && this.#writes.delete(key);
    this.#writes.set(key, write);
    write.result.then(forget, forget);
    return write.result;
  }
}
