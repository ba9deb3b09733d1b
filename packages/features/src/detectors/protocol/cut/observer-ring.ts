/**
 * The members that observe a member: the ones before it on a ring of hashed names. All members derive the same observers from the
 * same member list, without a message. Unlike `Ring`, this class keeps all positions, and ignores zones.
 */
import { angleOf, comparePositions, type RingPosition } from "@hearsay/mesh/peers/ring";
import { mostObservers } from "./thresholds.ts";

export class ObserverRing {
  /** In ring order. Built at the first use: without a suspicion it takes no memory. */
  #positions: RingPosition[] | undefined;
  readonly #living: () => readonly string[];

  /** @param living names of the members that can observe others, including this node */
  constructor(living: () => readonly string[]) {
    this.#living = living;
  }

  /** A member can observe others now, or no longer. */
  set(name: string, canObserve: boolean): void {
    if (this.#positions === undefined) return;
    const position = positionOf(name);
    const at = indexOf(this.#positions, position);
    const isListed = this.#positions[at]?.name === name;
    if (canObserve && !isListed) this.#positions.splice(at, 0, position);
    else if (!canObserve && isListed) this.#positions.splice(at, 1);
  }

  /** The members before the subject, the nearest first. */
  observersOf(subject: string): readonly string[] {
    return this.#from(subject, -1);
  }

  /** The members that this observer observes: those after it. */
  subjectsOf(observer: string): readonly string[] {
    return this.#from(observer, 1);
  }

  #from(name: string, step: 1 | -1): readonly string[] {
    this.#positions ??= this.#living().map(positionOf).sort(comparePositions);
    const positions = this.#positions;
    const found: string[] = [];
    const start = indexOf(positions, positionOf(name)) + (step === 1 ? 0 : -1);
    for (let i = 0; i < positions.length && found.length < mostObservers; i++) {
      const other = positions[(start + i * step + 2 * positions.length) % positions.length]!.name;
      if (other !== name) found.push(other);
    }
    return found;
  }
}

function positionOf(name: string): RingPosition {
  return { name, distance: angleOf(name) };
}

/** Index of the first position that is not before this one. */
function indexOf(positions: readonly RingPosition[], position: RingPosition): number {
  let low = 0;
  let high = positions.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (comparePositions(positions[middle]!, position) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
