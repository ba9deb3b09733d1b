/** Implements the public API of replicated state: checks arguments, encodes and decodes values, and delivers changes. */

import type { WideScope } from "@hearsay/mesh/scope-names";
import type { CallOptions } from "@hearsay/node/api";
import { checkScope } from "@hearsay/node/call-checks";
import { callOptions } from "@hearsay/node/call-options";
import { levelsError, NodeError } from "@hearsay/node/errors";
import type { Scope } from "@hearsay/node/serf-api";
import type { StateApi } from "hearsay/api";
import type { Aggregate, AggregateOptions } from "../../aggregates/node/aggregate-api.ts";
import { OpenAggregates } from "../../aggregates/node/open-aggregates.ts";
import type { Counter } from "../../counters/node/counter-api.ts";
import { regionError } from "../../levels/node/scope.ts";
import { reservedPrefixOf } from "./reserved-keys.ts";
import type {
  MemberState,
  NodeState,
  ScopeOptions,
  SetOptions,
  SharedChange,
  SharedEntry,
  SharedState,
  StateChange,
  StateEntry,
  StateValue,
} from "./state-api.ts";
import {
  checkAmount,
  checkCounterName,
  checkKeyName,
  checkPrefix,
  checkSharedKey,
  checkWatch,
  checkWrite,
  scopeIn,
} from "./state-checks.ts";
import type { RawChange, RawSharedChange, SharedPort, StatePort, StoredKey, StoredShared } from "./state-port.ts";
import { decodeValue, encodeValue } from "./value-codec.ts";
import { Watches } from "./watch.ts";

export class StateApiImplementation implements StateApi {
  readonly state: NodeState;
  readonly shared: SharedState;
  readonly #port: StatePort | undefined;
  readonly #aggregates: OpenAggregates | undefined;
  readonly #changes = new Watches<RawChange, StateChange>(changeFor);
  readonly #sharedChanges = new Watches<RawSharedChange, SharedChange>(sharedChangeFor);
  readonly #wideChanges = {
    region: new Watches<RawSharedChange, SharedChange>(sharedChangeFor),
    all: new Watches<RawSharedChange, SharedChange>(sharedChangeFor),
  };

  /** @param port undefined: the node has no replicated state, and all methods throw UNSUPPORTED */
  constructor(port: StatePort | undefined) {
    this.#port = port;
    this.#aggregates = port && new OpenAggregates(port);
    const needed = () => this.#needed;
    this.state = nodeState(needed, this.#changes);
    this.shared = inScope({
      zone: sharedState(needed, this.#sharedChanges),
      region: sharedState(() => this.#neededFor("region"), this.#wideChanges.region),
      all: sharedState(() => this.#neededFor("all"), this.#wideChanges.all),
    });
  }

  counter(name: string, options?: ScopeOptions): Counter {
    const port = this.#neededFor(scopeIn("counter", options));
    return counterFor(checkCounterName(name), port);
  }

  counters(options?: ScopeOptions): string[] {
    return [...this.#neededFor(scopeIn("counters", options)).counters.names()].sort();
  }

  aggregate(name: string, source: () => number | undefined, options?: AggregateOptions): Aggregate {
    if (!this.#aggregates) throw unsupported();
    return this.#aggregates.open(name, source, options);
  }

  aggregates(): string[] {
    if (!this.#aggregates) throw unsupported();
    return this.#aggregates.names();
  }

  phi(member: string): number | undefined {
    const port = this.#needed;
    port.usePhi();
    return port.phi(member);
  }

  async saveState(options?: CallOptions): Promise<void> {
    await this.#needed.saveState(callOptions("saveState", options).signal);
  }

  /** Passes the change of a member's key to all watches. */
  changed(change: RawChange): void {
    this.#changes.push(change);
  }

  sharedChanged(change: RawSharedChange): void {
    if (isReserved(change)) return;
    this.#sharedChanges.push(change);
  }

  /** Called when this number of changes was lost, of both kinds together. */
  lost(count: number): void {
    this.#changes.skip(count);
    this.#sharedChanges.skip(count);
  }

  /** Passes the change of a shared key of several zones to its watches. */
  wideChanged(scope: WideScope, change: RawSharedChange): void {
    if (!isReserved(change)) this.#wideChanges[scope].push(change);
  }

  wideLost(scope: WideScope, count: number): void {
    this.#wideChanges[scope].skip(count);
  }

  /** Called when the node has stopped: ends all watches and aggregates. */
  end(): void {
    this.#aggregates?.end();
    this.#changes.end();
    this.#sharedChanges.end();
    this.#wideChanges.region.end();
    this.#wideChanges.all.end();
  }

  get #needed(): StatePort {
    if (!this.#port) throw unsupported();
    return this.#port;
  }

  #neededFor(scope: Scope): SharedPort {
    const port = this.#needed;
    if (scope === "zone") return port;
    if (!port.wide) throw levelsError();
    const wide = port.wide[scope];
    if (!wide) throw regionError();
    return wide;
  }
}

/** Converts a change to its public form. Values are decoded each time, because receivers may keep and change them. */
export function changeFor({ member, key, before, after, isLocal, time }: RawChange): StateChange {
  return { member, key, before: decoded(before), after: decoded(after), isLocal, time };
}

export function sharedChangeFor({ writer, key, before, after, isLocal, time }: RawSharedChange): SharedChange {
  return { key, before: decoded(before), after: decoded(after), isLocal, time, writer };
}

function nodeState(port: () => StatePort, changes: Watches<RawChange, StateChange>): NodeState {
  const of = (member: () => string): MemberState => ({
    get: (key: string) => decoded(port().get(member(), key)),
    entries: (prefix = "") => sorted(port().entries(member()), prefix, entryFor),
    *scan(prefix = "", after) {
      for (const stored of sorted(port().entries(member()), prefix, itself, after)) yield entryFor(stored);
    },
    count: () => [...port().entries(member())].length,
  });
  return {
    ...of(() => port().name),
    async set(key: string, value: unknown, options?: SetOptions) {
      const { ttl, signal } = checkWrite("state.set", options);
      await port().set(checkKeyName(key), encodeValue(value, port().maxValueBytes), ttl, signal);
    },
    delete: async (key, options) => port().delete(checkKeyName(key), callOptions("state.delete", options).signal),
    // Converted to a string, because the protocol machine takes undefined for this node.
    of: (member) => of(() => String(member)),
    members: () => withKeys(port()),
    watch(wanted = "", options) {
      const from = port();
      const { prefix, initial, signal } = checkWatch("state.watch", wanted, options);
      return changes.open(prefix, initial ? presentKeys(from, prefix) : [], signal);
    },
  };
}

/** Chooses the map by the option `scope` of each call. */
function inScope(maps: Readonly<Record<Scope, SharedState>>): SharedState {
  const of = (method: string, options: ScopeOptions | undefined) => maps[scopeIn(method, options)];
  return {
    get: (key: string, options?: ScopeOptions) => of("shared.get", options).get(key),
    entries: (prefix?: string, options?: ScopeOptions) => of("shared.entries", options).entries(prefix),
    scan: (prefix, after, options) => of("shared.scan", options).scan(prefix, after),
    count: (options) => of("shared.count", options).count(),
    set: async (key: string, value: StateValue, options?: SetOptions & ScopeOptions) =>
      maps[checkScope(options?.scope)].set(key, value, options),
    delete: async (key, options) => maps[checkScope(options?.scope)].delete(key, options),
    watch: (prefix, options) => maps[checkScope(options?.scope)].watch(prefix, options),
  };
}

function sharedState(port: () => SharedPort, changes: Watches<RawSharedChange, SharedChange>): SharedState {
  return {
    get: (key: string) => (isReserved({ key }) ? undefined : decoded(port().getShared(key)?.value)),
    entries: (prefix = "") => sorted(sharedKeys(port()), prefix, sharedEntryFor),
    *scan(prefix = "", after) {
      for (const stored of sorted(sharedKeys(port()), prefix, itself, after)) yield sharedEntryFor(stored);
    },
    count: () => sharedKeys(port()).length,
    async set(key: string, value: unknown, options?: SetOptions) {
      const { ttl, signal } = checkWrite("shared.set", options);
      await port().setShared(checkSharedKey(key), encodeValue(value, port().maxValueBytes), ttl, signal);
    },
    delete: async (key, options) =>
      port().deleteShared(checkSharedKey(key), callOptions("shared.delete", options, ["scope", "signal"]).signal),
    watch(wanted = "", options) {
      const from = port();
      const { prefix, initial, signal } = checkWatch("shared.watch", wanted, options);
      return changes.open(prefix, initial ? presentShared(from, prefix) : [], signal);
    },
  };
}

function counterFor(name: string, port: SharedPort): Counter {
  return {
    name,
    async add(amount = 1, options) {
      const { ttl, signal } = checkWrite("counter.add", options);
      await port.add(name, checkAmount(amount), ttl, signal);
    },
    delete: async (options) => port.deleteCounter(name, callOptions("counter.delete", options).signal),
    value: () => port.counters.value(name),
    contribution: (member = port.name) => port.counters.contribution(member, name),
  };
}

function withKeys(port: StatePort): string[] {
  const names: string[] = [];
  for (const owner of port.owners()) {
    for (const _ of port.entries(owner)) {
      names.push(owner);
      break;
    }
  }
  return names.sort();
}

/** The shared keys, without reserved ones. */
function sharedKeys(port: SharedPort): StoredShared[] {
  return Array.from(port.sharedEntries()).filter((stored) => !isReserved(stored));
}

/** Whether the shared key belongs to Hearsay itself. */
export function isReserved({ key }: { readonly key: string }): boolean {
  return typeof key === "string" && reservedPrefixOf(key) !== undefined;
}

/** The existing keys as changes whose `before` is undefined. */
function presentKeys(port: StatePort, prefix: string): RawChange[] {
  const time = port.date();
  return withKeys(port).flatMap((member) =>
    sorted(port.entries(member), prefix, ({ key, value }) => {
      return { member, key, before: undefined, after: value, isLocal: member === port.name, time };
    }),
  );
}

function presentShared(port: SharedPort, prefix: string): RawSharedChange[] {
  const time = port.date();
  return sorted(sharedKeys(port), prefix, ({ key, value, writer }) => {
    return { key, before: undefined, after: value, isLocal: writer === port.name, time, writer };
  });
}

function sorted<S extends StoredKey, T>(
  stored: Iterable<S>,
  prefix: unknown,
  make: (one: S) => T,
  after: string | undefined = undefined,
): T[] {
  const wanted: S[] = [];
  const checked = checkPrefix(prefix);
  for (const one of stored) {
    if (one.key.startsWith(checked) && (after === undefined || one.key > after)) wanted.push(one);
  }
  return wanted.sort((a, b) => (a.key < b.key ? -1 : 1)).map(make);
}

const itself = <S>(stored: S): S => stored;

function sharedEntryFor({ key, value, writer, ms }: StoredShared): SharedEntry {
  return { key, value: decodeValue(value), writer, time: new Date(ms) };
}

function entryFor({ key, value }: StoredKey): StateEntry {
  return { key, value: decodeValue(value) };
}

function decoded(stored: Uint8Array | undefined): StateValue | undefined {
  return stored && decodeValue(stored);
}

function unsupported(): NodeError {
  return new NodeError(
    "UNSUPPORTED",
    "this node has no replicated state: it was started with state: false, or a protocol below 3",
  );
}
