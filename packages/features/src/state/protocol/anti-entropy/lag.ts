/**
 * Detects replication lag, for the health reason `keys-behind`. It follows a sample of the versions that peers have listed and this
 * node lacks. A missing version alone is no proof, because its only holder may have crashed. So a peer must confirm a late version,
 * by listing or sending the item again.
 */
import type { StateMessage } from "../codec/messages.ts";
import { idOf, type Line, linesIn, type Version, versionsIn } from "../model/updates.ts";

/** A version that is missing for this long is late: ms. */
export const lateMs = 30_000;
/** A confirmation counts for this long: ms. */
const confirmedMs = 60_000;
/** A version leaves the sample after this time without a confirmation of any version: ms. */
const keptMs = 120_000;
/** Shortest interval between two reviews of the sample: ms. */
const reviewMs = 1000;
const maxSample = 1024;

export class Lag {
  readonly #lacks: (line: Line, now: number) => boolean;
  /** By `idOf`, oldest first. `since`: monotonic ms. */
  readonly #sample = new Map<string, { readonly line: Line; readonly since: number }>();
  #confirmedAt = Number.NEGATIVE_INFINITY;
  #reviewedAt = Number.NEGATIVE_INFINITY;

  constructor(lacks: (line: Line, now: number) => boolean) {
    this.#lacks = lacks;
  }

  isBehind(now: number): boolean {
    return now < this.#confirmedAt + confirmedMs && this.#hasLate(now);
  }

  /**
   * To be called before the message's writes are applied.
   * @param pullsFail whether this node cannot get the versions that peers offer. That counts as a confirmation
   */
  onMessage(message: StateMessage, pullsFail: boolean, now: number): void {
    if (now >= this.#reviewedAt + reviewMs) this.#review(now);
    if (this.#hasLate(now) && (pullsFail || versionsIn(message).some((version) => this.#confirms(version, now))))
      this.#confirmedAt = now;
    for (const line of linesIn(message)) {
      if (this.#sample.size >= maxSample) break;
      if (this.#lacks(line, now) && !this.#sample.has(idOf(line))) this.#sample.set(idOf(line), { line, since: now });
    }
  }

  /** Whether a peer's version of an item would fill a late gap. */
  #confirms(version: Version, now: number): boolean {
    const missing = this.#sample.get(idOf(version));
    if (missing === undefined || now < missing.since + lateMs || !this.#lacks(missing.line, now)) return false;
    return "value" in version || this.#lacks(version, now);
  }

  #hasLate(now: number): boolean {
    for (const { line, since } of this.#sample.values()) {
      if (now < since + lateMs) break;
      if (this.#lacks(line, now)) return true;
    }
    return false;
  }

  /** Drops the versions that have arrived or are lost. */
  #review(now: number): void {
    this.#reviewedAt = now;
    for (const [id, { line, since }] of this.#sample) {
      const isLost = now >= Math.max(since, this.#confirmedAt) + keptMs;
      if (isLost || !this.#lacks(line, now)) this.#sample.delete(id);
    }
  }
}
