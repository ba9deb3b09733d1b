/** The requests to one peer that await a reply, and the times that tell a slow peer from a silent one. */

export class OpenRequests {
  readonly #clock: { now(): number };
  /** By id. */
  readonly #ends = new Map<number, (reply?: unknown) => void>();
  /** The time of the first request after the peer's last frame. */
  askedAt: number | undefined;
  /** When a frame of the peer last arrived while a request was open, or a part of a frame at any time. */
  heardAt = Number.NEGATIVE_INFINITY;

  constructor(clock: { now(): number }) {
    this.#clock = clock;
  }

  /** @param end gets the reply, or undefined at the loss of the link. It must call `delete` */
  add(id: number, end: (reply?: unknown) => void): void {
    this.#ends.set(id, end);
    this.askedAt ??= this.#clock.now();
  }

  delete(id: number): void {
    this.#ends.delete(id);
  }

  onReply(id: number, reply: unknown): void {
    this.#ends.get(id)?.(reply);
  }

  onFrame(): void {
    this.askedAt = undefined;
    if (this.#ends.size > 0) this.heardAt = this.#clock.now();
  }

  /** A part of a frame has arrived. */
  onReceiving(): void {
    this.heardAt = this.#clock.now();
  }

  onLinkDown(): void {
    for (const end of this.#ends.values()) end();
  }
}
