/** The queries in the gossip queue, each with the time at which this node stops sending it. */

interface Queued {
  readonly queryId: number;
  /** ms. */
  readonly sendUntil: number;
}

export class QueuedQueries {
  /** By the number of the broadcast. */
  readonly #queued = new Map<number, Queued>();
  readonly #cancel: (id: number) => void;
  #deadline = Number.POSITIVE_INFINITY;

  /** @param cancel removes a broadcast from the gossip queue */
  constructor(cancel: (id: number) => void) {
    this.#cancel = cancel;
  }

  /** When to call `expire`: ms; Infinity if no query waits. */
  get deadline(): number {
    return this.#deadline;
  }

  add(id: number, queued: Queued): void {
    this.#queued.set(id, queued);
    this.#deadline = Math.min(this.#deadline, queued.sendUntil);
  }

  /** A broadcast has left the gossip queue. */
  delete(id: number): void {
    this.#queued.delete(id);
    if (this.#queued.size === 0) this.#deadline = Number.POSITIVE_INFINITY;
  }

  /** Cancels a query before its time. */
  withdraw(queryId: number): void {
    this.#cancelEach((queued) => queued.queryId === queryId);
  }

  /** Cancels the queries whose time has passed. */
  expire(now: number): void {
    if (now >= this.#deadline) this.#cancelEach(({ sendUntil }) => now >= sendUntil);
  }

  #cancelEach(hasEnded: (queued: Queued) => boolean): void {
    this.#deadline = Number.POSITIVE_INFINITY;
    for (const [id, queued] of this.#queued) {
      if (hasEnded(queued)) {
        this.#queued.delete(id);
        this.#cancel(id);
      } else this.#deadline = Math.min(this.#deadline, queued.sendUntil);
    }
  }
}
