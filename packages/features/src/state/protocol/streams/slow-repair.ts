/**
 * Admission control for repairs on a thin or long link. A node takes part in one slow repair at a time, whichever side has started it.
 * So the writes cross the link once, although every peer finds the same difference.
 */
import type { ExchangeStep } from "../codec/messages.ts";
import { idOf } from "../model/updates.ts";

interface Admitted {
  readonly address: string;
  readonly initiator: "self" | "peer";
  /** Without a further part, the admission ends at this time: monotonic ms. */
  until: number;
  /** When this node began to receive parts: monotonic ms. */
  receivesSince?: number;
  /** The owners whose maps are partly here, by `idOf`. */
  arriving: readonly string[];
}

export class SlowRepair {
  readonly #timeoutMs: number;
  #admitted: Admitted | undefined;
  /** When a repair with a second peer was slow, too. The thin link is then likely to be this node's. */
  #crowdedAt = Number.NEGATIVE_INFINITY;

  constructor(streamTimeoutMs: number) {
    this.#timeoutMs = streamTimeoutMs;
  }

  /** Returns whether a slow repair may go on after this message from the peer. */
  admit(address: string, initiator: Admitted["initiator"], message: ExchangeStep, now: number): boolean {
    const admitted = this.#at(now) ?? { address, initiator, until: now, arriving: [] };
    if (admitted.address !== address) this.#crowdedAt = now;
    if (admitted.address !== address || admitted.initiator !== initiator) return false;
    const { deltas, writes, hasMore } = message;
    admitted.until = now + this.#timeoutMs;
    if (deltas.length > 0) admitted.arriving = deltas.filter(({ isPartial }) => isPartial).map(idOf);
    if (hasMore && deltas.length + writes.length > 0) admitted.receivesSince ??= now;
    this.#admitted = admitted;
    return true;
  }

  end(address: string, initiator: Admitted["initiator"]): void {
    if (this.#admitted?.address === address && this.#admitted.initiator === initiator) this.#admitted = undefined;
  }

  isWith(address: string, now: number): boolean {
    return this.#at(now)?.address === address;
  }

  /** Whether all further repairs with this node should wait. */
  isBusy(now: number): boolean {
    return this.#at(now) !== undefined && now < this.#crowdedAt + this.#timeoutMs;
  }

  /** Whether the repair is bringing the map of this owner. A pull would bring the same writes. */
  brings(id: string, now: number): boolean {
    return this.#at(now)?.arriving.includes(id) ?? false;
  }

  /** How long the repair has been bringing writes to this node: ms. */
  receivingMs(now: number): number {
    return now - (this.#at(now)?.receivesSince ?? now);
  }

  #at(now: number): Admitted | undefined {
    return this.#admitted && now < this.#admitted.until ? this.#admitted : undefined;
  }
}
