/**
 * First-in, first-out queue of user messages to be gossiped. Unlike `BroadcastQueue` it keeps the order in which messages
 * were queued, so that members receive a sender's messages in sending order unless packets are lost or overtake each other.
 */

/** A waiting message, with its number of transmissions so far. */
interface Waiting {
  bytes: Uint8Array;
  readonly id: number;
  /** When the message was queued: whole ms. */
  readonly queuedAt: number;
  transmits: number;
}

export class MessageQueue {
  #waiting: Waiting[] = [];
  /** Index of the oldest message in `#waiting`. */
  #head = 0;
  #bytes = 0;
  readonly #onFinished: (id: number) => void;

  /** @param onFinished called when a message has reached its number of transmissions or was dropped */
  constructor(onFinished: (id: number) => void) {
    this.#onFinished = onFinished;
  }

  get length(): number {
    return this.#waiting.length - this.#head;
  }

  /** Bytes of all waiting messages, without framing. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Transmissions of the oldest message so far; 0 if the queue is empty. */
  get oldestTransmits(): number {
    return this.#waiting[this.#head]?.transmits ?? 0;
  }

  /** When the oldest message was queued: ms; Infinity if the queue is empty. */
  get oldestAt(): number {
    return this.#waiting[this.#head]?.queuedAt ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Queues `bytes` without copying them.
   * @param now for `oldestAt`: ms
   */
  queue(bytes: Uint8Array, id: number, now = 0): void {
    this.#waiting.push({ bytes, id, queuedAt: Math.floor(now), transmits: 0 });
    this.#bytes += bytes.length;
  }

  /**
   * Appends to `out` the oldest messages that fit into `limit` bytes, each with `overhead` bytes of framing, at most
   * `maxParts`. Each one counts as transmitted, and is finished when it reaches `transmitLimit`. A message that does not fit is
   * skipped.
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
    const kept: Waiting[] = [];
    const finished: Waiting[] = [];
    let left = limit;
    let count = 0;
    let next = this.#head;
    for (; next < waiting.length && left > overhead && count < maxParts; next++) {
      const message = waiting[next]!;
      const needed = message.bytes.length + overhead;
      if (needed <= left) {
        out.push(message.bytes);
        left -= needed;
        count++;
        if (message.transmits + reserved < transmitLimit) message.transmits++;
        if (message.transmits >= transmitLimit) {
          finished.push(message);
          continue;
        }
      }
      kept.push(message);
    }
    if (finished.length > 0) {
      this.#head = next - kept.length;
      for (const [i, message] of kept.entries()) waiting[this.#head + i] = message;
      this.#finish(finished);
    }
    return limit - left;
  }

  /**
   * Moves the oldest messages to `out` and finishes them. Stops after `maxParts`, or at a message that does not fit into
   * `limit` bytes or has a different number of transmissions.
   * @returns the bytes used, framing included
   */
  shift(out: Uint8Array[], overhead: number, limit: number, maxParts: number): number {
    const finished: Waiting[] = [];
    const transmits = this.oldestTransmits;
    let left = limit;
    for (; this.length > 0 && finished.length < maxParts; this.#head++) {
      const message = this.#waiting[this.#head]!;
      const needed = message.bytes.length + overhead;
      if (needed > left || message.transmits !== transmits) break;
      out.push(message.bytes);
      left -= needed;
      finished.push(message);
    }
    this.#finish(finished);
    return limit - left;
  }

  /** Gives waiting messages new bytes. `bytesOf` returns undefined for a message that stays unchanged. */
  rewrite(bytesOf: (id: number) => Uint8Array | undefined): void {
    for (const message of this.#waiting.slice(this.#head)) {
      const bytes = bytesOf(message.id) ?? message.bytes;
      this.#bytes += bytes.length - message.bytes.length;
      message.bytes = bytes;
    }
  }

  /** Drops the oldest messages until `retain` are left. */
  prune(retain: number): void {
    const surplus = this.length - retain;
    if (surplus <= 0) return;
    const dropped = this.#waiting.slice(this.#head, this.#head + surplus);
    this.#head += surplus;
    this.#finish(dropped);
  }

  #finish(messages: readonly Waiting[]): void {
    for (const { bytes } of messages) this.#bytes -= bytes.length;
    if (this.#head > 256 && this.#head * 2 > this.#waiting.length) {
      this.#waiting = this.#waiting.slice(this.#head);
      this.#head = 0;
    }
    for (const { id } of messages) this.#onFinished(id);
  }
}
