/**
 * Divides a node's streams for user messages among its peers. A peer gets another stream while it holds less than a third as
 * many as are free: a dynamic threshold, as in the shared buffers of switches. One busy peer thus gets many streams, and several
 * silent peers still leave some for the others.
 */

import { Fifo, formatEndpoint, type StreamRequest } from "@hearsay/core";

const MAX_STREAMS = 256;
const FREE_PER_HELD = 3;
/** The streams that a peer can hold while no other peer holds any. */
export const LARGEST_SHARE: number = MAX_STREAMS / (FREE_PER_HELD + 1);

export class StreamShares {
  readonly #dial: (request: StreamRequest) => void;
  /** The number of open streams, by the peer's address. */
  readonly #held = new Map<string, number>();
  /** By the peer's address, in the order of the peers' turns. No queue is empty. */
  readonly #waiting = new Map<string, Fifo<StreamRequest>>();
  #free = MAX_STREAMS;

  constructor(dial: (request: StreamRequest) => void) {
    this.#dial = dial;
  }

  /** Dials as soon as the peer's share allows it. */
  add(request: StreamRequest): void {
    const peer = formatEndpoint(request.to);
    const queue = this.#waiting.get(peer) ?? new Fifo();
    queue.push(request);
    this.#waiting.set(peer, queue);
    this.#dialWaiting();
  }

  /** Frees the place of a stream that has closed. */
  release(request: StreamRequest): void {
    const peer = formatEndpoint(request.to);
    const held = this.#held.get(peer)! - 1;
    if (held === 0) this.#held.delete(peer);
    else this.#held.set(peer, held);
    this.#free++;
    this.#dialWaiting();
  }

  dropWaiting(): void {
    this.#waiting.clear();
  }

  #dialWaiting(): void {
    for (const [peer, queue] of this.#waiting) {
      if (this.#free === 0) return;
      const held = this.#held.get(peer) ?? 0;
      if (held * FREE_PER_HELD >= this.#free) continue;
      this.#held.set(peer, held + 1);
      this.#free--;
      this.#dial(queue.shift()!);
      // The peer moves to the end of the map, where this loop visits it again.
      this.#waiting.delete(peer);
      if (queue.length > 0) this.#waiting.set(peer, queue);
    }
  }
}
