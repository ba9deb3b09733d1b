/**
 * Maps member names to small dense numbers, so that member tables can be arrays. Several machines in one process may share a
 * table: a thousand of them then need only one index of names.
 */
export class NameTable {
  readonly #ids = new Map<string, number>();
  readonly #names: string[] = [];
  readonly #references: number[] = [];
  readonly #free: number[] = [];

  /** All numbers are below this one. */
  get length(): number {
    return this.#names.length;
  }

  /** The number of a name in use, or -1. */
  find(name: string): number {
    return this.#ids.get(name) ?? -1;
  }

  nameOf(id: number): string {
    return this.#names[id]!;
  }

  /** Returns the number of `name` and counts one more reference. Each call needs a `release`. */
  acquire(name: string): number {
    let id = this.#ids.get(name);
    if (id === undefined) {
      id = this.#free.pop() ?? this.#names.length;
      this.#ids.set(name, id);
      this.#names[id] = name;
      this.#references[id] = 0;
    }
    this.#references[id]!++;
    return id;
  }

  /** Counts one reference less. At zero the number may be given to another name. */
  release(id: number): void {
    if (--this.#references[id]! > 0) return;
    this.#ids.delete(this.#names[id]!);
    this.#free.push(id);
  }
}
