/**
 * Hash rings, as in consistent hashing, and the members nearest to this node on them. All members derive the same order from the
 * same member list, without a message, and a change of the membership moves few links. The positions are in the order of the hashed
 * zones, then of the hashed names, so that few links connect different zones.
 */
import { finish, hashText } from "./hash.ts";

/** The 20 bits of a zone and the 32 bits of a name are exact in a double. */
const zoneCount = 2 ** 20;
const circumference = zoneCount * 2 ** 32;

export interface RingShape {
  /** Seeds of the hash: one ring for each. Undefined is the default seed. */
  readonly seeds: readonly (number | undefined)[];
  /** Number of nearest members on each side. */
  readonly count: number;
  /** 1: the members after this node. -1: the members before it. 2: both. */
  readonly sides: 1 | -1 | 2;
  /** If given, the nearest members of a side are in different groups, and none is in the group of this node. */
  readonly groupOf?: (name: string) => string | undefined;
}

export interface RingPosition {
  readonly name: string;
  /** Distance from the start of the ring, or from this node in one direction. */
  readonly distance: number;
}

/** The distance of a member from the start of a ring. All members, also of the previous release, must compute the same. */
export function angleOf(name: string, zone = "", seed?: number): number {
  return (finish(hashText(zone, seed)) % zoneCount) * 2 ** 32 + finish(hashText(name, seed));
}

export function comparePositions(a: RingPosition, b: RingPosition): number {
  return a.distance - b.distance || (a.name < b.name ? -1 : a.name > b.name ? 1 : 0);
}

export class Ring {
  readonly #self: string;
  readonly #shape: RingShape;
  readonly #zoneOf: (name: string) => string | undefined;
  readonly #living: () => readonly string[];
  #own: readonly number[];
  #ownZone: string | undefined;
  /** For each side of each ring, its nearest members in order. */
  #nearest: (readonly RingPosition[])[] = [];
  /** Cache of `nearest`, which is read for each new member. */
  #names: readonly string[] | undefined;

  /**
   * Begins without members.
   * @param living names of all members but this node. Read when one of the nearest is lost, or this node has changed its zone
   */
  constructor(
    self: string,
    shape: RingShape,
    zoneOf: (name: string) => string | undefined,
    living: () => readonly string[],
  ) {
    this.#self = self;
    this.#shape = shape;
    this.#zoneOf = zoneOf;
    this.#living = living;
    this.#own = this.#anglesOf(self);
    this.#ownZone = zoneOf(self);
  }

  /** Names of the nearest members. A member that is near on several sides is listed for each. */
  get nearest(): readonly string[] {
    this.#names ??= this.#nearest.flatMap((side) => side.map(({ name }) => name));
    return this.#names;
  }

  /** Adds a live member. Returns whether the nearest members may have changed. */
  add(name: string): boolean {
    if (this.#zoneOf(this.#self) === this.#ownZone) return this.#insert(name);
    this.rebuild();
    return true;
  }

  /** Removes a member. Returns whether it was one of the nearest. */
  remove(name: string): boolean {
    if (!this.#nearest.some((side) => side.some((position) => position.name === name))) return false;
    this.rebuild(name);
    return true;
  }

  /** Places all live members anew, except the given one. */
  rebuild(except?: string): void {
    this.#own = this.#anglesOf(this.#self);
    this.#ownZone = this.#zoneOf(this.#self);
    this.#nearest = [];
    this.#names = undefined;
    for (const name of this.#living()) if (name !== except) this.#insert(name);
  }

  #insert(name: string): boolean {
    const { seeds, sides, groupOf } = this.#shape;
    if (groupOf && groupOf(name) === groupOf(this.#self)) return false;
    let hasChanged = false;
    const zone = this.#zoneOf(name);
    for (let ring = 0; ring < seeds.length; ring++) {
      const ahead = angleOf(name, zone, seeds[ring]) - this.#own[ring]!;
      const after = ahead < 0 ? ahead + circumference : ahead;
      const distance = sides < 0 ? circumference - after : after;
      if (this.#offer(Math.abs(sides) * ring, name, distance)) hasChanged = true;
      if (sides === 2 && this.#offer(2 * ring + 1, name, circumference - after)) hasChanged = true;
    }
    return hasChanged;
  }

  /** Nearly all members of a large pool are too distant. */
  #offer(side: number, name: string, distance: number): boolean {
    const farthest = this.#nearest[side]?.[this.#shape.count - 1];
    return distance <= (farthest?.distance ?? distance) && this.#insertInto(side, { name, distance });
  }

  #insertInto(side: number, position: RingPosition): boolean {
    const { count, groupOf } = this.#shape;
    const nearest = this.#nearest[side] ?? [];
    if (nearest.length === count && comparePositions(position, nearest[count - 1]!) > 0) return false;
    if (nearest.some(({ name }) => name === position.name)) return false;
    const rival = groupOf && nearest.find(({ name }) => groupOf(name) === groupOf(position.name));
    if (rival && comparePositions(position, rival) > 0) return false;
    this.#nearest[side] = [...nearest.filter((one) => one !== rival), position].sort(comparePositions).slice(0, count);
    this.#names = undefined;
    return true;
  }

  #anglesOf(name: string): number[] {
    const zone = this.#zoneOf(name);
    return this.#shape.seeds.map((seed) => angleOf(name, zone, seed));
  }
}
