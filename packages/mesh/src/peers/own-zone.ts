/**
 * This node's zone: the members with the same value of the tag `zone`, for example the name of a data centre. Members without the
 * tag belong to every zone, and so does a node without it.
 */
import type { Zone } from "@hearsay/core";
import type { SerfMember, Tags } from "@hearsay/serf";
import { undecidedZone } from "./zone-finder.ts";

export class OwnZone implements Zone {
  /** Zones of the living members that have one, this node included. */
  readonly #zones = new Map<string, string>();
  #own: string | undefined;
  #outside = 0;
  #version = 0;

  constructor(name: string, tags: Tags) {
    this.move(tags);
    this.set({ name, tags, status: "alive" });
  }

  get outside(): number {
    return this.#outside;
  }

  get version(): number {
    return this.#version;
  }

  has(name: string): boolean {
    return !this.#isOther(this.of(name));
  }

  /** Zone of a living member; undefined without one. */
  of(name: string): string | undefined {
    return this.#zones.get(name);
  }

  /** Notes a member whose tags or status have changed. Returns whether its zone has changed. */
  set({ name, tags, status }: Pick<SerfMember, "name" | "tags" | "status">): boolean {
    const zone = status === "alive" || status === "leaving" ? zoneIn(tags) : undefined;
    if (zone === this.of(name)) return false;
    this.delete(name);
    if (zone === undefined) return true;
    this.#zones.set(name, zone);
    this.#version++;
    if (this.#isOther(zone)) this.#outside++;
    return true;
  }

  delete(name: string): void {
    if (!this.has(name)) this.#outside--;
    if (this.#zones.delete(name)) this.#version++;
  }

  /** Sets the zone of this node from its new tags. */
  move(tags: Tags): void {
    this.#own = zoneIn(tags);
    this.#version++;
    this.#outside = 0;
    for (const zone of this.#zones.values()) if (this.#isOther(zone)) this.#outside++;
  }

  #isOther(zone: string | undefined): boolean {
    return this.#own !== undefined && zone !== undefined && zone !== this.#own;
  }
}

/** The zone in a member's tags. */
export function zoneIn(tags: Tags): string | undefined {
  return Object.hasOwn(tags, "zone") && tags.zone !== undecidedZone ? tags.zone : undefined;
}
