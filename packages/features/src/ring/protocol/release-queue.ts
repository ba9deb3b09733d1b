/** The keys that this node has to release. One batch is released at a time, and all later changes merge into the next one. */

import type { Cause, Ranking, Shared } from "./contract.ts";

export interface Batch {
  /** The members that have entered the ring, even if they are gone again. */
  readonly gainers: ReadonlySet<string>;
  /** A key stays if this node ranks first among these. Undefined: no key stays. */
  readonly rivals: Ranking | undefined;
  readonly isLost: boolean;
  /** This node, and the returned members that have written their own shares. */
  writers: Ranking | undefined;
}

export class ReleaseQueue {
  readonly #s: Shared;
  next: Batch | undefined;
  #running: Batch | undefined;
  /** For each released batch whose saved writes are on their way: whether a member has yet to get them. */
  readonly unconfirmed = new Set<(member: string) => boolean>();

  constructor(shared: Shared) {
    this.#s = shared;
  }

  get isBusy(): boolean {
    return (this.next ?? this.#running) !== undefined;
  }

  /** Whether all keys are released, and all members have the saved writes. */
  get isOver(): boolean {
    return !this.isBusy && this.unconfirmed.size === 0;
  }

  isIn(batch: Batch | undefined, key: string): boolean {
    return batch !== undefined && batch.rivals?.rank(key, 1)[0] !== this.#s.name;
  }

  covers(key: string): boolean {
    return this.isIn(this.next, key) || this.isIn(this.#running, key);
  }

  owes(member: string): boolean {
    for (const isAwaited of this.unconfirmed) if (isAwaited(member)) return true;
    const running = this.#s.view.isDoneWith(member) ? undefined : this.#running;
    return [this.next, running].some((batch) => batch && (!batch.rivals || batch.gainers.has(member)));
  }

  add(cause: Cause, entered: readonly string[] = []): void {
    const before = this.next;
    const gainers = new Set([...(before?.gainers ?? []), ...entered]);
    const keepsSome = cause === "join" && (!before || before.rivals);
    this.next = {
      gainers,
      rivals: keepsSome ? this.#s.view.ring().with([this.#s.name, ...gainers]) : undefined,
      isLost: cause === "lost" || before?.isLost === true,
      writers: before?.writers,
    };
    this.#s.emit({ type: "release", cause });
  }

  /** The member may have written the keys for which it ranks above this node. Its return has put them into a batch. */
  outdateShareOf(member: string): void {
    for (const batch of [this.next, this.#running])
      if (batch) batch.writers = (batch.writers ?? this.#s.view.rankingOf([this.#s.name])).with([member]);
  }

  /** For a key of the running batch. */
  isOutdated(key: string): boolean {
    const writers = this.#running?.writers;
    return writers !== undefined && writers.rank(key, 1)[0] !== this.#s.name;
  }

  /** The driver begins to release the next batch. */
  begin(): Batch {
    this.#running = this.next!;
    this.next = undefined;
    return this.#running;
  }

  /** The driver has released the batch, and calls `HandOver.handleTimeout` soon. */
  end(): void {
    this.#running = undefined;
  }
}
