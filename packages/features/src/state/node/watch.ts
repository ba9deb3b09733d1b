/** Streams of changed keys for `watch`, each with its own prefix and buffer. */

import { onAbort } from "@hearsay/node/api/on-abort";
import { EVENT_BUFFER, EventStream } from "@hearsay/node/events/event-stream";
import type { TurnBudget } from "@hearsay/node/time/turn-budget";

/** Largest size of the values that wait for one reader: bytes as stored. A single change may exceed it. */
export const WATCH_BUFFER_BYTES = 4 * 1024 * 1024;

/** The fields of a stored change that a watch reads. */
interface Stored {
  readonly member?: string;
  readonly key: string;
  readonly isLocal?: boolean;
  readonly before?: Uint8Array | undefined;
  readonly after?: Uint8Array | undefined;
}

/** The old value is counted only for deletions: otherwise it is nearly always the new value of an earlier change. */
export const weights = { limit: WATCH_BUFFER_BYTES, of: ({ before, after }: Stored) => (after ?? before)?.length ?? 0 };

/** The changes of one reader: first the existing keys if requested, then new changes. */
class Watch<Raw extends Stored, Change extends object>
  implements AsyncIterableIterator<Change & { readonly dropped: number }>
{
  readonly prefix: string;
  /** The changes that precede all others, in reverse order. */
  #first: Raw[];
  /** Whether `#first` holds the initial keys, which precede all skipped changes. */
  #isInitial = true;
  /** The changes that have overflowed `#rest`: one for each key that exists now, or existed for the reader. */
  readonly #merged = new Map<string, Raw>();
  readonly #rest: EventStream<Raw>;
  readonly #make: (raw: Raw) => Change;
  readonly #budget: TurnBudget;
  /** The calls of `next` that have their result, and wait for the time budget. */
  readonly #deferred: (() => void)[] = [];

  /** @param first the existing keys as changes, in reverse order */
  constructor(prefix: string, first: Raw[], make: (raw: Raw) => Change, budget: TurnBudget, onEnd: () => void) {
    this.#budget = budget;
    this.prefix = prefix;
    this.#first = first;
    this.#rest = new EventStream<Raw>(onEnd, EVENT_BUFFER, weights);
    this.#rest.onOverflow = (raw) => this.#merge(raw);
    this.#make = make;
  }

  get isDeferred(): boolean {
    return this.#deferred.length > 0;
  }

  push(raw: Raw): void {
    this.#rest.push(raw, this.isDeferred);
    if (this.#rest.isNearLimit) this.#deferred.shift()?.();
  }

  #merge(raw: Raw): void {
    const id = JSON.stringify([raw.member, raw.key]);
    const { before } = this.#merged.get(id) ?? raw;
    if (this.#merged.delete(id)) this.#rest.skip(1);
    if (before || raw.after) this.#merged.set(id, { ...raw, before });
    else this.#rest.skip(1);
  }

  end(): void {
    this.#rest.end();
  }

  async next(): Promise<IteratorResult<Change & { readonly dropped: number }>> {
    if (this.#first.length === 0 && this.#merged.size > 0) {
      this.#first = [...this.#merged.values()].reverse();
      this.#merged.clear();
      this.#isInitial = false;
    }
    const first = this.#first.pop();
    const counted = first && (this.#isInitial ? { ...first, dropped: 0 } : this.#rest.withDropped(first));
    const { done, value } = counted ? { done: false, value: counted } : await this.#rest.next();
    // A loop of local writes may never end its turn.
    const isExempt = done || (value.isLocal && !first) || this.#rest.isNearLimit;
    if (this.isDeferred || (!isExempt && !this.#budget.admitsReader(this.#resume)))
      await new Promise<void>((resolve) => this.#deferred.push(resolve));
    return done ? { done, value: undefined } : { done: false, value: { ...this.#make(value), dropped: value.dropped } };
  }

  readonly #resume = (): void => {
    while (this.isDeferred && this.#budget.admitsReader(this.#resume)) this.#deferred.shift()!();
  };

  /** Called when the reader leaves its loop (`break`). */
  async return(): Promise<IteratorResult<Change & { readonly dropped: number }>> {
    this.#first.length = 0;
    this.#merged.clear();
    await this.#rest.return();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

/**
 * All watches of one kind of changes. Changes are kept in their stored form until they are read, so that changes that no reader
 * takes are never decoded.
 * @typeParam Raw a change as stored
 * @typeParam Change its public form
 */
export class Watches<Raw extends Stored, Change extends object> {
  readonly #all = new Set<Watch<Raw, Change>>();
  readonly #make: (raw: Raw) => Change;
  readonly #budget: TurnBudget;
  #closed = false;

  constructor(make: (raw: Raw) => Change, budget: TurnBudget) {
    this.#budget = budget;
    this.#make = make;
  }

  /** Whether a reader waits for the time budget. */
  get isDeferred(): boolean {
    return [...this.#all].some((watch) => watch.isDeferred);
  }

  get size(): number {
    return this.#all.size;
  }

  /** @param first the existing keys as changes, in order. Reversed and emptied by the watch. */
  open(
    prefix: string,
    first: Raw[],
    signal: AbortSignal | undefined,
  ): AsyncIterable<Change & { readonly dropped: number }> {
    const stopListening = onAbort(signal, () => watch.end());
    const watch = new Watch<Raw, Change>(prefix, first.reverse(), this.#make, this.#budget, () => {
      this.#all.delete(watch);
      stopListening();
    });
    if (signal?.aborted) first.length = 0;
    if (this.#closed || signal?.aborted) {
      watch.end();
      return watch;
    }
    this.#all.add(watch);
    return watch;
  }

  push(raw: Raw): void {
    for (const watch of this.#all) if (raw.key.startsWith(watch.prefix)) watch.push(raw);
  }

  /** Ends all watches. Buffered changes can still be read. */
  end(): void {
    this.#closed = true;
    for (const watch of this.#all) watch.end();
  }
}
