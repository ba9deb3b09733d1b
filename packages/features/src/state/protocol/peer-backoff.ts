/**
 * Exponential backoff for streams to a peer that did not answer, or neither sent nor requested any update on the last
 * stream. Such a peer may have lower limits than this node. Then every round would find the same difference and open
 * another stream.
 */
import { type Endpoint, evictOldest, formatEndpoint } from "@hearsay/core";

/** Maximum number of opportunities that are skipped. */
const maxSkipped = 16;
/** Maximum number of peers remembered. Beyond this the oldest entry is evicted. */
const maxPeers = 1024;

export class PeerBackoff {
  readonly #unproductive = new Map<string, { times: number; toSkip: number }>();

  /** Whether to open a stream now. Each refusal counts as a skipped opportunity. */
  allows(to: Endpoint): boolean {
    const peer = this.#unproductive.get(formatEndpoint(to));
    if (peer === undefined || peer.toSkip === 0) return true;
    peer.toSkip--;
    return false;
  }

  /**
   * Records the result of a stream. Each unproductive one doubles the number of opportunities skipped; a productive one
   * resets it.
   */
  note(to: Endpoint, wasUnproductive: boolean): void {
    const name = formatEndpoint(to);
    const times = (this.#unproductive.get(name)?.times ?? 0) + 1;
    this.#unproductive.delete(name);
    if (!wasUnproductive) return;
    this.#unproductive.set(name, { times, toSkip: Math.min(2 ** Math.min(times, 16), maxSkipped) });
    evictOldest(this.#unproductive, maxPeers);
  }
}
