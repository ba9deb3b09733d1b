/**
 * The keys of a state file that the pool once had, and may have deleted and forgotten since. If a peer's record of deletions has moved beyond this
 * node's, the node withholds these keys: they stay readable, but leave the hash tree, and no peer gets them. Anti-entropy then shows for each key
 * whether that peer has it. If so, the key returns to the tree. Otherwise the node discards it.
 */
import type { HashTree } from "../codec/hash-tree.ts";
import type { ExchangeStep } from "../codec/messages.ts";
import type { SharedMap } from "../maps/shared-map.ts";
import { linesIn } from "../model/updates.ts";

/**
 * Without a message from such a peer for this long, the keys return to the tree, because this node may have their last copy: ms. A shorter
 * time revives deleted keys after a short outage, and a longer one withholds live keys from the pool.
 */
const peerTimeoutMs = 60_000;

export class RestoredKeys {
  /**
   * The end of this node's record when the node found the gap: wall-clock ms. The record catches up sooner than the keys are settled, so this
   * time is kept, also in the state file. Undefined: there is no gap.
   */
  gapFromMs: number | undefined;
  /** The latest horizon that has made this node withhold keys: wall-clock ms. The keys are settled before the record has arrived. */
  peerHorizonMs = 0;
  readonly #shared: SharedMap;
  readonly #keys: HashTree;
  readonly #onDiscarded: (count: number) => void;
  /** The restored keys that are in the tree, and have not changed. */
  readonly #unchanged = new Set<string>();
  readonly #withheld = new Set<string>();
  #discarded = 0;
  /** Monotonic ms. */
  #givesUpAt = Number.POSITIVE_INFINITY;

  /** @param onDiscarded called when all keys are settled, if any was discarded */
  constructor(shared: SharedMap, keys: HashTree, onDiscarded: (count: number) => void) {
    this.#shared = shared;
    this.#keys = keys;
    this.#onDiscarded = onDiscarded;
  }

  /** Monotonic ms. */
  get deadline(): number {
    return this.#givesUpAt;
  }

  get isWithholding(): boolean {
    return this.#givesUpAt !== Number.POSITIVE_INFINITY;
  }

  /** Whether a gap would make this node withhold keys. */
  get hasUnchanged(): boolean {
    return this.#unchanged.size > 0;
  }

  add(key: string): void {
    this.#unchanged.add(key);
  }

  /** To be called when a key has changed. */
  delete(key: string): void {
    this.#unchanged.delete(key);
    this.#withheld.delete(key);
  }

  withholds(key: string): boolean {
    return this.#withheld.has(key);
  }

  /** Whether a record that begins at this time lacks deletions that this node has not seen. */
  hasGapBefore(horizonMs: number): boolean {
    return horizonMs > (this.gapFromMs ?? this.#shared.record.latest.ms);
  }

  /** Withholds the keys whose deletion a peer may have forgotten, except those that its message names. */
  withhold(message: ExchangeStep, horizonMs: number, now: number): void {
    if (!this.isWithholding) {
      for (const key of this.#unchanged) {
        if (this.#shared.get(key)!.ms >= horizonMs) continue;
        this.#unchanged.delete(key);
        this.#withheld.add(key);
        this.#keys.delete(key);
      }
    }
    this.peerHorizonMs = Math.max(this.peerHorizonMs, horizonMs);
    this.gapFromMs ??= this.#shared.record.latest.ms;
    this.#givesUpAt = now + peerTimeoutMs;
    for (const line of [...message.writes, ...linesIn(message)]) if ("key" in line) this.#release(line.key);
  }

  /** Discards the withheld keys that the same peer lacks. */
  discard(isLacking: (key: string) => boolean, wallMs: number): void {
    for (const key of this.#withheld) {
      if (!isLacking(key)) continue;
      this.#shared.discard(key, wallMs);
      this.#discarded++;
    }
    if (this.#withheld.size > 0) return;
    if (this.#discarded > 0) this.#onDiscarded(this.#discarded);
    this.#discarded = 0;
    this.gapFromMs = undefined;
    this.#givesUpAt = Number.POSITIVE_INFINITY;
  }

  handleTimeout(now: number): void {
    if (now < this.#givesUpAt) return;
    this.#givesUpAt = Number.POSITIVE_INFINITY;
    for (const key of this.#withheld) {
      this.#release(key);
      this.#unchanged.add(key);
    }
  }

  #release(key: string): void {
    if (this.#withheld.delete(key)) this.#keys.set(key, this.#shared.get(key)!.hash);
  }
}
