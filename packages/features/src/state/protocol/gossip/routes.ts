/**
 * The peers to which a node pushes a writer's writes. The members of a pool form the writer's tree. A write may enter that tree at any
 * member, such as by a repair or from another zone, so it travels to the parent as well as to the children.
 *
 * In a scope of several zones, the zones form a further tree. Each bridge serves one bridge of each child zone.
 */
import { finish, hashText } from "@hearsay/mesh/peers/hash";
import { neighbourCount, overlayOf } from "../model/neighbours.ts";
import type { Peers } from "../model/peers.ts";
import { Trees } from "./trees.ts";

/** The trees of all writers take 2 MB in a pool with this many peers. */
export const maxTreePeers = 1023;
/** The link of a sole writer is the busiest in its pool, so the writer sends fewer copies than it has neighbours. */
const writerChildren = 2;

export class Routes {
  readonly #self: string;
  readonly #peers: Peers;
  readonly #overlay: ReadonlyMap<string, readonly string[]>;
  readonly #inPool: Trees;
  readonly #amongZones: Trees | undefined;
  /** The live bridges of other zones, by zone. */
  readonly #bridges = new Map<string, string[]>();

  /** The routes hold until `Peers.changes` grows. */
  constructor(self: string, peers: Peers) {
    this.#self = self;
    this.#peers = peers;
    const members = [self];
    for (const name of peers.aliveNames) {
      if (peers.isRemoteBridge(name)) this.#bridges.set(this.#zoneOf(name), [...this.#bridgesBeside(name), name]);
      else members.push(name);
    }
    this.#overlay = overlayOf(members, (name) => peers.zoneOf(name));
    this.#inPool = new Trees(this.#overlay, writerChildren);
    if (this.#bridges.size === 0) return;
    const zones = overlayOf([this.#zoneOf(self), ...this.#bridges.keys()], () => undefined);
    this.#amongZones = new Trees(zones, neighbourCount);
  }

  targets(writer: string): string[] {
    const targets = this.#inPool.adjacent(this.#self, writer);
    for (const zone of this.#amongZones?.children(this.#zoneOf(this.#self), this.#zoneOf(writer)) ?? []) {
      const bridges = this.#bridges.get(zone)!;
      targets.push(bridges[finish(hashText(this.#self)) % bridges.length]!);
    }
    return targets;
  }

  /** The peers through which a writer's writes get past a target that is late. */
  bypasses(late: string, writer: string): string[] {
    const others = this.#peers.isRemoteBridge(late) ? this.#bridgesBeside(late) : this.#overlay.get(late)!;
    return others.filter((name) => name !== late && name !== this.#self && name !== writer);
  }

  commonNeighbours(peer: string): string[] {
    return this.#overlay.get(this.#self)!.filter((name) => this.#overlay.get(peer)?.includes(name));
  }

  #bridgesBeside(bridge: string): readonly string[] {
    return this.#bridges.get(this.#zoneOf(bridge)) ?? [];
  }

  #zoneOf(name: string): string {
    return this.#peers.zoneOf(name) ?? "";
  }
}
