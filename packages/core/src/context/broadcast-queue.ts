/**
 * Queue of broadcasts, which are piggybacked on packets. Each broadcast is sent a limited number of times and then removed
 * (memberlist queue.go TransmitLimitedQueue). Delivery is not guaranteed: push/pull repairs losses.
 *
 * Send order: by urgency (failures, then leaves, then joins), then fewest transmissions, then longest message, then newest.
 * With a single urgency this is memberlist's order (queue.go limitedBroadcast.Less).
 */

export interface Broadcast {
  /** The whole message, type byte first. The queue owns it. */
  readonly bytes: Uint8Array;
  /** The subject of the message, such as a member. A new broadcast replaces a waiting one of the same name. */
  readonly name: string | undefined;
  /** The caller's number, for `onFinished`; 0 if the caller needs no notice. */
  readonly id: number;
}

interface Waiting extends Broadcast {
  readonly urgency: number;
  /** Increases with each broadcast. */
  readonly serial: number;
  /** When the broadcast was queued: whole ms. */
  readonly queuedAt: number;
  transmits: number;
}

export class BroadcastQueue {
  /** In send order. */
  readonly #waiting: Waiting[] = [];
  readonly #byName = new Map<string, Waiting>();
  readonly #onFinished: (broadcast: Broadcast) => void;
  #serial = 0;
  #bytes = 0;

  /** @param onFinished called when a broadcast has reached its number of transmissions, was replaced or was dropped */
  constructor(onFinished: (broadcast: Broadcast) => void) {
    this.#onFinished = onFinished;
  }

  get length(): number {
    return this.#waiting.length;
  }

  /** Bytes of all waiting messages, without framing. */
  get bytes(): number {
    return this.#bytes;
  }

  /** When the oldest waiting broadcast was queued: ms; Infinity if none waits. Looks at all of them. */
  get oldestAt(): number {
    let oldest = Number.POSITIVE_INFINITY;
    for (const { queuedAt } of this.#waiting) if (queuedAt < oldest) oldest = queuedAt;
    return oldest;
  }

  /**
   * Queues `bytes` without copying them.
   * @param urgency 0 is the most urgent
   * @param now for `oldestAt`: ms
   */
  queue(bytes: Uint8Array, name: string | undefined, urgency: number, id = 0, now = 0): void {
    const queuedAt = Math.floor(now);
    const broadcast = { urgency, transmits: 0, bytes, serial: ++this.#serial, queuedAt, name, id };
    if (name !== undefined) {
      this.remove(name);
      this.#byName.set(name, broadcast);
    }
    this.#bytes += bytes.length;
    this.#insert(broadcast);
  }

  /**
   * Appends to `out` the broadcasts that fit into `limit` bytes, each with `overhead` bytes of framing, at most `maxParts`. No
   * broadcast is taken twice. Each one taken counts as transmitted, and is finished when it reaches `transmitLimit`.
   * @param reserved transmissions that this one leaves for others. It counts only if as many remain
   * @returns the bytes used, framing included
   */
  take(
    out: Uint8Array[],
    overhead: number,
    limit: number,
    maxParts: number,
    transmitLimit: number,
    reserved = 0,
  ): number {
    const waiting = this.#waiting;
    const taken: Waiting[] = [];
    let left = limit;
    let skipped = 0;
    for (let i = 0; i < waiting.length && left > overhead && taken.length < maxParts; i++) {
      const broadcast = waiting[i]!;
      const needed = broadcast.bytes.length + overhead;
      if (needed > left) {
        waiting[skipped++] = broadcast;
      } else {
        out.push(broadcast.bytes);
        left -= needed;
        taken.push(broadcast);
      }
    }
    waiting.splice(skipped, taken.length);
    for (const broadcast of taken) {
      if (broadcast.transmits + reserved < transmitLimit) broadcast.transmits++;
      if (broadcast.transmits < transmitLimit) this.#insert(broadcast);
      else this.#finish(broadcast);
    }
    return limit - left;
  }

  /** Whether a broadcast of this name waits. */
  has(name: string): boolean {
    return this.#byName.has(name);
  }

  /** Drops the waiting broadcast of this name, if there is one. */
  remove(name: string): void {
    const broadcast = this.#byName.get(name);
    if (broadcast === undefined) return;
    this.#waiting.splice(this.#indexOf(broadcast), 1);
    this.#finish(broadcast);
  }

  /** Drops the waiting broadcast with this number, if there is one. */
  cancel(id: number): void {
    const index = this.#waiting.findIndex((broadcast) => broadcast.id === id);
    if (index >= 0) this.#finish(this.#waiting.splice(index, 1)[0]!);
  }

  /** Drops broadcasts from the end of the send order until `retain` are left. */
  prune(retain: number): void {
    while (this.#waiting.length > retain) this.#finish(this.#waiting.pop()!);
  }

  /** All waiting broadcasts, in send order. For tests and `inspect`. */
  list(): readonly Broadcast[] {
    return this.#waiting.slice();
  }

  #insert(broadcast: Waiting): void {
    this.#waiting.splice(this.#indexOf(broadcast), 0, broadcast);
  }

  /** Index of a broadcast, or the index at which it belongs. */
  #indexOf(broadcast: Waiting): number {
    let low = 0;
    let high = this.#waiting.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBefore(this.#waiting[middle]!, broadcast)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The caller has removed the broadcast from `#waiting`. */
  #finish(broadcast: Waiting): void {
    this.#bytes -= broadcast.bytes.length;
    if (broadcast.name !== undefined) this.#byName.delete(broadcast.name);
    this.#onFinished(broadcast);
  }
}

function isBefore(a: Waiting, b: Waiting): boolean {
  if (a.urgency !== b.urgency) return a.urgency < b.urgency;
  if (a.transmits !== b.transmits) return a.transmits < b.transmits;
  if (a.bytes.length !== b.bytes.length) return a.bytes.length > b.bytes.length;
  return a.serial > b.serial;
}
