/** Reads counters from a table, in the protocol's thread or in a mirror. A counter is the sum of the remainders of its live instances. */
import { markName } from "../table/counter-names.ts";
import type { Instance } from "../table/counter-remainders.ts";
import type { CounterTable, Mark } from "../table/counter-table.ts";
import { recordedDeletion, type SharedKeys } from "./stored-deletions.ts";

export class CounterInstances {
  readonly #table: CounterTable;
  readonly #keys: SharedKeys;
  readonly #wallMs: () => number;

  constructor(table: CounterTable, keys: SharedKeys, wallMs: () => number) {
    this.#table = table;
    this.#keys = keys;
    this.#wallMs = wallMs;
  }

  /** Names of all existing counters. */
  names(): readonly string[] {
    return [...this.#table.remainders.counters.keys()].filter((counter) => this.find(counter) !== undefined);
  }

  value(counter: string): bigint {
    const all = this.#table.remainders.counters.get(counter);
    if (all === undefined) return 0n;
    const areAllLive = all.firstEnd > this.#wallMs() && all.instances[0]!.born > recordedDeletion(this.#keys, counter);
    return areAllLive ? all.value : this.live(counter).reduce((sum, { value }) => sum + value, 0n);
  }

  contribution(writer: string, counter: string): bigint {
    return this.live(counter).reduce((sum, { name }) => sum + this.#table.contribution(writer, name), 0n);
  }

  /** The marks that remove exactly what `value` shows. Empty if the counter does not exist. */
  marksFor(counter: string): Mark[] {
    const time = { plus: Math.max(1, Math.floor(this.#wallMs())), minus: 0 };
    return this.live(counter).flatMap((one) => [{ name: markName(one), ...time }, ...this.#table.marksFor(one)]);
  }

  /** The unexpired instances of a counter that have a remainder, the oldest first. */
  live(counter: string): Instance[] {
    return this.#table.remainders.counters.get(counter)?.instances.filter(this.#livenessIn(counter)) ?? [];
  }

  /** The oldest live instance that passes a test. */
  find(counter: string, test: (instance: Instance) => boolean = () => true): Instance | undefined {
    const isLive = this.#livenessIn(counter);
    return this.#table.remainders.counters.get(counter)?.instances.find((one) => isLive(one) && test(one));
  }

  #livenessIn(counter: string): (instance: Instance) => boolean {
    const [now, deletedAt] = [this.#wallMs(), recordedDeletion(this.#keys, counter)];
    return ({ born, end }) => end > now && born > deletedAt;
  }
}
