/** Client calls for replicated state, counters and aggregates. Only Hearsay agents support them. */

import type { Calls } from "@hearsay/agent/rpc/client/calls";
import { RpcError } from "@hearsay/agent/rpc/client/rpc-error";
import { MAX_SENT_VALUE_BYTES } from "@hearsay/agent/rpc/value-splitter";
import type { CallOptions, Scope, ScopeOptions, StateValue } from "@hearsay/node";
import type { MsgpackInput } from "@hearsay/wire";
import type { AggregateParams, AggregateView } from "../../aggregates/agent/agent-aggregates.ts";
import { decodeAggregates } from "../../aggregates/agent/aggregate-messages.ts";
import { type CounterRecord, decodeCounters } from "../../counters/agent/counter-commands.ts";
import {
  decodeStateChange,
  decodeStatePage,
  decodeStateRecord,
  type StateChangeRecord,
  type StatePage,
  type StateRecord,
  valueBody,
} from "./state-messages.ts";

/** The fields of a value in a request. Throws REFUSED if no request can hold it. */
export function sentValue(value: StateValue): Readonly<Record<string, MsgpackInput>> {
  const sent = valueBody(value);
  const bytes = Buffer.byteLength((sent.Json ?? sent.Bytes) as string | Uint8Array);
  if (bytes > MAX_SENT_VALUE_BYTES) {
    throw new RpcError("REFUSED", `a value of ${bytes} bytes is too large: a request takes ${MAX_SENT_VALUE_BYTES}`);
  }
  return sent;
}

/** Selects the owner of the keys. */
export interface StateSelector {
  /** Shared keys instead of a member's own. Default false. */
  readonly shared?: boolean;
  /**
   * `"all"`: the shared keys of all zones, `"region"`: those of the agent's region, whatever `shared` says. Agents of earlier versions
   * answer `Unsupported command`. Default `"zone"`.
   */
  readonly scope?: Scope;
  /** Name of the member. Default: the agent itself for single keys, all members for `list` and `watch`. */
  readonly member?: string;
}

/** Selects several keys. */
export interface StateChoice extends StateSelector {
  /** Only keys with this prefix. Default: all. */
  readonly prefix?: string;
}

export class StateCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Rejects with REFUSED: `No such key`, `No such member`. */
  get(key: string, place: StateSelector = {}, options?: CallOptions): Promise<StateRecord> {
    return this.#calls.read(
      { command: named("state-get", place), body: { ...placeBody(place), Key: key } },
      decodeStateRecord,
      options,
    );
  }

  /** @param request `ttl`: ms after which the key is deleted; default: never */
  async set(
    key: string,
    value: StateValue,
    request: Pick<StateSelector, "shared" | "scope"> & { readonly ttl?: number } = {},
    options?: CallOptions,
  ): Promise<void> {
    const body = { Shared: request.shared ?? false, Key: key, ...sentValue(value), TtlMs: request.ttl ?? 0 };
    await this.#calls.call({ command: named("state-set", request), body }, options);
  }

  /** Rejects with REFUSED, `No such key`, if the key does not exist. */
  async delete(key: string, place: Pick<StateSelector, "shared" | "scope"> = {}, options?: CallOptions): Promise<void> {
    const body = { ...placeBody(place), Key: key };
    await this.#calls.call({ command: named("state-delete", place), body }, options);
  }

  /** All entries, ordered by member, then by key. Requests one page at a time. */
  async *list(choice: StateChoice = {}, options?: CallOptions): AsyncGenerator<StateRecord> {
    let after: Readonly<Record<string, string>> = {};
    for (;;) {
      const body = { ...placeBody(choice), Prefix: choice.prefix ?? "", ...after };
      const command = named("state-list", choice);
      const page: StatePage = await this.#calls.read({ command, body }, decodeStatePage, options);
      yield* page.entries;
      const last = page.entries.at(-1);
      if (!page.more || last === undefined) return;
      after = { AfterMember: last.member, AfterKey: last.key };
    }
  }

  /**
   * Changes from now on. Ends when the agent closes its state, the reader stops, the signal aborts (ABORTED) or the connection
   * ends (CLOSED). Unread records block everything else on this connection.
   * @param choice `initial`: first report the existing entries as changes
   */
  watch(
    choice: StateChoice & { readonly initial?: boolean } = {},
    options?: CallOptions,
  ): Promise<AsyncIterable<StateChangeRecord>> {
    const body = { ...placeBody(choice), Prefix: choice.prefix ?? "", Initial: choice.initial ?? false };
    return this.#calls.connection.open({ command: named("state-watch", choice), body }, decodeStateChange, options);
  }
}

/** The name of a command for the scope. */
function named(command: string, { scope = "zone" }: ScopeOptions): string {
  return scope === "zone" ? command : `${command}-${scope}`;
}

function placeBody({ shared, member }: StateSelector): Readonly<Record<string, MsgpackInput>> {
  return { Shared: shared ?? false, Member: member ?? "" };
}

export class CounterCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /**
   * Adds to a counter and resolves to its new value.
   * @param amount a whole number, -(2^53 - 1) … 2^53 - 1
   * @param options `ttl`: ms after which the counter is deleted, if this call creates it; default: never. `scope`: see `StateSelector`
   */
  async add(
    name: string,
    amount = 1,
    { ttl = 0, ...options }: CallOptions & ScopeOptions & { readonly ttl?: number } = {},
  ): Promise<CounterRecord> {
    const body = { Name: name, Amount: amount, ...(ttl > 0 ? { TtlMs: ttl } : {}) };
    return (await this.#calls.read({ command: named("counter-add", options), body }, one(decodeCounters), options))[0];
  }

  /** Rejects with REFUSED, `No such counter`, if it does not exist. */
  async delete(name: string, options: CallOptions & ScopeOptions = {}): Promise<void> {
    await this.#calls.call({ command: named("counter-delete", options), body: { Name: name } }, options);
  }

  /** A counter that does not exist has the value 0. */
  async get(name: string, options: CallOptions & ScopeOptions = {}): Promise<CounterRecord> {
    const command = named("counter-get", options);
    return (await this.#calls.read({ command, body: { Name: name } }, one(decodeCounters), options))[0];
  }

  list(options: CallOptions & ScopeOptions = {}): Promise<readonly CounterRecord[]> {
    return this.#calls.read({ command: named("counter-list", options) }, decodeCounters, options);
  }
}

export class AggregateCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Sets the agent's value for an aggregate, until the next `set` or `unset`. */
  async set(name: string, value: number, request: AggregateParams = {}, options?: CallOptions): Promise<void> {
    const body = { Name: name, Value: value, RoundMs: request.roundMs ?? 0, EpochRounds: request.epochRounds ?? 0 };
    await this.#calls.call({ command: "aggregate-set", body }, options);
  }

  async unset(name: string, options?: CallOptions): Promise<void> {
    await this.#calls.call({ command: "aggregate-unset", body: { Name: name } }, options);
  }

  /** Rejects with REFUSED: `No such aggregate`, `No result yet`. */
  async get(name: string, options?: CallOptions): Promise<AggregateView> {
    const body = { Name: name };
    return (await this.#calls.read({ command: "aggregate-get", body }, one(decodeAggregates), options))[0];
  }

  list(options?: CallOptions): Promise<readonly AggregateView[]> {
    return this.#calls.read({ command: "aggregate-list" }, decodeAggregates, options);
  }
}

/** Decodes an answer with exactly one element. */
function one<T>(decode: (bytes: Uint8Array) => readonly T[]): (bytes: Uint8Array) => readonly [T] {
  return (bytes) => {
    const [first] = decode(bytes);
    if (first === undefined) throw new Error("nothing in it");
    return [first];
  };
}
