/** The speed of a link, from the delays of the latest bursts. All times are monotonic ms. */
import { minStallMs } from "@hearsay/core";

/**
 * A transfer is slow if it takes this much longer than distance and busy event loops explain: ms. A round trip takes three turns of event
 * loops, which `Lateness` notices only from `minStallMs` on.
 */
export const slowMs = 3 * minStallMs;
/**
 * A reply that is this late points to a congested link: ms. Its effects last for many seconds, so `slowMs` would make a single loss or a
 * short queue too costly.
 */
export const congestedMs = 400;
/** The median of this many bursts counts. A loss delays a single one, and so does a pause of the peer. */
const keptBursts = 5;
/** A shorter delay cannot be measured: ms. */
export const instantMs = 2;
/** Round trips of an empty link differ by up to this time: ms. */
const jitterMs = 10;
/** A finding about a link holds for this time: ms. That is the longest recovery that docs/start/guarantees.md allows. */
export const findingMs = 120_000;

interface Burst {
  readonly bytesPerMs: number;
  readonly delayMs: number;
}

export class Speed {
  /** 0 before the first burst. */
  bytesPerMs = 0;
  readonly #bursts: Burst[] = [];
  #reachedAt = Number.NEGATIVE_INFINITY;

  /** Whether recent bursts have reached the link's limit. Otherwise the link may be much faster than `bytesPerMs`. */
  isLimit(now: number): boolean {
    return now < this.#reachedAt + findingMs;
  }

  /** @param delayMs beyond the round trip. A delay that a turn of an event loop can explain never lowers the speed */
  add(bytes: number, delayMs: number, now: number): void {
    const leastBytesPerMs = delayMs > minStallMs ? 0 : this.bytesPerMs;
    // On a link with slow bursts, a short delay is no jitter.
    const transferMs = this.#bursts.some((burst) => burst.delayMs > slowMs) ? delayMs : delayMs - jitterMs;
    const bytesPerMs = Math.max(bytes / Math.max(instantMs, transferMs), leastBytesPerMs);
    if (this.#bursts.push({ bytesPerMs, delayMs }) > keptBursts) this.#bursts.shift();
    this.bytesPerMs = median(this.#bursts.map((burst) => burst.bytesPerMs));
    if (this.#bursts.filter((burst) => burst.delayMs > minStallMs).length > keptBursts / 2) this.#reachedAt = now;
  }
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0;
}
