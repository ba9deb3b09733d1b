/**
 * Chooses the neighbours of a member in the broadcast tree: the next member on each side, on some rings with different orders. All
 * members derive the same links from the same member list, without a message, and the rings connect all members.
 *
 * The places on a ring are in the order of the hashed zones, then of the hashed names. So most neighbours are in the own zone, and
 * few links connect different zones (as in `crash/watch-ring.ts`).
 */
import { finish, hashText } from "@hearsay/mesh/hash";

/**
 * Number of rings. Each gives two neighbours. With two rings, a member that gets nothing from its neighbours has lost four of them
 * at once.
 */
const ringCount = 2;
const zoneCount = 2 ** 20;
const circumference = zoneCount * 2 ** 32;

interface Place {
  readonly name: string;
  /** Distance from this node in one direction of a ring: below `circumference`. */
  readonly distance: number;
}

export class Neighbours {
  readonly #self: string;
  readonly #zoneOf: (name: string) => string | undefined;
  readonly #living: () => readonly string[];
  #own: readonly number[] = [];
  /** The nearest member on each side of each ring. */
  #nearest: (Place | undefined)[] = [];

  /** @param living names of all members of the tree but this node. Read when a neighbour is lost */
  constructor(self: string, zoneOf: (name: string) => string | undefined, living: () => readonly string[]) {
    this.#self = self;
    this.#zoneOf = zoneOf;
    this.#living = living;
    this.#rebuild();
  }

  /** Their names, without duplicates. */
  get names(): ReadonlySet<string> {
    return new Set(this.#nearest.flatMap((place) => place?.name ?? []));
  }

  add(name: string): void {
    // The zone of this node may have changed.
    const own = this.#anglesOf(this.#self);
    if (own.some((angle, i) => angle !== this.#own[i])) this.#rebuild();
    else this.#insert(name);
  }

  remove(name: string): void {
    if (this.#nearest.some((place) => place?.name === name)) this.#rebuild();
  }

  #rebuild(): void {
    this.#own = this.#anglesOf(this.#self);
    this.#nearest = [];
    for (const name of this.#living()) this.#insert(name);
  }

  #insert(name: string): void {
    for (const [ring, angle] of this.#anglesOf(name).entries()) {
      const after = (angle - this.#own[ring]! + circumference) % circumference;
      this.#offer(2 * ring, { name, distance: after });
      this.#offer(2 * ring + 1, { name, distance: circumference - after });
    }
  }

  #offer(side: number, place: Place): void {
    const nearest = this.#nearest[side];
    if (nearest === undefined || place.distance < nearest.distance) this.#nearest[side] = place;
  }

  /** Place of a member on each ring. */
  #anglesOf(name: string): number[] {
    const zone = this.#zoneOf(name) ?? "";
    return Array.from({ length: ringCount }, (_, ring) => {
      const zonePlace = finish(hashText(zone, ring)) % zoneCount;
      return zonePlace * 2 ** 32 + finish(hashText(name, ring));
    });
  }
}
