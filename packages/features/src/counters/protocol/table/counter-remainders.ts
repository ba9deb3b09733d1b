/**
 * The index from which counters are read. The remainder of a tally is its counts minus its highest mark, and never below zero. The table
 * reports each change of a tally, so a read need not visit the generations. Counts and marks can arrive in any order.
 */
import { type CounterInstance, instanceIdOf, parseInstance } from "./counter-names.ts";
import { type Counts, noCounts } from "./counter-tallies.ts";

/** What the name of any tally says about its instance. */
export interface InstanceKey extends CounterInstance {
  readonly id: string;
}

export class Instance implements InstanceKey {
  readonly id: string;
  /** The name of its counts. Empty, like `counter`, while only marks have arrived. */
  name = "";
  counter = "";
  born = 0;
  end: number;
  /** Sum of the remainders. */
  value = 0n;
  /** Number of tallies with a remainder. */
  remaining = 0;
  /** Time of the latest deletion: wall-clock ms. 0: none. */
  deletedAt = 0;
  /** The highest mark of each tally, by id of the tally's generation. */
  marks: Map<string, Counts> | undefined;

  constructor(id: string, end: number) {
    this.id = id;
    this.end = end;
  }

  /** The highest mark of a generation's tally. Without a generation, the mark with the time. */
  markOf(generationId: string | undefined): Counts {
    return generationId === undefined
      ? { plus: this.deletedAt, minus: 0 }
      : (this.marks?.get(generationId) ?? noCounts);
  }

  /** Whether a generation's tally exceeds its highest mark. */
  hasRemainder(generationId: string, { plus, minus }: Counts): boolean {
    const mark = this.markOf(generationId);
    return plus > mark.plus || minus > mark.minus;
  }

  remainder(generationId: string, { plus, minus }: Counts): bigint {
    const mark = this.markOf(generationId);
    return BigInt(Math.max(0, plus - mark.plus) - Math.max(0, minus - mark.minus));
  }
}

/** The instances of one counter that have a remainder. */
export interface CounterRemainder {
  /** The oldest first. */
  readonly instances: Instance[];
  value: bigint;
  /** No instance expires before this time: wall-clock ms. */
  firstEnd: number;
}

export class CounterRemainders {
  /** By id. */
  readonly instances = new Map<string, Instance>();
  /** By name of the counter. An expired counter is listed until it is dropped. */
  readonly counters = new Map<string, CounterRemainder>();
  readonly #youngest = new Map<string, Instance>();

  /** The youngest lasting instance of a counter, also without a remainder. */
  youngestOf(counter: string): Instance | undefined {
    return this.#youngest.get(counter);
  }

  /** The table has a new name. Returns the instance to which the name's tallies belong. */
  onName(name: string): Instance {
    const id = instanceIdOf(name);
    const { counter, born, end } = parseInstance(name);
    const instance = this.instances.get(id) ?? new Instance(id, end);
    this.instances.set(id, instance);
    if (counter === "") return instance;
    Object.assign(instance, { name, counter, born, end });
    const isYoungest = end === Number.POSITIVE_INFINITY && born > (this.#youngest.get(counter)?.born ?? 0);
    if (isYoungest) this.#youngest.set(counter, instance);
    return instance;
  }

  /** The counts of a generation have changed. */
  onCounts(instance: Instance, generationId: string, before: Counts, after: Counts): void {
    const value = instance.remainder(generationId, after) - instance.remainder(generationId, before);
    const [had, has] = [instance.hasRemainder(generationId, before), instance.hasRemainder(generationId, after)];
    this.#change(instance, value, Number(has) - Number(had));
  }

  /** The highest mark of a generation's counts has changed. */
  onMark(instance: Instance, generationId: string, counts: Counts, mark: Counts): void {
    const [before, had] = [instance.remainder(generationId, counts), instance.hasRemainder(generationId, counts)];
    instance.marks ??= new Map();
    instance.marks.set(generationId, mark);
    const value = instance.remainder(generationId, counts) - before;
    this.#change(instance, value, Number(instance.hasRemainder(generationId, counts)) - Number(had));
  }

  remove(instance: Instance): void {
    this.#change(instance, -instance.value, -instance.remaining);
    this.instances.delete(instance.id);
    if (this.#youngest.get(instance.counter) === instance) this.#youngest.delete(instance.counter);
  }

  #change(instance: Instance, value: bigint, remaining: number): void {
    if (value === 0n && remaining === 0) return;
    const counter = instance.remaining === 0 ? this.#list(instance) : this.counters.get(instance.counter)!;
    counter.value += value;
    instance.value += value;
    instance.remaining += remaining;
    if (instance.remaining > 0) return;
    counter.instances.splice(counter.instances.indexOf(instance), 1);
    if (counter.instances.length === 0) this.counters.delete(instance.counter);
  }

  #list(instance: Instance): CounterRemainder {
    const counter = this.counters.get(instance.counter) ?? { instances: [], value: 0n, firstEnd: instance.end };
    this.counters.set(instance.counter, counter);
    counter.firstEnd = Math.min(counter.firstEnd, instance.end);
    counter.instances.splice(counter.instances.findLastIndex(({ name }) => name < instance.name) + 1, 0, instance);
    return counter;
  }
}
