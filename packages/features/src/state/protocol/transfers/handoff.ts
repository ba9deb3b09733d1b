/**
 * Checks that one peer holds every replicated key that this node holds, so that this node can leave without losing a
 * write.
 *
 * The check needs no message type of its own. This node sends deliberately wrong hashes. The peer takes them for a
 * difference and answers with its own hashes or digest lines for these parts of the trees. The peer holds an item if
 * its hash is equal, or if its line is at least as new as this node's. Items that the peer lacks are sent by the usual
 * exchange (`exchange.ts`).
 */

import { encodeTreeNode, MessageBuilder } from "../codec/encode.ts";
import { fanOut, firstChild, type HashTree, isLeaf } from "../codec/hash-tree.ts";
import {
  type ExchangeStep,
  type OwnerLine,
  Section,
  type SubtreeDigest,
  Tree,
  type TreeId,
  treeIds,
} from "../codec/messages.ts";
import type { StateConfig } from "../config/config.ts";
import type { NodeMaps } from "../maps/node-maps.ts";
import { compareLines, type SharedMap } from "../maps/shared-map.ts";

/** Maximum number of tree nodes in one question: about as many as one packet can answer. */
const maxQuestions = 10;
const head = { mode: "push-pull", initiator: true } as const;

/** Encodes a question that a peer answers even if it holds the same data. */
export function hailing(config: StateConfig, [owners, keys]: readonly [number, number]): Uint8Array {
  return new MessageBuilder(config.maxPacketBytes).finish({ ...head, roots: [~owners >>> 0, ~keys >>> 0] });
}

export class StateHandoff {
  /** Number of tree nodes that the peer has confirmed, or has answered with their children. */
  confirmed = 0;
  readonly #config: StateConfig;
  readonly #maps: NodeMaps;
  readonly #shared: SharedMap;
  /** Wall-clock ms at the start. */
  readonly #wallMs: number;
  readonly #trees: readonly [owners: HashTree, keys: HashTree, deletions: HashTree];
  /** Tree nodes that the peer has not confirmed, each with the items under it that the peer is known to hold. */
  readonly #open: Record<TreeId, Map<number, Set<string>>> = [new Map(), new Map(), new Map()];
  /** The departed owners that a complete digest of the peer has lacked. */
  readonly #absent = new Set<string>();
  #wasSending = false;

  constructor(config: StateConfig, maps: NodeMaps, shared: SharedMap, keys: HashTree, wallMs: number) {
    this.#config = config;
    this.#maps = maps;
    this.#shared = shared;
    this.#wallMs = wallMs;
    this.#trees = [maps.tree, keys, shared.record.tree];
    for (const tree of treeIds) this.#add(tree, 0);
  }

  /** Whether the peer has confirmed everything. */
  get isDone(): boolean {
    return treeIds.every((tree) => this.#open[tree].size === 0);
  }

  /**
   * Encodes a message whose answer shows what the peer holds under some of the unconfirmed nodes.
   * @param isSending whether writes are on their way to the peer on streams
   */
  question(isSending: boolean): Uint8Array {
    // After a transfer, the root's children can confirm all shared keys in one round trip.
    const hasSent = this.#wasSending && !isSending;
    this.#wasSending = isSending;
    const asksRoot = (tree: number) => this.#open[tree as TreeId].has(0) || (hasSent && tree === Tree.keys);
    const builder = new MessageBuilder(this.#config.maxPacketBytes);
    const roots = this.#trees.map((tree, id) => (asksRoot(id) ? ~tree.root >>> 0 : tree.root));
    const asksRoots = asksRoot(Tree.owners) || asksRoot(Tree.keys);
    for (const tree of treeIds) {
      let left = asksRoot(tree) ? 0 : maxQuestions;
      for (const [parent, asked] of this.#byParent(tree)) {
        if (left <= 0) break;
        const first = firstChild(parent);
        const children = Array.from({ length: fanOut }, (_, i) => {
          const hash = this.#trees[tree].hash(first + i);
          return asked.has(first + i) && left-- > 0 ? ~hash >>> 0 : hash;
        });
        builder.add(Section.nodes, encodeTreeNode({ tree, node: parent, children }));
      }
    }
    if (asksRoot(Tree.deletions)) return builder.finish({ ...head, roots: [roots[0]!, roots[1]!, roots[2]!] });
    return builder.finish({ ...head, roots: asksRoots ? [roots[0]!, roots[1]!] : undefined });
  }

  /**
   * Evaluates a message from the peer.
   * @param isSending whether writes are on their way to the peer on streams
   */
  take({ nodes, digests }: ExchangeStep, isSending: boolean): void {
    for (const { tree, node, children } of nodes) {
      const wasOpen = this.#open[tree].delete(node);
      if (wasOpen) this.confirmed++;
      for (const [i, hash] of children.entries()) {
        const child = firstChild(node) + i;
        if (this.#trees[tree].hash(child) === hash) this.#confirmSubtree(tree, child);
        else if (wasOpen) this.#add(tree, child);
      }
    }
    for (const digest of digests) this.#takeDigest(digest, isSending);
  }

  #confirmSubtree(tree: TreeId, node: number): void {
    if (this.#open[tree].delete(node)) this.confirmed++;
    if (isLeaf(node)) return;
    for (let i = 0; i < fanOut; i++) this.#confirmSubtree(tree, firstChild(node) + i);
  }

  #takeDigest({ tree, node, complete, owners, keys, deletions = [] }: SubtreeDigest, isSending: boolean): void {
    const held = this.#open[tree].get(node);
    if (held === undefined) return;
    for (const line of owners) if (this.#hasOwner(line)) held.add(line.owner);
    for (const line of deletions) if (this.#shared.record.isCurrent(line)) held.add(line.id);
    for (const line of keys) {
      const ours = this.#shared.get(line.key);
      if (ours !== undefined && (line.hash === ours.hash || compareLines(line, ours) > 0)) held.add(line.key);
    }
    const needed = this.#needed(tree, node);
    if (tree === Tree.owners && complete && !isSending)
      for (const owner of this.#refused(needed, owners)) held.add(owner);
    if (!needed.every((name) => held.has(name))) return;
    this.#open[tree].delete(node);
    this.confirmed++;
  }

  /**
   * The departed owners whose maps the peer refuses, because it has never met them. The exchange sends a map that a digest lacks,
   * so a second digest without that map shows the refusal.
   */
  #refused(needed: readonly string[], lines: readonly OwnerLine[]): string[] {
    const listed = new Set(lines.map(({ owner }) => owner));
    const absent = needed.filter((owner) => owner !== this.#maps.own.owner && !listed.has(owner));
    const refused = absent.filter((owner) => this.#absent.has(owner));
    for (const owner of absent) this.#absent.add(owner);
    return refused;
  }

  #hasOwner({ owner, generation, maxVersion }: OwnerLine): boolean {
    const ours = this.#maps.find(owner);
    if (ours === undefined || generation !== ours.generation) return ours === undefined || generation > ours.generation;
    return maxVersion >= ours.maxVersion;
  }

  #add(tree: TreeId, node: number): void {
    if (this.#needed(tree, node).length > 0) this.#open[tree].set(node, new Set());
  }

  /**
   * Items under the node that the peer must hold. Excluded are maps of other live owners, which spread them themselves,
   * and old tombstones, which the peer may have dropped.
   */
  #needed(tree: TreeId, node: number): string[] {
    const names = this.#trees[tree].names(node);
    if (tree === Tree.deletions) return names;
    if (tree === Tree.keys) return names.filter((key) => !this.#shared.mayBeDroppedElsewhere(key, this.#wallMs));
    return names.filter((owner) => this.#maps.find(owner)!.maxVersion > 0 && this.#maps.isOrphaned(owner));
  }

  #byParent(tree: TreeId): Map<number, Set<number>> {
    const parents = new Map<number, Set<number>>();
    for (const node of this.#open[tree].keys()) {
      if (node === 0) continue;
      const parent = Math.floor((node - 1) / fanOut);
      parents.set(parent, (parents.get(parent) ?? new Set()).add(node));
    }
    return parents;
  }
}
