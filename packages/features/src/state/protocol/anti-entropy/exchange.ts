/**
 * Anti-entropy: one node compares its replicated keys with a peer's keys, and each sends what the other lacks. An
 * exchange begins with one small packet, and ends with it if both nodes hold the same data:
 *
 *   initiator                      peer
 *   roots of the hash trees  ──>                        if they are equal, nothing follows
 *                            <──   hashes of the children of each node that differs, level by level, as long as the
 *   …                              node has many items; then
 *                            <──   digest: one line for each item under a node that differs
 *   deltas and wants         ──>                                                         (deltas and digest)
 *                            <──   deltas                                                (deltas)
 *
 * Each message is answered by one message, which either descends a level or ends the exchange. So an exchange takes at
 * most seven messages. The digest comes from the side that first finds a node with few items. Exchanges are stateless:
 * if a packet is lost, the next round finds the same difference. In mode "push" only the initiator sends deltas, in
 * mode "pull" only the peer. The record of deletions travels both ways in all modes.
 */
import type { Endpoint, Rng } from "@hearsay/core";
import {
  encodeDeletionLine,
  encodeDigest,
  encodeKeyLine,
  encodeKeyWant,
  encodeOwnerLine,
  encodeTreeNode,
  MessageBuilder,
  messageOverhead,
} from "../codec/encode.ts";
import { fanOut, firstChild, type HashTree, isLeaf, treeNodes } from "../codec/hash-tree.ts";
import {
  type DeletionLine,
  type ExchangeHead,
  type ExchangeStep,
  type RateLine,
  requestHead,
  Section,
  type SubtreeDigest,
  Tree,
  type TreeId,
  treeIds,
  type Wants,
} from "../codec/messages.ts";
import type { StateConfig } from "../config/config.ts";
import type { Heartbeats } from "../heartbeats/heartbeats.ts";
import type { Lineage } from "../lineage/lineage.ts";
import type { NodeMaps } from "../maps/node-maps.ts";
import type { OwnerMap } from "../maps/owner-map.ts";
import { OverflowedDeltas, packDeletions, packDeltas, packWrites, type Subtree, shuffle } from "../maps/packing.ts";
import { compareLines, type SharedEntry, type SharedMap } from "../maps/shared-map.ts";
import type { Peers } from "../model/peers.ts";

/**
 * A tree node with at most this many items is listed in a digest; one with more is descended. A descent sends the hashes of 16 children, so
 * it saves nothing for fewer items.
 */
const listedItems = 16;
/**
 * Before a stream lists more shared keys than this, the nodes compare the hashes of their leaves. That comparison costs one more stream,
 * which a shorter list does not repay.
 */
const maxListedKeys = 1024;
/**
 * Shares of a message that tree hashes and digests may fill, and these together with wants. The rest is for deltas. Higher shares find
 * differences in fewer messages, but each message then repairs less.
 */
const descentShare = 0.6;
const wantShare = 0.8;

interface Answer {
  readonly bytes: Uint8Array | undefined;
  /** Updates for the peer that did not fit into the answer. */
  readonly overflowed: OverflowedDeltas;
  /** Whether the message contained a digest or wants, so that this answer was to carry updates. */
  readonly gave: boolean;
  /** Whether the answer asks for updates. */
  readonly hasWants: boolean;
}

interface AnswerOptions {
  readonly maxBytes: number;
  readonly maxWrites: number;
  /** Write rates, sent even if the answer is empty otherwise. */
  readonly rates?: RateLine | undefined;
  /** See `ExchangeStep.isBusy`. */
  readonly isBusy?: boolean;
}

interface ExchangeParts {
  readonly config: StateConfig;
  readonly maps: NodeMaps;
  readonly shared: SharedMap;
  /** Hash tree of the shared map. */
  readonly keys: HashTree;
  readonly heartbeats: Heartbeats;
  readonly peers: Peers;
  readonly lineage: Lineage;
}

/** Contents of an answer before they are packed. */
interface Plan {
  readonly gives: boolean;
  readonly takes: boolean;
  /** By owner: its map, and the version above which the peer needs its writes. */
  readonly deltas: Map<string, readonly [map: OwnerMap, from: number]>;
  readonly writes: Map<string, SharedEntry>;
  readonly deletions: Set<DeletionLine>;
  readonly ownerWants: Uint8Array[];
  readonly keyWants: Uint8Array[];
  readonly subtrees: Subtree[];
}

export class Exchange {
  readonly #parts: ExchangeParts;
  readonly #rng: Rng;

  constructor(parts: ExchangeParts, rng: Rng) {
    this.#parts = parts;
    this.#rng = rng;
  }

  /**
   * Encodes the first message of an exchange.
   * @param rates with flow control: this node's write rates
   */
  open(rates: RateLine | undefined): Uint8Array {
    const builder = new MessageBuilder(this.#parts.config.maxPacketBytes);
    this.#parts.heartbeats.fill(builder);
    const { mode } = this.#parts.config;
    const { size, root } = this.#tree(Tree.deletions);
    const roots = size === 0 ? this.#roots() : ([...this.#roots(), root] as const);
    return builder.finish({ mode, initiator: true, roots, rates, lineage: this.#parts.lineage.line });
  }

  /** Packs a complete digest of these tree nodes, of any size, for a stream. */
  list(subtrees: readonly Subtree[]): MessageBuilder {
    const builder = new MessageBuilder(this.#parts.config.maxStreamBytes);
    for (const subtree of subtrees) this.#digest(builder, subtree, 1);
    return builder;
  }

  /** Roots that make a peer answer, also if nothing differs. */
  get wrongRoots(): readonly [number, number] {
    return [~this.#parts.maps.tree.root >>> 0, this.#parts.keys.root];
  }

  /**
   * Encodes the hashes of the shared map's 256 subtrees, if a digest of these tree nodes would be far larger than the peer's answer
   * to them. That answer has the hashes of the leaves in the subtrees that differ.
   */
  askForLeaves(subtrees: readonly Subtree[]): MessageBuilder | undefined {
    const listed = this.countUnder(subtrees.filter(({ tree }) => tree === Tree.keys));
    if (listed <= maxListedKeys || this.#parts.keys.size <= listedItems * fanOut ** 2) return undefined;
    const builder = new MessageBuilder(this.#parts.config.maxStreamBytes);
    for (let i = 0; i < fanOut; i++) this.#descend(builder, { tree: Tree.keys, node: firstChild(0) + i }, 0);
    return builder;
  }

  /** The tree nodes in which the answer to `askForLeaves` shows a difference. */
  differingLeaves(answer: ExchangeStep): Subtree[] {
    const plan = newPlan(answer);
    // The roots in the answer are due to `wrongRoots`.
    this.#compareHashes({ ...answer, nodes: answer.nodes.filter(({ node }) => node > 0) }, plan);
    const subtrees = [...plan.subtrees, ...answer.digests.map(({ tree, node }) => ({ tree, node }))];
    return onePerNode(subtrees.filter(({ tree, node }) => tree === Tree.keys && node > 0));
  }

  /** Number of items under these tree nodes. */
  countUnder(subtrees: readonly Subtree[]): number {
    return subtrees.reduce((sum, { tree, node }) => sum + this.#tree(tree).count(node), 0);
  }

  /** Whether this node holds any key, tombstone or recorded deletion, of any member. */
  get hasItems(): boolean {
    return !this.#parts.shared.isEmpty || this.#parts.maps.hasWrites;
  }

  /** Whether the roots in the message equal this node's roots. */
  isEqual(message: ExchangeStep): boolean {
    const roots = this.#roots();
    return message.roots !== undefined && message.roots[0] === roots[0] && message.roots[1] === roots[1];
  }

  /** Builds the answer to a message whose updates have been applied. */
  answer(peer: Endpoint, message: ExchangeStep, options: AnswerOptions, wallMs: number, now: number): Answer {
    const { maxBytes, maxWrites, rates, isBusy } = options;
    const { mode, initiator, digests, ownerWants, keyWants, partBytes } = message;
    const overflowed = new OverflowedDeltas();
    const plan = newPlan(message);
    this.#compareHashes(message, plan);
    for (const digest of onePerNode(digests)) {
      if (digest.tree === Tree.owners) this.#compareOwners(digest, plan);
      else if (digest.tree === Tree.deletions) this.#compareDeletions(digest, plan);
      else this.#compareKeys(digest, plan, wallMs);
    }
    if (plan.gives) this.#giveWanted(message, plan);
    const builder = new MessageBuilder(maxBytes, maxWrites);
    const remainingBytes = maxBytes - messageOverhead;
    const subtrees = onePerNode(plan.subtrees);
    shuffle(subtrees, this.#rng);
    for (const subtree of subtrees) {
      if (!this.#descend(builder, subtree, remainingBytes * (1 - descentShare)))
        overflowed.addUnseen(subtree, this.#tree(subtree.tree).count(subtree.node));
    }
    const rest = remainingBytes * (1 - wantShare);
    this.#addAll(builder, Section.ownerWants, plan.ownerWants, rest);
    this.#addAll(builder, Section.keyWants, plan.keyWants, rest);
    this.#pack(peer, plan, builder, remainingBytes, overflowed, now);
    packDeletions([...plan.deletions], builder, overflowed);
    const gave = plan.gives && digests.length + ownerWants.length + keyWants.length > 0;
    const hasWants = plan.ownerWants.length + plan.keyWants.length > 0;
    if (builder.isEmpty && rates === undefined) return { bytes: undefined, overflowed, gave, hasWants };
    // Not on a stream: it would take all waiting heartbeats, but only one peer would receive them.
    if (maxBytes <= this.#parts.config.maxPacketBytes) this.#parts.heartbeats.fill(builder);
    const hasMore = partBytes !== undefined && !overflowed.isEmpty;
    const head = {
      mode,
      initiator: !initiator,
      roots: undefined,
      rates,
      lineage: this.#parts.lineage.line,
    };
    return { bytes: builder.finish({ ...head, partBytes, hasMore, isBusy }), overflowed, gave, hasWants };
  }

  /**
   * Packs a part of the writes that a message wants. The limit grows until each value, and each signed delta, fits by itself.
   * `rest` has the items that did not fit.
   */
  packWanted(
    peer: Endpoint,
    wants: Wants,
    limit: number,
    now: number,
  ): { builder: MessageBuilder; rest: OverflowedDeltas } {
    const { maxStreamBytes } = this.#parts.config;
    const builder = new MessageBuilder(Math.min(limit, maxStreamBytes));
    const plan = newPlan(requestHead);
    const overflowed = new OverflowedDeltas();
    this.#giveWanted(wants, plan);
    this.#pack(peer, plan, builder, builder.remainingBytes, overflowed, now);
    if (overflowed.oversize && limit < maxStreamBytes) return this.packWanted(peer, wants, 2 * limit, now);
    return { builder, rest: overflowed };
  }

  /** Changes with each write that this node applies. */
  get checksum(): string {
    return treeIds.map((tree) => this.#tree(tree).root).join();
  }

  /** @param totalBytes space in an empty message */
  #pack(
    peer: Endpoint,
    plan: Plan,
    builder: MessageBuilder,
    totalBytes: number,
    overflowed: OverflowedDeltas,
    now: number,
  ): void {
    const { order } = this.#parts.config;
    const writes = [...plan.writes.values()];
    const deltas = new Map(plan.deltas.values());
    const proofOf = this.#parts.peers.takesProofs(peer) ? (map: OwnerMap) => this.#parts.maps.proofOf(map) : undefined;
    // In random order, so that neither kind of map can starve the other.
    if (this.#rng.below(2) === 0) {
      packDeltas(deltas, builder, order, totalBytes, overflowed, this.#rng, now, proofOf);
      packWrites(writes, builder, totalBytes, overflowed, this.#rng);
    } else {
      packWrites(writes, builder, totalBytes, overflowed, this.#rng);
      packDeltas(deltas, builder, order, totalBytes, overflowed, this.#rng, now, proofOf);
    }
  }

  #roots(): [number, number] {
    return [this.#parts.maps.tree.root, this.#parts.keys.root];
  }

  #tree(id: TreeId): HashTree {
    if (id === Tree.deletions) return this.#parts.shared.record.tree;
    return id === Tree.owners ? this.#parts.maps.tree : this.#parts.keys;
  }

  #compareHashes(message: ExchangeStep, plan: Plan): void {
    const { roots } = message;
    for (const tree of treeIds) {
      if (roots?.[tree] !== undefined && roots[tree] !== this.#tree(tree).root) plan.subtrees.push({ tree, node: 0 });
    }
    for (const { tree, node, children } of message.nodes) {
      for (const [i, hash] of children.entries()) {
        const child = firstChild(node) + i;
        if (this.#tree(tree).hash(child) !== hash) plan.subtrees.push({ tree, node: child });
      }
    }
  }

  #compareOwners(digest: SubtreeDigest, plan: Plan): void {
    const theirs = new Map(digest.owners.map((line) => [line.owner, line]));
    for (const line of theirs.values()) {
      if (line.owner === this.#parts.maps.own.owner) this.#parts.maps.refute(line);
      if (!this.#parts.maps.isListed(line.owner)) continue;
      this.#parts.maps.dropIfAhead(line);
      const map = this.#parts.maps.find(line.owner)!;
      const from = map.neededFrom(line);
      if (from !== undefined && map.generation > 0) {
        if (plan.gives) plan.deltas.set(line.owner, [map, from]);
      } else if (plan.takes && this.#parts.maps.isCredible(line.generation) && map.isBehind(line) && map.isWanted())
        plan.ownerWants.push(encodeOwnerLine(map.line()));
    }
    if (!digest.complete || !plan.gives) return;
    for (const owner of this.#parts.maps.tree.names(digest.node)) {
      if (!theirs.has(owner)) plan.deltas.set(owner, [this.#parts.maps.find(owner)!, 0]);
    }
  }

  #compareKeys(digest: SubtreeDigest, plan: Plan, wallMs: number): void {
    const theirs = new Map(digest.keys.map((line) => [line.key, line]));
    for (const line of theirs.values()) {
      const ours = this.#parts.shared.get(line.key);
      if (ours === undefined) {
        if (plan.takes && this.#parts.shared.isWorthFetching(line, wallMs)) plan.keyWants.push(encodeKeyWant(line.key));
        continue;
      }
      if (line.hash === ours.hash) continue;
      const order = compareLines(line, ours);
      if (order < 0 && plan.gives) plan.writes.set(line.key, ours);
      else if (order > 0 && plan.takes && this.#parts.shared.isWorthReplacing(line, wallMs)) {
        plan.keyWants.push(encodeKeyWant(line.key));
      } else if (order === 0) {
        // Two values under one stamp: both sides receive both values and choose the same one.
        if (plan.gives) plan.writes.set(line.key, ours);
        if (plan.takes) plan.keyWants.push(encodeKeyWant(line.key));
      }
    }
    if (!digest.complete) return;
    for (const key of this.#parts.keys.names(digest.node)) {
      if (plan.gives && !theirs.has(key)) plan.writes.set(key, this.#parts.shared.get(key)!);
    }
  }

  #compareDeletions({ node, complete, deletions = [] }: SubtreeDigest, plan: Plan): void {
    if (!complete) return;
    const { record } = this.#parts.shared;
    const held = new Set(deletions.filter((line) => record.isCurrent(line)).map(({ id }) => id));
    for (const id of record.tree.names(node)) if (!held.has(id)) plan.deletions.add(record.get(id)!);
  }

  #giveWanted(message: Wants, plan: Plan): void {
    for (const line of message.ownerWants) {
      if (!this.#parts.maps.isListed(line.owner)) continue;
      const map = this.#parts.maps.find(line.owner)!;
      const from = map.neededFrom(line);
      if (from !== undefined && map.generation > 0) plan.deltas.set(line.owner, [map, from]);
      else plan.deltas.delete(line.owner);
    }
    for (const key of message.keyWants) {
      const entry = this.#parts.shared.get(key);
      if (entry !== undefined && !this.#parts.lineage.restored.withholds(key)) plan.writes.set(key, entry);
    }
  }

  /**
   * Adds details of a tree node that differs: a digest if it has few items, else the hashes of its children. Returns
   * false if there is no space.
   */
  #descend(builder: MessageBuilder, subtree: Subtree, keepFree: number): boolean {
    if (builder.remainingBytes <= keepFree) return false;
    const tree = this.#tree(subtree.tree);
    const isFew = isLeaf(subtree.node) || tree.count(subtree.node) <= listedItems;
    if (isFew && this.#digest(builder, subtree, keepFree)) return true;
    if (isLeaf(subtree.node)) return false;
    const first = firstChild(subtree.node);
    const children = Array.from({ length: fanOut }, (_, i) => tree.hash(first + i));
    const bytes = encodeTreeNode({ ...subtree, children });
    return builder.remainingBytes - bytes.length >= keepFree && builder.add(Section.nodes, bytes);
  }

  /**
   * Adds a digest of a tree node: all of its items, or a random part if the packet is otherwise empty. Returns false if
   * neither fits.
   */
  #digest(builder: MessageBuilder, { tree, node }: Subtree, keepFree: number): boolean {
    const lines = this.#tree(tree)
      .names(node)
      .map((name) => this.#line(tree, name));
    const remainingBytes = builder.remainingBytes - keepFree;
    const all = encodeDigest(tree, node, true, lines);
    if (all.length <= remainingBytes) return builder.add(Section.digests, all);
    if (!builder.isEmpty || !isLeaf(node)) return false;
    shuffle(lines, this.#rng);
    let bytes = 16;
    let count = 0;
    while (count < lines.length && bytes + lines[count]!.length <= remainingBytes) bytes += lines[count++]!.length;
    // A long line may exceed the share of digests in a small packet. Without that line, the leaf would never be repaired.
    const listed = lines.slice(0, Math.max(1, count));
    return builder.add(Section.digests, encodeDigest(tree, node, listed.length === lines.length, listed));
  }

  #line(tree: TreeId, name: string): Uint8Array {
    if (tree === Tree.owners) return encodeOwnerLine(this.#parts.maps.find(name)!.line());
    if (tree === Tree.keys) return encodeKeyLine(this.#parts.shared.line(name)!);
    return encodeDeletionLine(this.#parts.shared.record.get(name)!);
  }

  #addAll(builder: MessageBuilder, section: 2 | 3, parts: Uint8Array[], keepFree: number): void {
    shuffle(parts, this.#rng);
    for (const part of parts) if (builder.remainingBytes - part.length >= keepFree) builder.add(section, part);
  }
}

/** Keeps the last entry for each tree node, so that repetitions in a message cause no extra work. */
function onePerNode<T extends Subtree>(subtrees: readonly T[]): T[] {
  const last = new Map<number, T>();
  for (const subtree of subtrees) last.set(subtree.tree * treeNodes + subtree.node, subtree);
  return [...last.values()];
}

function newPlan({ mode, initiator }: ExchangeHead): Plan {
  return {
    gives: mode === "push-pull" || (mode === "push") !== initiator,
    takes: mode === "push-pull" || (mode === "push") === initiator,
    deltas: new Map(),
    writes: new Map(),
    deletions: new Set(),
    ownerWants: [],
    keyWants: [],
    subtrees: [],
  };
}
