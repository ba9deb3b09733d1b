/**
 * Tells a lag between the drops of two members from a conflict. Both show as one version of a generation with two contents. A conflict
 * is repaired by a copy of the whole generation. That copy is futile if the receiver refuses the differing tallies as void.
 */

import { dropEveryMs } from "../table/counter-limits.ts";
import type { CounterInstances } from "./counter-instances.ts";

/** The difference between two clocks that causes no futile copy: ms. Below half of `dropEveryMs`, so that conflicts have time left. */
const skewMs = 20_000;

export class DropLag {
  readonly #instances: CounterInstances;
  /** By id of a generation: until when a peer may hold tallies that this node has dropped or refused. Wall-clock ms. */
  readonly #heldUntil = new Map<string, number>();
  /** Until this time each difference is a conflict: wall-clock ms. */
  #doubtsUntil = 0;

  constructor(instances: CounterInstances) {
    this.#instances = instances;
  }

  /** This node has dropped or refused the tallies of these void instances in these generations. */
  onVoid(ids: readonly string[], names: readonly string[], wallMs: number): void {
    // A peer that hears of a deletion just after its drop keeps the instance until the next drop.
    const lagMs = names.some((name) => this.#instances.isDeleted(name)) ? dropEveryMs + skewMs : skewMs;
    for (const id of ids) this.#heldUntil.set(id, Math.max(wallMs + lagMs, this.#heldUntil.get(id) ?? 0));
  }

  /** A clock that was ahead may have dropped live counters, which only the repair of conflicts restores. */
  onClockSetBack(wallMs: number): void {
    this.#heldUntil.clear();
    this.#doubtsUntil = wallMs + skewMs;
  }

  forgetEnded(wallMs: number): void {
    for (const [id, until] of this.#heldUntil) if (until <= wallMs) this.#heldUntil.delete(id);
  }

  /**
   * Whether this node or a peer may have dropped tallies of the generation before the other did.
   * @param watermark the highest watermark of any member, which this node may not have followed yet
   */
  explainsDifference(id: string, wallMs: number, watermark: number): boolean {
    if (wallMs < this.#doubtsUntil) return false;
    if (wallMs < (this.#heldUntil.get(id) ?? 0)) return true;
    const instances = this.#instances;
    const peersWatermark = watermark <= wallMs + skewMs ? watermark : 0;
    return instances.table.hasTallyOf(id, (name) => instances.isVoid(name, wallMs + skewMs, peersWatermark));
  }
}
