/**
 * An array of members with a bounded cost for each removal. A short list keeps the order in which its members were added. In a long one,
 * the last member moves to the free index.
 */
import type { NameTable } from "./name-table.ts";

/** Longest list that keeps its order. A removal searches and shifts such a list, and a longer list needs the memory of an index instead. */
const maxOrdered = 256;

export class PeerList<T> {
  readonly #items: T[];
  readonly #names: NameTable;
  readonly #nameOf: (item: T) => string;
  /** The index of each item, by the number of its name. Made at the first removal from a long list. */
  #indexes: number[] | undefined;

  /** @param names must have the name of each item, from before `add` until after `remove` */
  constructor(names: NameTable, nameOf: (item: T) => string, items: T[] = []) {
    this.#names = names;
    this.#nameOf = nameOf;
    this.#items = items;
  }

  /** Always the same array. */
  get items(): readonly T[] {
    return this.#items;
  }

  /** Whether a removal keeps the order. */
  get isShort(): boolean {
    return !this.#indexes && this.#items.length <= maxOrdered;
  }

  add(item: T): void {
    this.#put(item, this.#items.length);
  }

  /** @param item must be in the list */
  remove(item: T): void {
    if (this.isShort) return void this.#items.splice(this.#items.indexOf(item), 1);
    if (!this.#indexes) {
      const indexes = new Array<number>(this.#names.length).fill(0);
      for (let i = 0; i < this.#items.length; i++) indexes[this.#names.find(this.#nameOf(this.#items[i]!))] = i;
      this.#indexes = indexes;
    }
    const index = this.#indexes[this.#names.find(this.#nameOf(item))]!;
    const last = this.#items.pop()!;
    if (index < this.#items.length) this.#put(last, index);
  }

  #put(item: T, index: number): void {
    this.#items[index] = item;
    if (this.#indexes) this.#indexes[this.#names.find(this.#nameOf(item))] = index;
  }
}
