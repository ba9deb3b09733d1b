/** The progress of one `clear`. All owners must confirm it in the same ring, because a change of the ring moves entries between them. */

import type { Owners } from "./owners.ts";

export class Clearing {
  readonly prefix: string;
  readonly #owners: Owners;
  #view: string;
  #waiting: Set<string>;

  /** @param among the owners that have to confirm, unless the ring changes. Default: all */
  constructor(owners: Owners, prefix: string, among?: Iterable<string>) {
    this.prefix = prefix;
    this.#owners = owners;
    this.#view = owners.view;
    this.#waiting = new Set(among ?? owners.ring.names);
  }

  /** The owners that have not confirmed in the present ring. */
  waiting(): string[] {
    const { view, ring } = this.#owners;
    if (view !== this.#view) [this.#view, this.#waiting] = [view, new Set(ring.names)];
    return [...this.#waiting];
  }

  /**
   * Asks each waiting owner once. Resolves to whether the ring has owners, and all have confirmed.
   * @param sparedMs see `Table.isWrittenWithin`
   */
  async attempt(timeoutMs: number, sparedMs = 0, signal?: AbortSignal): Promise<boolean> {
    const asked = this.waiting();
    const waiting = this.#waiting;
    const message = { kind: "clear", prefix: this.prefix, view: this.#view, sparedMs } as const;
    const ask = async (owner: string) => {
      const { isDone } = await this.#owners.send(owner, message, timeoutMs, signal);
      if (isDone) waiting.delete(owner);
    };
    await Promise.allSettled(asked.map(ask));
    return asked.length > 0 && waiting.size === 0;
  }
}
