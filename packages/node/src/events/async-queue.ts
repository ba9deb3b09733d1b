/** A queue between a producer that pushes items and a reader that awaits them. It is the buffer of the asynchronous iterators. */

import { Fifo } from "@hearsay/core";

interface Reader<Value> {
  resolve(result: IteratorResult<Value>): void;
  reject(error: Error): void;
}

/**
 * The queue has no limit. Its owner reads `length` and `bytes`, and drops items or pauses the producer.
 * @typeParam Item an item as it is buffered
 * @typeParam Value an item as the reader gets it
 */
export class AsyncQueue<Item, Value = Item> {
  readonly #toValue: (item: Item) => Value;
  #buffer = new Fifo<{ readonly item: Item; readonly bytes: number }>();
  #bytes = 0;
  /** Pending calls of `next`; nearly always none or one. Calls are pending only while the buffer is empty. */
  readonly #readers: Reader<Value>[] = [];
  #ended = false;
  #failure: Error | undefined;

  /** @param toValue Called at the moment at which a reader gets the item. */
  constructor(toValue: (item: Item) => Value) {
    this.#toValue = toValue;
  }

  /** The number of buffered items. */
  get length(): number {
    return this.#buffer.length;
  }

  /** The sum of the sizes of the buffered items. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the queue refuses further items. */
  get ended(): boolean {
    return this.#ended;
  }

  /** Passes the item to a waiting reader, or buffers it. Has no effect after `end`. */
  push(item: Item, bytes = 0): void {
    if (this.#ended) return;
    const reader = this.#readers.shift();
    if (reader) {
      reader.resolve({ done: false, value: this.#toValue(item) });
      return;
    }
    this.#buffer.push({ item, bytes });
    this.#bytes += bytes;
  }

  next(): Promise<IteratorResult<Value>> {
    if (this.length > 0) return Promise.resolve({ done: false, value: this.#toValue(this.takeOldest()) });
    return new Promise((resolve, reject) => {
      if (this.#ended) this.#reportEnd({ resolve, reject });
      else this.#readers.push({ resolve, reject });
    });
  }

  /** Removes the oldest item without passing it to a reader. The buffer must not be empty. */
  takeOldest(): Item {
    const { item, bytes } = this.#buffer.shift()!;
    this.#bytes -= bytes;
    return item;
  }

  /** Ends the queue. Buffered items can still be read. After them, one call of `next` rejects with `failure`, if there is one. */
  end(failure?: Error): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#failure = failure;
    for (const reader of this.#readers.splice(0)) this.#reportEnd(reader);
  }

  /** Drops the buffered items, and a failure that no reader has got yet. */
  clear(): void {
    this.#buffer = new Fifo();
    this.#bytes = 0;
    this.#failure = undefined;
  }

  #reportEnd(reader: Reader<Value>): void {
    const failure = this.#failure;
    this.#failure = undefined;
    if (failure) reader.reject(failure);
    else reader.resolve({ done: true, value: undefined });
  }
}
