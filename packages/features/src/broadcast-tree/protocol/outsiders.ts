/**
 * The living members that take no part in the broadcast tree: Serf agents, and members with `state: false`. They get as many
 * copies of each broadcast as by memberlist's gossip, which chooses its receivers at random among all members.
 */
import { Capability, type Rng } from "@hearsay/core";
import { capabilitiesOf } from "@hearsay/mesh/peers/capabilities";
import type { OwnZone } from "@hearsay/mesh/peers/own-zone";
import { pickSome } from "@hearsay/mesh/rapid-gossip";
import type { SerfEvent, SerfMember, Tags } from "@hearsay/serf";

export function isInTree(tags: Tags): boolean {
  return capabilitiesOf(tags).includes(Capability.tree);
}

export class Outsiders {
  readonly #names = new Set<string>();
  /** Cache of `#names`. */
  #list: readonly string[] | undefined;
  readonly #zone: OwnZone;
  readonly #rng: Rng;

  constructor(zone: OwnZone, rng: Rng) {
    this.#zone = zone;
    this.#rng = rng;
  }

  /** Follows the member list. Returns the member if the event has changed its status or tags. */
  follow(event: SerfEvent, self: string): SerfMember | undefined {
    const { type } = event;
    if (type !== "member-join" && type !== "member-leave" && type !== "member-failed" && type !== "member-update")
      return undefined;
    const { name, status, tags } = event.member;
    this.set(name, name !== self && (status === "alive" || status === "leaving") && !isInTree(tags));
    return event.member;
  }

  set(name: string, isOutsider: boolean): void {
    if (this.#names.has(name) === isOutsider) return;
    if (isOutsider) this.#names.add(name);
    else this.#names.delete(name);
    this.#list = undefined;
  }

  get count(): number {
    return this.#names.size;
  }

  /**
   * Chooses the receivers of half of this node's copies.
   * @param others number of living members without this node
   * @param copies number of copies that each member sends
   */
  pick(others: number, copies: number): readonly string[] {
    // In a small pool, each member sends to all others, twice.
    return copies >= others ? [...this.#names] : this.pickRandom(others, copies / 2);
  }

  /** Chooses the outsiders among the receivers of `copies` random copies. */
  pickRandom(others: number, copies: number): readonly string[] {
    const { size } = this.#names;
    if (size === 0) return [];
    this.#list ??= [...this.#names];
    // A fraction of a copy is sent with that chance.
    const count = Math.floor((copies * size) / others + this.#rng.float());
    return count === 0 ? [] : pickSome(this.#list, count, this.#rng, this.#zone);
  }
}
