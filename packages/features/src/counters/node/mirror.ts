/** The main thread's copy of the worker's counters in one scope, by generation, so that reading is synchronous. */

import type { Collector, Copy, Link } from "@hearsay/node/port/feature";
import { stateFeature } from "../../state/node/feature.ts";
import { CounterInstances } from "../protocol/endings/counter-instances.ts";
import type { CounterGeneration, GenerationDelta } from "../protocol/table/counter-generation.ts";
import type { Instance } from "../protocol/table/counter-remainders.ts";
import { CounterTable } from "../protocol/table/counter-table.ts";
import type { CounterCalls, CounterPort } from "./counter-calls.ts";

/** Maximum number of generations whose sent version is kept. Any other generation is sent whole when it changes. */
const MAX_REPORTED = 8192;

interface CounterBatch {
  readonly generations: readonly GenerationDelta[];
  /** Ids of the instances that the worker has dropped. */
  readonly dropped: readonly string[];
}

export const collect = (source: Pick<CounterCalls, "table">) => new SentGenerations(source);

export function copy(link: Link): (CounterPort & Copy<CounterBatch>) | undefined {
  const { kind, name } = link.scope;
  const state = link.port(stateFeature, kind);
  if (!state) return undefined;
  // No limits of its own, because the worker has applied them. No process has the generation 0.
  const limits = { maxNames: Number.POSITIVE_INFINITY, maxGenerations: Number.POSITIVE_INFINITY };
  const table = new CounterTable({ writer: name, counterGeneration: 0, ...limits });
  const counters = new CounterInstances(table, state, Date.now);
  const calls = link.calls<CounterCalls>();
  return {
    name,
    counters,
    add: calls.add,
    // The worker may hold further counts, which this thread has not shown.
    delete: (counter, _, signal) => calls.delete(counter, counters.marksFor(counter), signal),
    apply({ generations, dropped }) {
      const gone = new Set(dropped);
      if (gone.size > 0) table.drop(({ id }) => gone.has(id));
      for (const generation of generations) {
        if (generation.replaces) table.replace(generation);
        // A drop may have emptied the copy of a generation whose new tallies follow here.
        else table.merge({ ...generation, from: 0 });
      }
    },
    // As in the worker, the additions of a forgotten member remain without its name.
    forget: (member) => kind === "zone" && table.compact(member),
  };
}

/** Collects the generations that have changed since the last batch. */
class SentGenerations implements Collector<CounterBatch> {
  readonly isUnordered = true;
  readonly #source: Pick<CounterCalls, "table">;
  /** The sent versions. A generation whose contents were replaced is another object. */
  readonly #reported = new Map<CounterGeneration, number>();
  #changes = 0;
  /** The instances that the copy holds. */
  readonly #instances = new Set<Instance>();
  #dropCount = 0;

  constructor(source: Pick<CounterCalls, "table">) {
    this.#source = source;
  }

  isDue(): boolean {
    const { table } = this.#source;
    return table !== undefined && (table.changes !== this.#changes || table.dropCount !== this.#dropCount);
  }

  take(): CounterBatch {
    const table = this.#source.table!;
    const dropped = this.#takeDropped(table);
    const generations = this.#takeGenerations(table);
    for (const { tallies } of generations)
      for (const { counter } of tallies) this.#instances.add(table.instanceOf(counter)!);
    return { generations, dropped };
  }

  #takeDropped({ dropCount, remainders }: CounterTable): string[] {
    if (dropCount === this.#dropCount) return [];
    this.#dropCount = dropCount;
    const dropped = [...this.#instances].filter((instance) => remainders.instances.get(instance.id) !== instance);
    for (const instance of dropped) this.#instances.delete(instance);
    return dropped.map(({ id }) => id);
  }

  #takeGenerations(table: CounterTable): GenerationDelta[] {
    const changed = table.changedSince(this.#changes);
    this.#changes = table.changes;
    return changed.flatMap((generation) => {
      const { id, version, replacements } = generation;
      const sent = this.#reported.get(generation) ?? 0;
      if (this.#reported.size === MAX_REPORTED) this.#reported.clear();
      this.#reported.set(generation, version);
      // A merge of conflicting data changes the contents without a new version.
      const delta = table.deltaOf(id, sent === version ? 0 : sent);
      return delta && sent === 0 && replacements > 0 ? { ...delta, replaces: true } : (delta ?? []);
    });
  }
}
