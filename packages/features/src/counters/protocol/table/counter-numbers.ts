/** Numbers for the names of tallies, so that each name is stored once. The numbers of removed names are used again. */
import { fnvText } from "@hearsay/core";

export class CounterNumbers {
  /** Names by number. Undefined where a name was removed. */
  readonly #names: (string | undefined)[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #free: number[] = [];
  /** Hashes of the names, by number. */
  readonly hashes: number[] = [];

  get size(): number {
    return this.#numbers.size;
  }

  find(name: string): number | undefined {
    return this.#numbers.get(name);
  }

  nameOf(number: number): string {
    return this.#names[number]!;
  }

  /** All names, in the order of their numbers. */
  names(): readonly string[] {
    return this.#names.filter((name) => name !== undefined);
  }

  /** Adds a new name, and returns its number. */
  add(name: string): number {
    const number = this.#free.pop() ?? this.#names.length;
    this.#numbers.set(name, number);
    this.hashes[number] = fnvText(name);
    this.#names[number] = name;
    return number;
  }

  /** @param numbers ascending. They are used again in that order, because a generation appends a tally quicker than it inserts one */
  remove(numbers: readonly number[]): void {
    for (const number of numbers.toReversed()) {
      this.#numbers.delete(this.nameOf(number));
      this.#names[number] = undefined;
      this.#free.push(number);
    }
  }
}
