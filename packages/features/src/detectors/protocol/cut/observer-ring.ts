/**
 * The members that observe a member: the ones before it on a ring of hashed names. All members derive the same observers from the
 * same member list, without a message. Unlike `Ring`, this class keeps all places, and ignores zones.
 */
import { angleOf, comparePlaces, type Place } from "@hearsay/mesh/peers/ring";
import { mostObservers } from "./thresholds.ts";

export class ObserverRing {
  /** In ring order. Built at the first use: without a suspicion it takes no memory. */
  #places: Place[] | undefined;
  readonly #living: () => readonly string[];

  /** @param living names of the members that can observe others, including this node */
  constructor(living: () => readonly string[]) {
    this.#living = living;
  }

  /** A member can observe others now, or no longer. */
  set(name: string, canObserve: boolean): void {
    if (this.#places === undefined) return;
    const place = placeOf(name);
    const at = indexOf(this.#places, place);
    const isListed = this.#places[at]?.name === name;
    if (canObserve && !isListed) this.#places.splice(at, 0, place);
    else if (!canObserve && isListed) this.#places.splice(at, 1);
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
    this.#places ??= this.#living().map(placeOf).sort(comparePlaces);
    const places = this.#places;
    const found: string[] = [];
    const start = indexOf(places, placeOf(name)) + (step === 1 ? 0 : -1);
    for (let i = 0; i < places.length && found.length < mostObservers; i++) {
      const other = places[(start + i * step + 2 * places.length) % places.length]!.name;
      if (other !== name) found.push(other);
    }
    return found;
  }
}

function placeOf(name: string): Place {
  return { name, distance: angleOf(name) };
}

/** Index of the first place that is not before this one. */
function indexOf(places: readonly Place[], place: Place): number {
  let low = 0;
  let high = places.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (comparePlaces(places[middle]!, place) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
