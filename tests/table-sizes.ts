/**
 * Sizes of the arrays, queues, maps, sets and dictionaries that an object refers to, directly or not. With these sizes a test
 * can notice a table that only grows. Private fields are read through V8's inspector.
 */

import { type Runtime, Session } from "node:inspector";
import type { HashTree } from "../packages/features/src/state/protocol/codec/hash-tree.ts";

/** Tables that may grow up to a limit, because they are cleaned only there. The limit is the most entries of one instance. */
export const limitedTables: ReadonlyMap<string, number> = new Map([
  ["Absences.#ends", 64], // MAX_ENDED
  ["Account.spent", 1201], // windowMs / promptMs
  ["AnswerableQueries.#waiting", 16_384], // maxOpenAnswers
  ["ChangeLog.#names", 2 * 4096], // KEPT_CHANGES
  ["ChannelLog.#messages", 2 * 16_384], // MAX_MESSAGES, and as many slots of dropped messages
  ["Checks.#checks", 1024], // maxChecked
  ["Checks.#names", 1024],
  ["ClosedChannels.#places", 16_384], // maxClosed
  ["ClosedChannels.#places[].marks", 32], // maxMarks
  ["DeletionRecord.#byId", 16_384], // maxDeletions
  ["DeletionRecord.#lines", 16_384],
  ["DeletionRecord.tree", 16_384],
  ["CounterDigests.#recent", 64], // bucketCount
  ["CounterDigests.#recent[]", 256], // maxRecent
  ["CounterNumbers.#free", 2 ** 20], // maxNames; new names take these numbers first
  ["CounterSync.#pulled", 64], // bucketCount
  ["CounterTransfers.#told", 64], // maxTold
  ["Departures.#times", 64], // maxTimes
  ["EvidenceLog.#byName", 4096], // maxNames
  ["EvidenceLog.#byName[]", 64], // evidencePerMember
  ["EvidenceLog.#byName[][]: fields", 12], // the largest kind of evidence
  ["ExtensionList.#byClass", 32], // one for each class of extension
  ["Fifo: unused slots", 1024], // in a queue of up to 1,024 items
  ["CounterTable.#buckets", 64], // bucketCount
  ["Gossip.#turns", 6], // twice gossipNodes
  ["KnownPeers.#seenAt", 64], // maxPeers
  ["Lateness.#stalls", 1201], // keptMs / minStallMs
  ["Lateness.#stalls[]: fields", 2],
  ["LinkTable.#peers", 1024], // maxPeers
  ["LinkTable.#probes", 5], // keptProbes
  ["LongAbsences.#failed", 4096], // maxFailed
  ["MessageQueue: unused slots", 256], // in a queue of up to 256 messages
  ["OwnLink.#roundTrips", 256], // maxHolders
  ["OwnList.#log", 2 * 2 + 64], // `compact`, for a node with up to two subscriptions
  ["Prober.#failed.relays", 3], // indirectChecks
  ["RateLimiter.#causes", 1000], // defaultMaxCauses
  ["RecentIntents.#intents", 8192], // maxRecentIntents
  ["RpcConnection.#feeds", 1024], // MAX_STOPPED, for a client without open streams
  ["RpcConnection.#stopped", 1024],
  ["SenderLog.#marks", 32], // maxMarks
  ["Shared.counters.drops: fields", 64], // one for each `DropReason`
  ["Table.#recent", 256], // MAX_CHANGES of the cache
  ["Table.#released.keys", 256],
  ["Table.#released.keys[]", 2], // a hash and a version
  ["TokenBucket.#taken", 16], // the peers of one second, in a pool of up to 16 nodes
  ["Tombstones.#byName", 4096], // maxTombstones
  ["UnsettledWrites.partners", 3], // maxPartners
  ["Vivaldi.#shown.vec", 8], // dimensions; a copy that exists only at times
  ["ZoneReport.#failures", 16], // maxFailures
  ["ZoneTable.#zones[].summaries[].summary.failures", 16],
  ["ZoneTable.#zones[].departed.summary.failures", 16],
  ["UnreachedSeeds.#reached", 1024], // MAX_REACHED
  ["StreamPace.#fastestMs", 32], // maxPeers
  ["StreamPace.#roundTripMs", 32],
  ["StreamPace.#chunks", 32],
  ["StreamPace.#observedAt", 5], // one for each `Observation`
]);

/**
 * General containers, each with the field that has its items. A container counts under the name of its owner's field, as a
 * `Map` does. Its unused slots count as a table of the container's class.
 */
const containers = new Map([
  ["AsyncQueue", "#buffer"],
  ["Fifo", "#items"],
  ["MessageQueue", "#waiting"],
  ["NameMap", "#values"],
]);

/**
 * The present sizes by class and field, such as `Exchanges.#open`. Tables of several instances are added up. Only the
 * largest instance counts for limited tables, unused slots, and the fields of plain objects.
 * @param isLeftOut whether to ignore an object and what only it refers to
 * @param readsClosures whether to follow the variables that functions have captured
 */
export function tableSizes(
  root: object,
  isLeftOut: (value: object) => boolean = () => false,
  readsClosures = false,
): Map<string, number> {
  const sizes = new Map<string, number>();
  const seen = new Set<object>();
  const open: [value: unknown, name: string][] = [[root, ""]];
  const fieldsOf = new FieldReader();

  function countLargest(name: string, size: number): void {
    sizes.set(name, Math.max(sizes.get(name) ?? 0, size));
  }

  function addTable(name: string, size: number, items: Iterable<unknown>): void {
    if (limitedTables.has(name)) countLargest(name, size);
    else sizes.set(name, (sizes.get(name) ?? 0) + size);
    for (const item of items) open.push([item, `${name}[]`]);
  }

  function addInstance(instance: object, className: string, name: string): void {
    for (const [field, held] of fieldsOf.read(instance)) {
      if (field !== containers.get(className)) open.push([held, `${className}.${field}`]);
      else if (!Array.isArray(held)) open.push([held, name]);
      else {
        const size = Number(Reflect.get(instance, "size") ?? Reflect.get(instance, "length"));
        addTable(name, size, held);
        countLargest(`${className}: unused slots`, held.length - size);
      }
    }
  }

  for (let next = open.pop(); next; next = open.pop()) {
    const [value, name] = next;
    if (typeof value === "function" && readsClosures && !seen.has(value)) {
      seen.add(value);
      for (const [variable, held] of fieldsOf.captured(value)) open.push([held, `closure.${variable}`]);
    }
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(value) || seen.has(value)) continue;
    seen.add(value);
    if (isLeftOut(value)) continue;
    const className = classNameOf(value);
    if (Array.isArray(value)) addTable(name, value.length, value);
    else if (value instanceof Set) addTable(name, value.size, value);
    else if (value instanceof Map) addTable(name, value.size, [...value.keys(), ...value.values()]);
    // A limited hash tree must not hide the growth of the others.
    else if (className === "HashTree" && limitedTables.has(name)) countLargest(name, (value as HashTree).count(0));
    else if (className !== "Object") addInstance(value, className, name);
    else {
      const fields = Object.entries(value);
      // A plain object may be a dictionary.
      countLargest(`${name}: fields`, fields.length);
      for (const [field, held] of fields) open.push([held, `${name}.${field}`]);
    }
  }
  fieldsOf.close();
  return sizes;
}

/** Describes each table that is larger than its limit. */
export function exceededLimits(sizes: ReadonlyMap<string, number>, limits = limitedTables): string[] {
  return [...limits]
    .filter(([name, limit]) => (sizes.get(name) ?? 0) > limit)
    .map(([name, limit]) => `${name} has ${sizes.get(name)} entries, but its limit is ${limit}`);
}

function classNameOf(value: object): string {
  const kind: unknown = value.constructor;
  // The bundler numbers classes whose names are equal.
  return typeof kind === "function" ? kind.name.replace(/\$\d+$/, "") : "Object";
}

/** Reads the fields of an object, private ones too. */
class FieldReader {
  readonly #session = new Session();
  /** Where the inspector finds objects, and leaves those that it has found. */
  readonly #shared: { object?: object; held?: unknown[] } = {};

  constructor() {
    this.#session.connect();
    Object.assign(globalThis, { fieldReader: this.#shared });
  }

  read(object: object): [name: string, value: unknown][] {
    const id = this.#idOf(object);
    const { result, privateProperties = [] } = this.#properties(id);
    return this.#values(id, [...result, ...privateProperties]);
  }

  /** The variables of the functions and blocks around a function. */
  captured(fn: object): [name: string, value: unknown][] {
    const id = this.#idOf(fn);
    const list = this.#properties(id).internalProperties?.find(({ name }) => name === "[[Scopes]]")?.value?.objectId;
    if (!list) return [];
    const scopes = this.#properties(list).result.filter(({ value }) =>
      /^(Closure|Block)/.test(value?.description ?? ""),
    );
    const variables = scopes.map(({ value }) => this.#properties(value!.objectId!).result);
    // The outermost function is the wrapper of a module. Vitest turns imports into variables.
    return this.#values(id, variables.slice(0, -1).flat()).filter(([name]) => !name.startsWith("__vite"));
  }

  #idOf(object: object): string {
    this.#shared.object = object;
    return this.#post<Runtime.EvaluateReturnType>("Runtime.evaluate", { expression: "fieldReader.object" }).result
      .objectId!;
  }

  #properties(objectId: string) {
    return this.#post<Runtime.GetPropertiesReturnType & { readonly privateProperties?: Runtime.PropertyDescriptor[] }>(
      "Runtime.getProperties",
      { objectId, ownProperties: true },
    );
  }

  #values(objectId: string, properties: Runtime.PropertyDescriptor[]): [name: string, value: unknown][] {
    this.#shared.held = [];
    const fields = properties.filter(({ name, value }) => value?.objectId && name !== "__proto__");
    this.#post("Runtime.callFunctionOn", {
      objectId,
      functionDeclaration: "function (...values) { fieldReader.held = values; }",
      arguments: fields.map(({ value }) => ({ objectId: value!.objectId })),
    });
    return fields.map(({ name }, i) => [name, this.#shared.held![i]]);
  }

  close(): void {
    this.#post("Runtime.releaseObjectGroup", { objectGroup: "" });
    this.#session.disconnect();
    Reflect.deleteProperty(globalThis, "fieldReader");
  }

  /** The answer comes within the call, because the inspector is in this thread. */
  #post<T>(method: string, params: object): T {
    let answer: T | undefined;
    this.#session.post(method, params, (error: Error | null, result?: object) => {
      if (error) throw new Error(`${method}: ${error.message}`);
      answer = result as T;
    });
    return answer!;
  }
}
