/** The loads of `fetch` in one process: takes and renews their leases, and shares their results among callers. All times are ms. */

import { abortable, throwIfAborted } from "@hearsay/node/api/errors";
import { onAbort } from "@hearsay/node/api/on-abort";
import { pause, within } from "@hearsay/node/time/pause";
import type { RingHost } from "../../ring/node/node-ring.ts";
import type { CacheLoad } from "./cache-api.ts";
import { READ_MS } from "./lane.ts";
import { MAX_VALUE_BYTES, type Operation, valueOfItem, WRITE_MS } from "./messages.ts";
import type { Router } from "./router.ts";
import { LEASE_MS } from "./table.ts";
import { textOf } from "./values.ts";

/** Longest wait for a hand-over. It exceeds the wait of `get`, because a load without a lease is not stored. */
const CLAIM_MS = 2000;
/** Time between two renewals of a lease. */
const RENEW_MS = 400;
/** Time after which other callers no longer wait for a load. */
const MAX_LOAD_MS = 60_000;
/** Most loads of other callers that a call waits for in vain. */
const MAX_WAITS = 2;
/** Largest result of a load. A result that is too large to be stored is still copied for its callers, which blocks the event loop. */
const MAX_LOADED_BYTES = 64 * 1024 * 1024;

export interface Fetch {
  readonly key: string;
  readonly load: CacheLoad<unknown>;
  readonly ttl: number;
  readonly signal: AbortSignal | undefined;
  /** Called once, with the outcome of the first lookup. */
  count(isHit: boolean): void;
}

interface Running {
  /** Its place among the loads of this process. */
  readonly number: number;
  readonly lease: number | undefined;
  /** Undefined: the load was aborted or takes too long, and another caller takes over. */
  readonly shared: Promise<{ value: string | undefined } | undefined>;
  /** The wait of the calls that may not share the result. It has a limit, because the load may hang. */
  ended?: Promise<unknown>;
}

export class Loads {
  readonly #host: RingHost;
  readonly #router: Router;
  /** The latest load of each key. */
  readonly #running = new Map<string, Running>();
  #begun = 0;

  constructor(host: RingHost, router: Router) {
    this.#host = host;
    this.#router = router;
  }

  /** Resolves to the encoded value. */
  async fetch(call: Fetch): Promise<string | undefined> {
    const begunBefore = this.#begun;
    /** The loads that this call has waited for, by their leases if they have one. */
    const awaited = new Set<number | Running | undefined>();
    const { time } = this.#host.node.scheduler;
    // An overdue lease keeps its number when it passes on, so `awaited` does not count each of its loads.
    const waitsUntil = time.now() + MAX_WAITS * MAX_LOAD_MS;
    let outwaited: Running | undefined;
    for (let attempt = 0; ; attempt++) {
      throwIfAborted(call.signal, "fetch");
      const result = await this.#router.read({ verb: "claim", key: call.key }, CLAIM_MS);
      const { outcome } = result;
      const cached = valueOfItem(result);
      const lease = "lease" in result ? result.lease : undefined;
      if (attempt === 0) call.count(cached !== undefined);
      if (cached !== undefined) return cached;
      if (outcome === "granted") return this.#begin(call, lease);
      const running = this.#running.get(call.key);
      const mayWait = awaited.has(lease) ? time.now() < waitsUntil : awaited.size < MAX_WAITS;
      const isLeased = outcome === "loading" && mayWait;
      // A load that began before this call may precede a write, unless the owner still has its lease.
      const isFresh = running && (isLeased ? running.lease === lease : running.number > begunBefore);
      if (isFresh) {
        awaited.add(running.lease ?? running);
        const loaded = await running.shared;
        if (loaded) return loaded.value;
      } else if (isLeased) awaited.add(lease);
      else if (running && awaited.size < MAX_WAITS && running !== outwaited) {
        // The calls that arrive during this load share the next one.
        awaited.add(running.lease ?? running);
        running.ended ??= within(time, LEASE_MS, running.shared, () => undefined).catch(() => {});
        await running.ended;
        outwaited = running;
        continue;
      } else return this.#begin(call, undefined);
      await this.#router.backOff(attempt);
    }
  }

  async #begin(call: Fetch, lease: number | undefined): Promise<string | undefined> {
    const { key, signal } = call;
    const [stop, done] = [new AbortController(), new AbortController()];
    const listening = [signal, this.#host.ended].map((one) => onAbort(one, () => stop.abort(one!.reason)));
    if (signal?.aborted || this.#host.ended.aborted) stop.abort();
    const number = ++this.#begun;
    const result = this.#load(call, lease, stop.signal);
    const unlessAborted = result.then(
      (value) => ({ value }),
      (error) => (stop.signal.aborted ? undefined : Promise.reject(error)),
    );
    const shared = Promise.race([unlessAborted, this.#renew(key, lease, done.signal)]);
    const forget = () => this.#running.get(key)?.number === number && this.#running.delete(key);
    this.#running.set(key, { number, lease, shared });
    shared.then(forget, forget).then(() => done.abort());
    try {
      return await result;
    } finally {
      for (const stopListening of listening) stopListening();
    }
  }

  async #load({ key, load, ttl }: Fetch, lease: number | undefined, signal: AbortSignal): Promise<string | undefined> {
    let kept: string | undefined;
    try {
      throwIfAborted(signal, "fetch");
      const loaded = await abortable(Promise.resolve(load(key, { signal })), signal, "fetch");
      const value = textOf(loaded, MAX_LOADED_BYTES);
      if (value !== undefined && value.length <= MAX_VALUE_BYTES) kept = value;
      return value;
    } catch (error) {
      this.#host.requests.requireOpen();
      throw error;
    } finally {
      if (lease !== undefined) await this.#tell({ verb: "fill", key, lease, ttl, value: kept });
    }
  }

  async #renew(key: string, lease: number | undefined, done: AbortSignal): Promise<undefined> {
    for (let ms = 0; ms < MAX_LOAD_MS && !done.aborted; ms += RENEW_MS) {
      await pause(this.#host.node.scheduler.time, RENEW_MS, done);
      if (lease !== undefined && !done.aborted) void this.#tell({ verb: "renew", key, lease });
    }
  }

  /** Waits only briefly for the owner, and ignores a failure: the lease then expires. */
  #tell(operation: Operation): Promise<unknown> {
    const { time } = this.#host.node.scheduler;
    const write = this.#router.begin(operation);
    const written = this.#router.write(write, write.beganAt + WRITE_MS).catch(() => false);
    return within(time, READ_MS, written, () => false);
  }
}
