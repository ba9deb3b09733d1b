/** What one message of anti-entropy shows of its sender's shared map. */
import { firstChild, type HashTree, isUnderAny } from "../codec/hash-tree.ts";
import { type ExchangeStep, Tree } from "../codec/messages.ts";

export class PeerView {
  /** The tree nodes under which the sender has the same keys as this node. */
  readonly #equal = new Set<number>();
  /** The tree nodes whose keys the message lists completely. */
  readonly #listed = new Set<number>();
  /** The hashes of the listed keys. */
  readonly #hashes = new Map<string, number>();

  /** @param keys this node's hash tree */
  constructor({ roots, nodes, digests }: ExchangeStep, keys: HashTree) {
    if (roots?.[Tree.keys] === keys.root) this.#equal.add(0);
    for (const { tree, node, children } of nodes) {
      if (tree !== Tree.keys) continue;
      for (const [i, hash] of children.entries())
        if (keys.hash(firstChild(node) + i) === hash) this.#equal.add(firstChild(node) + i);
    }
    for (const digest of digests) {
      if (digest.tree === Tree.keys && digest.complete) this.#listed.add(digest.node);
      for (const { key, hash } of digest.keys) this.#hashes.set(key, hash);
    }
  }

  get isEmpty(): boolean {
    return this.#equal.size + this.#listed.size + this.#hashes.size === 0;
  }

  /** Whether the sender holds this version of a key that is in this node's tree. */
  holds(key: string, hash: number): boolean {
    return this.#hashes.get(key) === hash || isUnderAny(key, this.#equal);
  }

  /** Whether the sender lacks a key that is not in this node's tree. */
  lacks(key: string): boolean {
    return !this.#hashes.has(key) && (isUnderAny(key, this.#equal) || isUnderAny(key, this.#listed));
  }
}
