/**
 * A map by member name with the order of a `Map`. It is an array indexed by the numbers of a `NameTable`, which all maps of a
 * process share: so a name takes 8 bytes in each further map, while an entry of a `Map` takes about 40.
 */
import type { NameTable } from "./name-table.ts";

export class NameMap<V> {
  readonly #names: NameTable;
  /** By number of the name. Undefined: the name is not in the map. */
  #values: (V | undefined)[] = [];
  /**
   * The first `#size` entries are the numbers in the order in which the names were added. Undefined while that is their ascending
   * order.
   */
  #order: Uint32Array | undefined;
  /** All numbers that were ever used are below this one. */
  #end = 0;
  #size = 0;

  constructor(names: NameTable) {
    this.#names = names;
  }

  get size(): number {
    return this.#size;
  }

  get(name: string): V | undefined {
    const id = this.#names.find(name);
    return id < 0 ? undefined : this.#values[id];
  }

  /** The name as the table of names has it, so that copies of the string need not be kept. */
  nameOf(name: string): string {
    const id = this.#names.find(name);
    return id < 0 ? name : this.#names.nameOf(id);
  }

  has(name: string): boolean {
    return this.get(name) !== undefined;
  }

  /** Adds or replaces a value. A replaced one keeps its place in the order. */
  set(name: string, value: V): void {
    const known = this.#names.find(name);
    if (known >= 0 && this.#values[known] !== undefined) {
      this.#values[known] = value;
      return;
    }
    const id = this.#names.acquire(name);
    if (id < this.#end) this.#order ??= Uint32Array.from(this.#ids());
    if (this.#order) this.#append(this.#order, id);
    if (id >= this.#values.length) this.#grow();
    this.#end = Math.max(this.#end, id + 1);
    this.#values[id] = value;
    this.#size++;
  }

  delete(name: string): boolean {
    const id = this.#names.find(name);
    if (id < 0 || this.#values[id] === undefined) return false;
    if (this.#order) {
      const at = this.#order.indexOf(id);
      this.#order.copyWithin(at, at + 1, this.#size);
    }
    this.#values[id] = undefined;
    this.#size--;
    this.#names.release(id);
    return true;
  }

  /** In no particular order. */
  keysWhere(predicate: (value: V) => boolean): string[] {
    const names: string[] = [];
    for (let id = 0; id < this.#end; id++) {
      const value = this.#values[id];
      if (value !== undefined && predicate(value)) names.push(this.#names.nameOf(id));
    }
    return names;
  }

  *keys(): IterableIterator<string> {
    for (const id of this.#ids()) yield this.#names.nameOf(id);
  }

  /** In the order in which the names were added. The map must not change meanwhile. */
  *values(): IterableIterator<V> {
    for (const id of this.#ids()) yield this.#values[id]!;
  }

  *entries(): IterableIterator<[name: string, value: V]> {
    for (const id of this.#ids()) yield [this.#names.nameOf(id), this.#values[id]!];
  }

  #append(order: Uint32Array, id: number): void {
    if (this.#size === order.length) {
      this.#order = new Uint32Array(this.#longer(order.length));
      this.#order.set(order);
    }
    this.#order![this.#size] = id;
  }

  /** Most pools are complete soon: then the array has the right size at once. */
  #longer(length: number): number {
    return Math.max(this.#names.length, Math.ceil(1.25 * length));
  }

  #grow(): void {
    const length = this.#longer(this.#values.length);
    const values = new Array<V | undefined>(length);
    for (let id = 0; id < this.#end; id++) values[id] = this.#values[id];
    this.#values = values;
  }

  *#ids(): IterableIterator<number> {
    if (this.#order) for (let i = 0; i < this.#size; i++) yield this.#order[i]!;
    else for (let id = 0; id < this.#end; id++) if (this.#values[id] !== undefined) yield id;
  }
}
