/**
 * Hash tree (Merkle tree) over a set of named items. It lets two nodes locate their differences in a few small messages,
 * regardless of the size of the set. It has 16 children per node, three levels and 4096 leaves. The hash of an item's name
 * selects its leaf. The hash of a node is the sum of the hashes of its items, so it does not depend on the order of changes.
 *
 * Nodes are numbered from the root (0), level by level: 1 … 16, 17 … 272, 273 … 4368.
 *
 * The items are in sorted lists, each for a whole subtree: one list for the root, until that is long, then one for each of its
 * children, and so on. Most pools have hundreds of items, for which a table of leaves would take several times the memory.
 */
import { finish, hashText } from "@hearsay/mesh/peers/hash";

export const fanOut = 16;
export const firstLeaf = 1 + 16 + 256;
export const treeNodes = firstLeaf + 4096;

/** A list with more items is divided among the children of its tree node. */
const longestList = 512;
const perLeaf = 2 ** 32;

/** The items under a tree node, in the order of their leaves, and in each leaf in the order in which they were added. */
interface ItemList {
  readonly names: string[];
  /** By name: its leaf * 2^32 + its hash. One number, because that takes half the memory of two. */
  readonly codes: number[];
}

export class HashTree {
  /** Hashes of the inner nodes. Undefined before the first item. */
  #hashes: Uint32Array | undefined;
  /** By tree node. Each leaf is under exactly one of these nodes. */
  readonly #lists = new Map<number, ItemList>();
  #size = 0;

  /** u32 over all items. */
  get root(): number {
    return this.hash(0);
  }

  get size(): number {
    return this.#size;
  }

  hash(node: number): number {
    if (!isLeaf(node)) return this.#hashes?.[node] ?? 0;
    let sum = 0;
    for (const { codes, from, to } of this.#under(node)) for (let i = from; i < to; i++) sum += codes[i]! % perLeaf;
    return sum >>> 0;
  }

  count(node: number): number {
    let count = 0;
    for (const { from, to } of this.#under(node)) count += to - from;
    return count;
  }

  /** Adds an item or changes its hash (u32). */
  set(name: string, hash: number): void {
    const leaf = leafOf(name);
    const code = leaf * perLeaf + (hash >>> 0);
    const [node, list] = this.#listOf(leaf);
    const { names, codes } = list;
    const at = find(list, leaf, name);
    if (at >= 0) {
      this.#add(leaf, code - codes[at]!);
      codes[at] = code;
      return;
    }
    const end = firstFrom(codes, (leaf + 1) * perLeaf);
    names.splice(end, 0, name);
    codes.splice(end, 0, code);
    this.#size++;
    this.#add(leaf, hash);
    if (names.length > longestList && !isLeaf(node)) this.#divide(node, list);
  }

  delete(name: string): void {
    const leaf = leafOf(name);
    const [, list] = this.#listOf(leaf);
    const at = find(list, leaf, name);
    if (at < 0) return;
    list.names.splice(at, 1);
    const [code] = list.codes.splice(at, 1);
    this.#size--;
    this.#add(leaf, -(code! % perLeaf));
  }

  /** Names of the items under a node, leaf by leaf. */
  names(node: number): string[] {
    const names: string[] = [];
    for (const { names: all, from, to } of this.#under(node)) for (let i = from; i < to; i++) names.push(all[i]!);
    return names;
  }

  /** The list that contains the items of a leaf. */
  #listOf(leaf: number): [node: number, list: ItemList] {
    for (const node of [0, parentOf(parentOf(leaf)), parentOf(leaf), leaf]) {
      const list = this.#lists.get(node);
      if (list) return [node, list];
    }
    const list = { names: [], codes: [] };
    this.#lists.set(0, list);
    return [0, list];
  }

  #divide(node: number, { names, codes }: ItemList): void {
    this.#lists.delete(node);
    const first = firstChild(node);
    let from = 0;
    for (let child = first; child < first + fanOut; child++) {
      const to = firstFrom(codes, endOf(child) * perLeaf);
      this.#lists.set(child, { names: names.slice(from, to), codes: codes.slice(from, to) });
      from = to;
    }
  }

  /** The parts of the lists that are under a node, in the order of their leaves. */
  *#under(node: number): IterableIterator<ItemList & { readonly from: number; readonly to: number }> {
    if (this.#size === 0) return;
    for (let above = node; ; above = parentOf(above)) {
      const list = this.#lists.get(above);
      if (list) {
        const to = firstFrom(list.codes, endOf(node) * perLeaf);
        yield { ...list, from: firstFrom(list.codes, startOf(node) * perLeaf), to };
        return;
      }
      if (above === 0) break;
    }
    const first = firstChild(node);
    for (let child = first; child < first + fanOut; child++) yield* this.#under(child);
  }

  #add(leaf: number, hash: number): void {
    this.#hashes ??= new Uint32Array(firstLeaf);
    let node = leaf;
    do {
      node = parentOf(node);
      this.#hashes[node] = this.#hashes[node]! + hash;
    } while (node > 0);
  }
}

export function firstChild(node: number): number {
  return node * fanOut + 1;
}

export function isLeaf(node: number): boolean {
  return node >= firstLeaf;
}

export function leafOf(name: string): number {
  return firstLeaf + (finish(hashText(name)) >>> 20);
}

/** Whether an item of this name belongs under one of these tree nodes. */
export function isUnderAny(name: string, nodes: ReadonlySet<number>): boolean {
  if (nodes.size === 0) return false;
  let node = leafOf(name);
  while (node > 0 && !nodes.has(node)) node = parentOf(node);
  return nodes.has(node);
}

function parentOf(node: number): number {
  return Math.floor((node - 1) / fanOut);
}

/** The first leaf under a node, and the one after the last. */
function startOf(node: number): number {
  return isLeaf(node) ? node : startOf(firstChild(node));
}

function endOf(node: number): number {
  return isLeaf(node) ? node + 1 : endOf(firstChild(node) + fanOut - 1);
}

/** Index of the first code that is not below `least`. */
function firstFrom(codes: readonly number[], least: number): number {
  let low = 0;
  let high = codes.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (codes[middle]! < least) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Index of an item, or -1. */
function find({ names, codes }: ItemList, leaf: number, name: string): number {
  const end = (leaf + 1) * perLeaf;
  for (let i = firstFrom(codes, leaf * perLeaf); i < codes.length && codes[i]! < end; i++)
    if (names[i] === name) return i;
  return -1;
}
