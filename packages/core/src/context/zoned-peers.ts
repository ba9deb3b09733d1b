/**
 * Chooses random peers among those that support something. With a zone, most of them are in it: see `peer-choice.ts`. The owner of
 * the list draws the peers, so that the choice stays uniform within a zone, and is the same as ever without zones.
 */

import type { Rng } from "../util/rng.ts";
import { shareOutside, type Zone } from "./peer-choice.ts";

export class ZonedPeers<T> {
  readonly #zone: Zone | undefined;
  readonly #nameOf: (peer: T) => string;
  #all: readonly T[] = [];
  #near: readonly T[] = [];
  #far: readonly T[] = [];
  /** `Zone.version` for which the peers were divided. */
  #version = -1;

  constructor(zone: Zone | undefined, nameOf: (peer: T) => string) {
    this.#zone = zone;
    this.#nameOf = nameOf;
  }

  get count(): number {
    return this.#all.length;
  }

  /** Sets the live peers, without this node. To be called after each change of the list, which is borrowed. */
  set(all: readonly T[]): void {
    this.#all = all;
    this.#version = -1;
  }

  /**
   * The peers from which the next one is to be drawn: all, the peers in this node's zone, or the peers in other zones.
   * @param perMember choices that each member makes, while its whole zone makes `perZone` outside
   */
  candidates(perMember: number, perZone: number, rng: Rng): readonly T[] {
    const share = this.shareOutside(perMember, perZone);
    // The zone also counts members outside that are none of these peers.
    if (share === undefined || this.#near.length === 0 || this.#far.length === 0) return this.#all;
    return rng.float() < share ? this.#far : this.#near;
  }

  /** Share of the choices that are outside the zone. Undefined if choices among all peers are outside as rarely. */
  shareOutside(perMember: number, perZone: number): number | undefined {
    const zone = this.#zone;
    if (zone === undefined || zone.outside === 0) return undefined;
    if (this.#version !== zone.version) {
      this.#version = zone.version;
      this.#near = this.#all.filter((peer) => zone.has(this.#nameOf(peer)));
      this.#far = this.#all.filter((peer) => !zone.has(this.#nameOf(peer)));
    }
    const { bridges } = zone;
    // Half of a bridge's choices at most: the other members of its zone get everything from outside by the bridges.
    if (bridges !== undefined) return Math.min(perZone / perMember / bridges, 1 / 2);
    return shareOutside({ outside: this.#far.length }, this.#all.length + 1, perZone / perMember);
  }
}
