/**
 * Collects the changes of replicated state that the worker has not sent to the main thread yet. Its size is bounded: for keys
 * it stores only the names of the changed ones, for counters the version sent of each generation. Values, phi and aggregates
 * are read when a batch is created.
 */

import type { GenerationDelta } from "../../counters/protocol/counter-generation.ts";
import type { CounterTable } from "../../counters/protocol/counter-table.ts";
import type { StateListener } from "./state-calls.ts";
import type { RawChange, RawSharedChange, StatePort } from "./state-port.ts";
import { type PlainReading, type SharedUpdate, type StateBatch, sharedNow } from "./state-protocol.ts";

/** Time between two updates of phi and aggregates: ms. */
const PERIOD_MS = 1000;

/** The source of the present data when a batch is created. */
export interface StateSource {
  readonly calls: Pick<StatePort, "get" | "entries" | "owners" | "getShared" | "sharedEntries" | "phi" | "reading">;
  /** Names of the other members, which may have a phi. */
  members(): Iterable<string>;
}

export class StateMirror implements StateListener {
  readonly #onUpdates: () => void;
  /** Changed keys by owner. */
  readonly #keys = new Map<string, Set<string>>();
  /** Changed shared keys, with the last writer of each. */
  readonly #shared = new Map<string, string>();
  readonly #aggregates = new Set<string>();
  #generations: SentGenerations | undefined;
  /** Whether the next batch must contain everything: it is the first one, or changes were lost. */
  #isWhole = true;
  #periodAt = Number.NEGATIVE_INFINITY;
  /** The phi of all members that have one, if the next batch contains it. */
  #phis: StateBatch["phis"];
  #areReadingsDue = false;
  #hadPhis = false;

  /** @param onUpdates called when there are changes to send */
  constructor(onUpdates: () => void) {
    this.#onUpdates = onUpdates;
  }

  changed({ member, key }: RawChange): void {
    const keys = this.#keys.get(member);
    if (keys) keys.add(key);
    else this.#keys.set(member, new Set([key]));
    this.#onUpdates();
  }

  sharedChanged({ key, writer }: RawSharedChange): void {
    this.#shared.set(key, writer);
    this.#onUpdates();
  }

  lost(): void {
    this.#isWhole = true;
    this.#onUpdates();
  }

  opened(aggregate: string): void {
    this.#aggregates.add(aggregate);
  }

  closed(aggregate: string): void {
    this.#aggregates.delete(aggregate);
  }

  /** Connects the counters, which exist after the start of the node. */
  attach(counters: CounterTable): void {
    this.#generations = new SentGenerations(counters);
  }

  /**
   * Called after the protocol machine was drained.
   * @param now monotonic ms
   */
  drained(now: number, source: StateSource): void {
    if (now - this.#periodAt >= PERIOD_MS) {
      this.#periodAt = now;
      const phis = phisOf(source);
      // An empty list is only sent if the last one was not empty.
      if (phis.length > 0 || this.#hadPhis) this.#phis = phis;
      this.#areReadingsDue = this.#aggregates.size > 0;
    }
    if (!this.empty) this.#onUpdates();
  }

  get empty(): boolean {
    const isIdle = !this.#isWhole && !this.#phis && !this.#areReadingsDue && !this.#generations?.isBehind;
    return isIdle && this.#keys.size + this.#shared.size === 0;
  }

  /** Returns all changes since the last call. */
  take(source: StateSource): StateBatch {
    const { calls } = source;
    const isWhole = this.#isWhole;
    const batch: StateBatch = {
      isWhole,
      keys: isWhole ? allKeys(calls) : this.#changedKeys(calls),
      shared: isWhole
        ? allShared(calls)
        : Array.from(this.#shared, ([key, writer]) => sharedUpdate(calls, key, writer)),
      generations: this.#generations?.take() ?? [],
      phis: this.#phis,
      readings: this.#areReadingsDue ? this.#readings(calls) : [],
    };
    if (this.#phis) this.#hadPhis = this.#phis.length > 0;
    this.#keys.clear();
    this.#shared.clear();
    this.#isWhole = false;
    this.#phis = undefined;
    this.#areReadingsDue = false;
    return batch;
  }

  #changedKeys(calls: StateSource["calls"]): StateBatch["keys"] {
    return Array.from(this.#keys).flatMap(([owner, keys]) =>
      Array.from(keys, (key) => [owner, key, calls.get(owner, key)] as const),
    );
  }

  #readings(calls: StateSource["calls"]): PlainReading[] {
    const at = sharedNow();
    return Array.from(this.#aggregates).flatMap((name) => {
      const reading = calls.reading(name);
      return reading ? [{ name, reading, at }] : [];
    });
  }
}

/**
 * The version and the checksum that were sent of each counter generation. The checksum is needed because a merge of conflicting
 * data can change the content without a new version. False contents may have been replaced, too.
 */
class SentGenerations {
  readonly #table: CounterTable;
  readonly #reported = new Map<string, { version: number; content: number; replacements: number }>();
  #checksums: Uint32Array;

  constructor(table: CounterTable) {
    this.#table = table;
    this.#checksums = new Uint32Array(table.checksums().length);
  }

  get isBehind(): boolean {
    return this.#table.checksums().some((checksum, i) => checksum !== this.#checksums[i]);
  }

  take(): GenerationDelta[] {
    const checksums = this.#table.checksums();
    const updates: GenerationDelta[] = [];
    for (const [bucket, checksum] of checksums.entries()) {
      if (checksum === this.#checksums[bucket]) continue;
      for (const id of this.#table.idsOf(bucket)) {
        const delta = this.#deltaOf(id);
        if (!delta) continue;
        updates.push(delta);
        const { replacements } = this.#table.generation(id)!;
        this.#reported.set(id, { version: delta.to, content: this.#table.contentOf(id), replacements });
      }
    }
    this.#checksums = checksums;
    // Remove the generations that the table no longer has.
    if (this.#reported.size > 2 * this.#table.generations + 1000)
      for (const id of this.#reported.keys()) if (this.#table.versionOf(id) === 0) this.#reported.delete(id);
    return updates;
  }

  #deltaOf(id: string): GenerationDelta | undefined {
    const { version, content, replacements } = this.#reported.get(id) ?? { version: 0, content: 0, replacements: 0 };
    if (this.#table.generation(id)?.replacements !== replacements) {
      const delta = this.#table.deltaOf(id, 0);
      return delta && { ...delta, replaces: true };
    }
    const isOther = this.#table.versionOf(id) === version && this.#table.contentOf(id) !== content;
    return this.#table.deltaOf(id, isOther ? 0 : version);
  }
}

function allKeys(calls: StateSource["calls"]): StateBatch["keys"] {
  return Array.from(calls.owners()).flatMap((owner) =>
    Array.from(calls.entries(owner), ({ key, value }) => [owner, key, value] as const),
  );
}

function allShared(calls: StateSource["calls"]): SharedUpdate[] {
  return Array.from(calls.sharedEntries(), ({ key, value, writer, ms }) => ({ key, value, writer, ms }));
}

function sharedUpdate(calls: StateSource["calls"], key: string, writer: string): SharedUpdate {
  return calls.getShared(key) ?? { key, value: undefined, writer, ms: 0 };
}

function phisOf({ calls, members }: StateSource): (readonly [string, number])[] {
  const phis: (readonly [string, number])[] = [];
  for (const member of members()) {
    const phi = calls.phi(member);
    if (phi !== undefined) phis.push([member, phi]);
  }
  return phis;
}
