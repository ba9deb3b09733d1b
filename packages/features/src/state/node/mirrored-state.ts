/**
 * The main thread's copy of the worker's replicated state, so that reading is synchronous. All other calls are messages to the
 * worker. The changes of a call are in the copy when the call resolves. Several changes of a key in quick succession arrive as
 * one.
 */

import type { WideScope } from "@hearsay/mesh/scope-names";
import { remoteMethod } from "@hearsay/node/isolate/remote-method";
import type { AggregateReading } from "../../aggregates/node/aggregate-api.ts";
import { CounterInstances } from "../../counters/protocol/counter-instances.ts";
import { CounterTable } from "../../counters/protocol/counter-table.ts";
import type { StateListener } from "./state-calls.ts";
import type {
  AggregateTerms,
  RawChange,
  RawSharedChange,
  StateCommands,
  StatePort,
  StoredKey,
  StoredShared,
} from "./state-port.ts";
import { type PlainReading, type StateBatch, type StateCallArgs, sharedNow } from "./state-protocol.ts";

/** Shortest time between two calls of an aggregate's source: ms. */
const LEAST_ASK_MS = 20;
/** Time between two removals of deleted and expired counters: ms. */
const DROP_EVERY_MS = 60_000;

type WideMirrors = Readonly<Partial<Record<WideScope, MirroredState>>>;

/** The connection to the worker. */
export interface StateLink {
  readonly name: string;
  readonly maxValueBytes: number;
  /** @throws NodeError CLOSED, LEFT */
  requireOpen(): void;
  /** Sends a command and waits for the answer. Rejects as the command does. */
  call(command: keyof StateCommands, args: readonly unknown[], signal: AbortSignal | undefined): Promise<unknown>;
  /** The mirrors of the shared data of several zones. */
  readonly wide?: WideMirrors | undefined;
  /** Sends a call that has no answer. */
  notify<K extends keyof StateCallArgs>(method: K, args: StateCallArgs[K]): void;
}

interface Source {
  readonly ask: () => number | undefined;
  readonly timer: NodeJS.Timeout;
  reported: number | undefined;
}

export class MirroredState implements StatePort {
  readonly set = this.#remote("set");
  readonly delete = this.#remote("delete");
  readonly setShared = this.#remote("setShared");
  readonly deleteShared = this.#remote("deleteShared");
  readonly add = this.#remote("add");
  readonly deleteCounter = this.#remote("deleteCounter");
  readonly saveState = this.#remote("saveState");
  readonly name: string;
  readonly maxValueBytes: number;
  readonly wide: WideMirrors | undefined;
  /** A copy of the worker's counters by generation. The main thread adds nothing to it. */
  readonly counters: CounterInstances;
  readonly #link: StateLink;
  readonly #maps = new Map<string, Map<string, Uint8Array>>();
  readonly #shared = new Map<string, StoredShared>();
  readonly #readings = new Map<string, PlainReading>();
  readonly #sources = new Map<string, Source>();
  #phis: ReadonlyMap<string, number> = new Map();
  #droppedAt = 0;
  #usesPhi = false;

  constructor(link: StateLink) {
    this.name = link.name;
    this.maxValueBytes = link.maxValueBytes;
    this.wide = link.wide;
    this.#link = link;
    // No limits of its own, because the worker has applied them. No process has the generation 0.
    const table = new CounterTable({
      writer: link.name,
      counterGeneration: 0,
      maxCounters: 0xffff,
      maxGenerations: Number.POSITIVE_INFINITY,
    });
    this.counters = new CounterInstances(table, (key) => this.#shared.get(key)?.value, Date.now);
    table.isVoid = (name) => this.counters.isVoid(name);
  }

  requireOpen(): void {
    this.#link.requireOpen();
  }

  date(): Date {
    return new Date();
  }

  get(owner: string, key: string): Uint8Array | undefined {
    return this.#maps.get(owner)?.get(key);
  }

  entries(owner: string): StoredKey[] {
    return Array.from(this.#maps.get(owner) ?? [], ([key, value]) => ({ key, value }));
  }

  owners(): Iterable<string> {
    return this.#maps.keys();
  }

  getShared(key: string): StoredShared | undefined {
    return this.#shared.get(key);
  }

  sharedEntries(): Iterable<StoredShared> {
    return this.#shared.values();
  }

  phi(member: string): number | undefined {
    return member === this.name ? 0 : this.#phis.get(member);
  }

  get usesPhi(): boolean {
    return this.#usesPhi;
  }

  usePhi(): void {
    if (this.#usesPhi) return;
    this.#usesPhi = true;
    this.#link.notify("usePhi", []);
  }

  reading(aggregate: string): AggregateReading | undefined {
    const known = this.#readings.get(aggregate);
    return known && { ...known.reading, age: known.reading.age + sharedNow() - known.at };
  }

  /** Calls the source in this thread, once a round. The worker uses the latest value that it has received. */
  openAggregate(name: string, source: () => number | undefined, terms: AggregateTerms): void {
    const reported = source();
    // The source may have closed the node.
    this.#link.requireOpen();
    this.#link.notify("openAggregate", [name, terms, reported]);
    const timer = setInterval(() => this.#ask(name), Math.max(terms.roundMs, LEAST_ASK_MS)).unref();
    this.#sources.set(name, { ask: source, timer, reported });
  }

  closeAggregate(name: string): void {
    clearInterval(this.#sources.get(name)?.timer);
    this.#sources.delete(name);
    this.#readings.delete(name);
    this.#link.notify("closeAggregate", [name]);
  }

  /** Applies a batch. Returns a function that reports its changes, to be called when the whole batch can be read. */
  apply(batch: StateBatch): (listener: StateListener) => void {
    const time = this.date();
    const changes = [...(batch.isWhole ? this.#missing(batch) : []), ...batch.keys].flatMap(([owner, key, value]) =>
      this.#put(owner, key, value, time),
    );
    const shared = [...(batch.isWhole ? this.#missingShared(batch) : []), ...batch.shared].flatMap((one) =>
      this.#putShared(one, time),
    );
    const { table } = this.counters;
    for (const generation of batch.generations) {
      if (generation.replaces) table.replace(generation);
      else table.merge(generation);
    }
    if (Date.now() - this.#droppedAt >= DROP_EVERY_MS) {
      this.#droppedAt = Date.now();
      table.drop();
    }
    if (batch.phis) this.#phis = new Map(batch.phis);
    for (const reading of batch.readings)
      if (this.#sources.has(reading.name)) this.#readings.set(reading.name, reading);
    return (listener) => {
      for (const change of changes) listener.changed(change);
      for (const change of shared) listener.sharedChanged(change);
    };
  }

  /** Called when a member was forgotten. As in the worker, its additions remain in the counters without its name. */
  forget(member: string): void {
    this.counters.table.compact(member);
  }

  #remote<K extends keyof StateCommands>(command: K): StateCommands[K] {
    return remoteMethod((args, signal) => this.#link.call(command, args, signal));
  }

  #ask(name: string): void {
    const source = this.#sources.get(name);
    const value = source?.ask();
    if (!source || Object.is(value, source.reported)) return;
    source.reported = value;
    this.#link.notify("aggregateValue", [name, value]);
  }

  #put(member: string, key: string, after: Uint8Array | undefined, time: Date): RawChange[] {
    const map = this.#maps.get(member) ?? new Map<string, Uint8Array>();
    const before = map.get(key);
    if (after) this.#maps.set(member, map.set(key, after));
    else map.delete(key);
    if (map.size === 0) this.#maps.delete(member);
    if (sameValue(before, after)) return [];
    return [{ member, key, before, after, isLocal: member === this.name, time }];
  }

  #putShared(update: StateBatch["shared"][number], time: Date): RawSharedChange[] {
    const { key, value: after, writer, ms } = update;
    const before = this.#shared.get(key)?.value;
    if (after) this.#shared.set(key, { key, value: after, writer, ms });
    else this.#shared.delete(key);
    if (!before && !after) return [];
    return [{ key, before, after, writer, isLocal: writer === this.name, time }];
  }

  #missing(batch: StateBatch): [owner: string, key: string, value: undefined][] {
    const there = new Set(batch.keys.map(([owner, key]) => JSON.stringify([owner, key])));
    return Array.from(this.#maps).flatMap(([owner, map]) =>
      Array.from(map.keys())
        .filter((key) => !there.has(JSON.stringify([owner, key])))
        .map((key) => [owner, key, undefined] as [string, string, undefined]),
    );
  }

  #missingShared(batch: StateBatch): StateBatch["shared"] {
    const there = new Set(batch.shared.map(({ key }) => key));
    return Array.from(this.#shared.values())
      .filter(({ key }) => !there.has(key))
      .map(({ key, writer }) => ({ key, value: undefined, writer, ms: 0 }));
  }
}

function sameValue(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === b || (a !== undefined && b !== undefined && Buffer.compare(a, b) === 0);
}
