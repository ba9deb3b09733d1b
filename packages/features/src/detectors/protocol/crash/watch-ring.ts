/**
 * Chooses the members that this node watches: the next ones after its own place on a ring. So each member is watched by as many
 * others, and a change of the membership moves few streams. The places are in the order of the hashed zones, then of the hashed
 * names, so that few streams connect different zones.
 */
import { finish, hashText } from "@hearsay/mesh/hash";

interface Place {
  readonly name: string;
  /** Distance from this node on the ring: below `circumference`. */
  readonly distance: number;
}

const zones = 2 ** 20;
const circumference = zones * 2 ** 32;

export class WatchRing {
  readonly #name: string;
  #own: number;
  readonly #zoneOf: (name: string) => string | undefined;
  readonly #count: number;
  /** The nearest members, in order of their distance. */
  #nearest: readonly Place[] = [];

  /** @param count number of members to watch */
  constructor(name: string, count: number, zoneOf: (name: string) => string | undefined = () => undefined) {
    this.#name = name;
    this.#zoneOf = zoneOf;
    this.#own = this.#angleOf(name);
    this.#count = count;
  }

  get watched(): readonly string[] {
    return this.#nearest.map(({ name }) => name);
  }

  /**
   * Adds a live member. Returns whether the watched members have changed.
   * @param living names of all live members, read only if this node has changed its zone
   */
  add(name: string, living: () => readonly string[]): boolean {
    if (this.#angleOf(this.#name) === this.#own) return this.#insert(name);
    this.#rebuild(living());
    return true;
  }

  /**
   * Removes a member. Returns whether the watched members have changed.
   * @param living names of all live members, read only if the member was watched
   */
  remove(name: string, living: () => readonly string[]): boolean {
    if (!this.#nearest.some((place) => place.name === name)) return false;
    this.#rebuild(living().filter((other) => other !== name));
    return true;
  }

  #rebuild(living: readonly string[]): void {
    this.#own = this.#angleOf(this.#name);
    this.#nearest = [];
    for (const name of living) this.#insert(name);
  }

  #insert(name: string): boolean {
    if (this.#nearest.some((place) => place.name === name)) return false;
    const place = this.#placeOf(name);
    const last = this.#nearest.at(-1);
    if (this.#nearest.length === this.#count && last && compare(place, last) > 0) return false;
    this.#nearest = [...this.#nearest, place].sort(compare).slice(0, this.#count);
    return true;
  }

  #placeOf(name: string): Place {
    return { name, distance: (this.#angleOf(name) - this.#own + circumference) % circumference };
  }

  #angleOf(name: string): number {
    const zone = (finish(hashText(this.#zoneOf(name) ?? "")) >>> 0) % zones;
    return zone * 2 ** 32 + (finish(hashText(name)) >>> 0);
  }
}

function compare(a: Place, b: Place): number {
  return a.distance - b.distance || (a.name < b.name ? -1 : 1);
}
