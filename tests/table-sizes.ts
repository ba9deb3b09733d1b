/**
 * Sizes of the tables inside an object: its arrays, maps and sets, those of its private fields too, and of everything that it
 * refers to. With them a test can notice a table that only grows. Private fields are read through V8's inspector.
 */
import { type Runtime, Session } from "node:inspector";

/** Tables with a limit in numbers, below which they are not cleaned. */
export const limitedTables = new Set([
  "AnswerableQueries.#waiting",
  // At most `maxMarks` (32) for each of `maxClosed` channels.
  "ClosedChannels.#places[].marks",
  "Checks.#checks",
  "Checks.#names",
  "EvidenceLog.#byName",
  "EvidenceLog.#byName[]",
  "Fifo.#items",
  "GenerationBuckets.#buckets",
  "MessageQueue.#waiting",
  // `OwnList.compact` shortens it beyond twice the number of subscriptions plus 64.
  "OwnList.#log",
  "RpcConnection.#feeds",
  "RpcConnection.#stopped",
  "Supply.#sent",
  "TokenBucket.#taken",
  "Vivaldi.#shown.vec",
]);

/**
 * The present sizes by class and field, such as `Exchanges.#open`. Tables of several instances are added up.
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
  const count = (name: string, size: number) => sizes.set(name, (sizes.get(name) ?? 0) + size);
  for (let next = open.pop(); next; next = open.pop()) {
    const [value, name] = next;
    if (typeof value === "function" && readsClosures && !seen.has(value)) {
      seen.add(value);
      for (const [variable, held] of fieldsOf.captured(value)) open.push([held, `closure.${variable}`]);
    }
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(value) || seen.has(value)) continue;
    seen.add(value);
    if (isLeftOut(value)) continue;
    if (Array.isArray(value)) {
      count(name, value.length);
      for (const item of value) open.push([item, `${name}[]`]);
    } else if (value instanceof Map || value instanceof Set) {
      count(name, value.size);
      for (const item of value.values()) open.push([item, `${name}[]`]);
    } else {
      const kind: unknown = value.constructor;
      const isPlain = typeof kind !== "function" || kind === Object;
      const fields = isPlain ? Object.entries(value) : fieldsOf.read(value);
      for (const [field, held] of fields) open.push([held, `${isPlain ? name : kind.name}.${field}`]);
    }
  }
  fieldsOf.close();
  return sizes;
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
