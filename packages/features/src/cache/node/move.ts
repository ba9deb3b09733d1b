/** The transfer of released entries to their new owners. An entry that does not arrive in time is dropped. All times are ms. */

import { pause } from "@hearsay/node/time/pause";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import type { HandOver } from "../../ring/node/hand-over.ts";
import type { RingHost } from "../../ring/node/node-ring.ts";
import { BATCH_BYTES, BATCH_ITEMS, isDeparture, type MovedEntry, type Send } from "./messages.ts";
import { inSlices } from "./slices.ts";
import { type Entry, sizeOf } from "./table.ts";

/** Longest transfer. Writes wait for it, so it is well below their time limit. */
const MOVE_MS = 5000;
/** Time limit of one batch. Batches double in size while they take less than a quarter of it. */
const BATCH_MS = 1500;
const FIRST_BATCH_BYTES = 4096;
/** Wait for a member that has not learned of the change yet. */
const RETRY_MS = 20;

function movedOf({ key, content, expiresAt, usedAt }: Entry, now: number): MovedEntry {
  const head = [key, Math.floor(expiresAt - now), Math.floor(now - usedAt)] as const;
  return typeof content === "string" ? [...head, 0, content] : [...head, content];
}

export class Move {
  readonly #host: RingHost;
  readonly #time: TimeSource;
  readonly #handOver: HandOver;
  readonly #send: Send;
  readonly #signal: AbortSignal;
  readonly #term: string;
  readonly #beganAt: number;

  constructor(host: RingHost, handOver: HandOver, send: Send, signal: AbortSignal) {
    this.#host = host;
    this.#time = host.node.scheduler.time;
    this.#handOver = handOver;
    this.#send = send;
    this.#signal = signal;
    this.#term = handOver.term;
    this.#beganAt = this.#time.now();
  }

  /** @param entries the most recently used first */
  async deliver(entries: readonly Entry[]): Promise<void> {
    while (entries.length > 0 && this.#isTooEarly && this.#isWithin(BATCH_MS))
      await pause(this.#time, RETRY_MS, this.#signal);
    const shares = new Map<string, Entry[]>();
    const now = this.#time.now();
    await inSlices(this.#host, entries, (entry) => {
      const owner = this.#handOver.ring.ownerOf(entry.key);
      if (owner === undefined || owner === this.#host.name || entry.expiresAt <= now) return;
      if (!shares.has(owner)) shares.set(owner, []);
      shares.get(owner)!.push(entry);
    });
    await Promise.all(Array.from(shares, ([owner, share]) => this.#deliverTo(owner, share.reverse())));
  }

  /** @param stack the most recently used last */
  async #deliverTo(owner: string, stack: Entry[]): Promise<void> {
    const { stop } = this.#host;
    /** A lower bound of the owner's clock minus this node's, so that the time in transit extends no `ttl`. */
    let offset: number | undefined;
    let maxBytes = FIRST_BATCH_BYTES;
    while (stack.length > 0 && this.#areCurrent && this.#isWithin(MOVE_MS)) {
      if (this.#handOver.ring.ownerOf(stack.at(-1)!.key) !== owner) return this.deliver(stack.reverse());
      const batch = offset === undefined ? [] : takeBatch(stack, maxBytes);
      const now = this.#time.now();
      try {
        const entries = batch.map((entry) => movedOf(entry, now));
        const sent = this.#send(owner, ["move", entries, now + (offset ?? 0)], BATCH_MS);
        const reply = await stop.unless(() => this.#isLeaving && stop.isSilent(owner), sent);
        if (!reply) return;
        const [clock, results] = reply;
        const early = batch.filter((_, i) => results[i]?.[0] === "again");
        offset = Math.max(offset ?? Number.NEGATIVE_INFINITY, clock - this.#time.now());
        if (early.length === 0) {
          if (this.#time.now() - now < BATCH_MS / 4) maxBytes = Math.min(2 * maxBytes, BATCH_BYTES);
          continue;
        }
        stack.push(...early.reverse());
      } catch (error) {
        if (!isDeparture(error)) return;
        stack.push(...batch.reverse());
        offset = undefined;
      }
      await pause(this.#time, RETRY_MS, this.#signal);
    }
  }

  get #isLeaving(): boolean {
    return this.#host.stop.phases.finish.signal.aborted;
  }

  /** A failed member's return causes a release, and a doubt until its answer. With `isolate`, the ring shows this node's exit late. */
  get #isTooEarly(): boolean {
    return this.#handOver.isInDoubt || (this.#isLeaving && this.#handOver.ring.has(this.#host.name));
  }

  get #areCurrent(): boolean {
    return !this.#handOver.isInDoubt && this.#handOver.term === this.#term;
  }

  #isWithin(ms: number): boolean {
    return !this.#signal.aborted && this.#time.now() < this.#beganAt + ms;
  }
}

function takeBatch(stack: Entry[], maxBytes: number): Entry[] {
  const batch: Entry[] = [];
  for (let bytes = 0; stack.length > 0 && bytes < maxBytes && batch.length < BATCH_ITEMS; ) {
    const entry = stack.pop()!;
    batch.push(entry);
    bytes += sizeOf(entry);
  }
  return batch;
}
