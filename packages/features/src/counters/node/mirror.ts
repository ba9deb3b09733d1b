/** The main thread's copy of the worker's counters in one scope, by generation, so that reading is synchronous. */

import type { Collector, Copy, Link } from "@hearsay/node/port/feature";
import { stateFeature } from "../../state/node/feature.ts";
import { CounterInstances } from "../protocol/endings/counter-instances.ts";
import type { CounterGeneration, GenerationDelta } from "../protocol/table/counter-generation.ts";
import { CounterTable } from "../protocol/table/counter-table.ts";
import type { CounterCalls, CounterPort } from "./counter-calls.ts";

/** Time between two removals of deleted and expired counters: ms. */
const DROP_EVERY_MS = 60_000;
/** Maximum number of generations whose sent version is kept. Any other generation is sent whole when it changes. */
const MAX_REPORTED = 8192;

interface CounterBatch {
  readonly generations: readonly GenerationDelta[];
  /** The worker has removed counts that would return with the end of their deletion's record. The copy must remove them, too. */
  readonly hasErased: boolean;
}

export const collect = (source: Pick<CounterCalls, "table">) => new SentGenerations(source);

export function copy(link: Link): (CounterPort & Copy<CounterBatch>) | undefined {
  const { kind, name } = link.scope;
  const state = link.port(stateFeature, kind);
  if (!state) return undefined;
  // No limits of its own, because the worker has applied them. No process has the generation 0.
  const limits = { maxCounters: 0xffff, maxGenerations: Number.POSITIVE_INFINITY };
  const table = new CounterTable({ writer: name, counterGeneration: 0, ...limits });
  const counters = new CounterInstances(table, (key) => state.getShared(key)?.value, Date.now);
  table.isVoid = (counter) => counters.isVoid(counter);
  table.makeRoom = () => counters.dropExpired();
  const calls = link.calls<CounterCalls>();
  let droppedAt = 0;
  return {
    name,
    counters,
    add: calls.add,
    delete: calls.delete,
    apply({ generations, hasErased }) {
      if (hasErased) droppedAt = 0;
      for (const generation of generations) {
        if (generation.replaces) table.replace(generation);
        // The copy may have dropped a generation before the worker, so an apparent gap has only void tallies.
        else table.merge({ ...generation, from: 0 });
      }
    },
    report() {
      if (Date.now() - droppedAt < DROP_EVERY_MS) return;
      droppedAt = Date.now();
      table.drop();
    },
    // As in the worker, the additions of a forgotten member remain without its name.
    forget: (member) => kind === "zone" && table.compact(member),
  };
}

/** Collects the generations that have changed since the last batch. */
class SentGenerations implements Collector<CounterBatch> {
  readonly #source: Pick<CounterCalls, "table">;
  /** The sent versions. A generation whose contents were replaced is another object. */
  readonly #reported = new Map<CounterGeneration, number>();
  #changes = 0;
  #erasures = 0;

  constructor(source: Pick<CounterCalls, "table">) {
    this.#source = source;
  }

  isDue(): boolean {
    const { table } = this.#source;
    return table !== undefined && (table.changes !== this.#changes || table.erasures !== this.#erasures);
  }

  take(): CounterBatch {
    const table = this.#source.table!;
    const hasErased = table.erasures !== this.#erasures;
    this.#erasures = table.erasures;
    return { generations: this.#takeGenerations(table), hasErased };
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
