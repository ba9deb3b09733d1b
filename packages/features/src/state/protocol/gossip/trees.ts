/**
 * A spanning tree for each writer: the shortest paths from the writer through the overlay of `neighbours.ts`. Members with the same
 * member list derive the same trees, without a message.
 */
import { overlayOf } from "../model/neighbours.ts";

/** In a larger pool, the trees of all writers would cost too much at each change of the membership. */
export const maxTreePeers = 256;
/** The link of a sole writer is the busiest in its pool. With four children, the writer would fill it sooner than the flood does. */
const writerChildren = 2;

/** This node's neighbours in one tree. */
export interface Place {
  /** Undefined: this node is the writer. */
  readonly parent: string | undefined;
  readonly children: readonly string[];
}

export class Trees {
  readonly #self: string;
  /** The neighbours of each member. */
  readonly #overlay: ReadonlyMap<string, readonly string[]>;
  /** By writer. */
  readonly #places = new Map<string, Place | undefined>();

  /** @param peers names of all live peers */
  constructor(self: string, peers: readonly string[], zoneOf: (name: string) => string | undefined) {
    this.#self = self;
    this.#overlay = overlayOf([self, ...peers], zoneOf);
  }

  /** Undefined: the writer is no live member, and has no tree. */
  placeIn(writer: string): Place | undefined {
    if (!this.#places.has(writer) && this.#overlay.has(writer)) this.#places.set(writer, this.#search(writer));
    return this.#places.get(writer);
  }

  /** A breadth-first search from the writer, which ends at this node. */
  #search(writer: string): Place | undefined {
    const parents = new Map<string, string | undefined>([[writer, undefined]]);
    for (const [name, parent] of parents) {
      const children = this.#overlay.get(name)!.filter((neighbour) => !parents.has(neighbour));
      if (name === writer) children.splice(writerChildren);
      if (name === this.#self) return { parent, children };
      for (const child of children) parents.set(child, name);
    }
    return undefined;
  }
}
