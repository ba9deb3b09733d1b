/** Numbers for the names of counters, so that tallies need not contain names. Numbers of removed counters are used again. */
import { fnvText } from "@hearsay/core";
import { utf8Length } from "@hearsay/wire";
import { CounterError } from "./counter-errors.ts";
import { maxCounterNameBytes } from "./counter-limits.ts";
import { parseInstance } from "./counter-names.ts";

export class CounterNumbers {
  readonly #limit: number;
  /** Names by number. Undefined where a counter was removed. */
  readonly #names: (string | undefined)[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #free: number[] = [];
  readonly #hashes: number[] = [];
  /** Times of expiry by number: wall-clock ms. */
  readonly #ends: number[] = [];
  /** Names of instances by counter: see `counter-instances.ts`. */
  readonly #instances = new Map<string, Set<string>>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  get size(): number {
    return this.#numbers.size;
  }

  /** Hashes of the names, by number. */
  get hashes(): readonly number[] {
    return this.#hashes;
  }

  /** Number of instances that expire after this time: wall-clock ms. */
  countUnexpired(wallMs: number): number {
    return this.#ends.reduce((count, end) => (end > wallMs ? count + 1 : count), 0);
  }

  /** Number of instances that expire after this time, beyond one for each counter: wall-clock ms. */
  countDuplicates(wallMs: number): number {
    let duplicates = 0;
    for (const names of this.#instances.values()) {
      if (names.size === 1) continue;
      const unexpired = [...names].filter((name) => this.#ends[this.#numbers.get(name)!]! > wallMs);
      duplicates += Math.max(0, unexpired.length - 1);
    }
    return duplicates;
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

  /** Names of the instances of one counter. */
  instancesOf(counter: string): readonly string[] {
    return [...(this.#instances.get(counter) ?? [])];
  }

  /** Number of a name, which is added if it is new. Undefined if there are too many. Throws CounterError "counter-name". */
  findOrAdd(name: string): number | undefined {
    const known = this.#numbers.get(name);
    if (known !== undefined) return known;
    const bytes = utf8Length(name);
    if (bytes < 1 || bytes > maxCounterNameBytes)
      throw new CounterError(
        "counter-name",
        `the counter name must be 1 to ${maxCounterNameBytes} bytes long, received ${bytes} bytes`,
      );
    if (this.#numbers.size >= this.#limit) return undefined;
    const number = this.#free.pop() ?? this.#names.length;
    this.#numbers.set(name, number);
    this.#hashes[number] = fnvText(name);
    this.#names[number] = name;
    const { counter, end } = parseInstance(name);
    this.#ends[number] = end;
    this.#instances.set(counter, (this.#instances.get(counter) ?? new Set()).add(name));
    return number;
  }

  remove(number: number): void {
    const name = this.nameOf(number);
    this.#names[number] = undefined;
    this.#numbers.delete(name);
    this.#ends[number] = 0;
    this.#free.push(number);
    const { counter } = parseInstance(name);
    const instances = this.#instances.get(counter)!;
    instances.delete(name);
    if (instances.size === 0) this.#instances.delete(counter);
  }
}
