/**
 * Queries that cross zones. The sender asks a bridge of its zone, and that one asks a bridge of each other zone, which runs an ordinary
 * query there. The responses take the same way back.
 *
 *     member ──query──> bridge ──query──> bridge of another zone ──Serf query──> its members
 *            <─response──      <─response──                      <─response──
 *
 * A query is repeated until it is confirmed. Responses are sent once, like those of Serf.
 */
import type { Rng } from "@hearsay/core";
import type { WideScope } from "@hearsay/mesh/peers/scope-names";
import { upperName, zoneOf } from "@hearsay/mesh/peers/scope-names";
import type { QueryRequest } from "@hearsay/serf";
import { messageKind } from "./messages.ts";
import {
  decodeRemoteQuery,
  decodeRemoteResponse,
  encodeRemoteQuery,
  encodeRemoteResponse,
  type RemoteQuery,
} from "./query-messages.ts";

type Level = "lower" | "upper";

export interface RemoteQueriesHost {
  /** A bridge of this zone; this node if it is one itself. Undefined: none is known. */
  bridge(): string | undefined;
  /** The first living bridge of each other zone in the scope, as this bridge knows them. */
  otherZones(scope: WideScope): readonly string[];
  send(level: Level, to: string, message: Uint8Array): void;
  /**
   * Runs a query in this zone. Returns false if it is refused.
   * @param onStart is given the handle of the query, before its first response
   */
  run(request: QueryRequest, onStart: (handle: number) => void): boolean;
  onResponse(handle: number, from: string, payload: Uint8Array): void;
  /** A query or a response was dropped, because a limit was reached. */
  onFull(): void;
}

/** Time until an unconfirmed query is sent again: ms, and how often it is sent. */
const retryMs = 500;
const maxSends = 4;
/** Limit of queries in each role of a node. */
const maxQueries = 64;
/** Limit of responses from one zone. */
const maxResponses = 256;

/** A query on its way from this node to others. */
interface Forwarded {
  readonly query: RemoteQuery;
  readonly scope: WideScope;
  readonly endsAt: number;
  readonly level: Level;
  /** Receivers that have not confirmed it. */
  readonly waiting: Set<string>;
  /** The member that gets the responses, or the handle of this node's own query. */
  readonly source: string | number;
  sends: number;
  retryAt: number;
}

/** A query that this bridge runs in its zone for another one. */
interface Running {
  readonly id: number;
  readonly source: string;
  readonly endsAt: number;
  responses: number;
}

export class RemoteQueries {
  readonly #name: string;
  readonly #rng: Rng;
  readonly #host: RemoteQueriesHost;
  /** By id. */
  readonly #forwarded = new Map<number, Forwarded>();
  /** By handle. */
  readonly #running = new Map<number, Running>();

  /** @param name of this node in its zone */
  constructor(name: string, rng: Rng, host: RemoteQueriesHost) {
    this.#name = name;
    this.#rng = rng;
    this.#host = host;
  }

  /**
   * Sends a query to the other zones. Responses are passed on with its handle.
   * @param handle of the same query in this node's zone
   * @param endsAt when that query ends: ms
   */
  start(handle: number, request: QueryRequest, endsAt: number, scope: WideScope, now: number): void {
    const { name, payload, filterTags = {} } = request;
    const id = 1 + this.#rng.uint32() * 2 ** 20 + (this.#rng.uint32() >>> 12);
    this.#forward({ id, name, payload, filterTags, timeoutMs: endsAt - now }, scope, handle, now);
  }

  /** Handles a message of another member. Returns false if it is malformed. */
  onMessage(level: Level, from: string, message: Uint8Array, now: number): boolean {
    if (message[1] === messageKind.query || message[1] === messageKind.regionQuery) {
      const query = decodeRemoteQuery(message);
      const scope = message[1] === messageKind.query ? "all" : "region";
      if (query) this.#onQuery(level, from, query, scope, now);
      return query !== undefined;
    }
    const response = decodeRemoteResponse(message);
    if (response === undefined) return false;
    const forwarded = this.#forwarded.get(response.id);
    if (forwarded === undefined || forwarded.level !== level) return true;
    forwarded.waiting.delete(from);
    if (response.from === "") return true;
    const zone = level === "upper" ? zoneOf(from) : undefined;
    const member = zone === undefined ? response.from : upperName(response.from, zone);
    const { source } = forwarded;
    if (typeof source === "number") this.#host.onResponse(source, member, response.payload ?? new Uint8Array(0));
    else this.#host.send("lower", source, encodeRemoteResponse({ ...response, from: member }));
    return true;
  }

  /** Handles a response to a query in this zone. */
  onResponse(handle: number, from: string, payload: Uint8Array): void {
    const running = this.#running.get(handle);
    if (running === undefined) return;
    if (++running.responses > maxResponses) this.#host.onFull();
    else this.#host.send("upper", running.source, encodeRemoteResponse({ id: running.id, from, payload }));
  }

  handleTimeout(now: number): void {
    for (const [id, forwarded] of this.#forwarded) {
      if (now >= forwarded.endsAt) this.#forwarded.delete(id);
      else if (now >= forwarded.retryAt) this.#send(forwarded, now);
    }
    for (const [handle, { endsAt }] of this.#running) if (now >= endsAt) this.#running.delete(handle);
  }

  nextDeadline(): number {
    let deadline = Number.POSITIVE_INFINITY;
    for (const { endsAt, retryAt } of this.#forwarded.values()) deadline = Math.min(deadline, endsAt, retryAt);
    for (const { endsAt } of this.#running.values()) deadline = Math.min(deadline, endsAt);
    return deadline;
  }

  #onQuery(level: Level, from: string, query: RemoteQuery, scope: WideScope, now: number): void {
    const isKnown =
      this.#forwarded.has(query.id) ||
      [...this.#running.values()].some(({ id, source }) => id === query.id && source === from);
    if (level === "lower") {
      if (this.#host.bridge() !== this.#name) return;
      if (!isKnown && !this.#forward(query, scope, from, now)) return;
    } else if (!isKnown) {
      if (this.#running.size >= maxQueries) {
        this.#host.onFull();
        return;
      }
      const { id, name, payload, filterTags, timeoutMs } = query;
      const running = { id, source: from, endsAt: now + timeoutMs, responses: 0 };
      const onStart = (handle: number) => this.#running.set(handle, running);
      if (!this.#host.run({ name, payload, filterTags, timeoutMs }, onStart)) return;
    }
    this.#host.send(level, from, encodeRemoteResponse({ id: query.id, from: "", payload: null }));
  }

  /**
   * Sends a query one step further: to a bridge of this zone, or from there to the other zones. Returns false if no bridge is known, or too
   * many queries are open.
   */
  #forward(query: RemoteQuery, scope: WideScope, source: string | number, now: number): boolean {
    const bridge = this.#host.bridge();
    if (bridge === undefined) return false;
    if (this.#forwarded.size >= maxQueries) {
      this.#host.onFull();
      return false;
    }
    const isBridge = bridge === this.#name;
    const forwarded: Forwarded = {
      query,
      scope,
      endsAt: now + query.timeoutMs,
      level: isBridge ? "upper" : "lower",
      waiting: new Set(isBridge ? this.#host.otherZones(scope) : [bridge]),
      source,
      sends: 0,
      retryAt: now,
    };
    this.#forwarded.set(query.id, forwarded);
    this.#send(forwarded, now);
    return true;
  }

  /** Other bridges may have taken the place of those that have not confirmed a query. */
  #replaceReceivers({ level, scope, waiting }: Forwarded): void {
    if (level === "lower") {
      const bridge = this.#host.bridge();
      if (waiting.size === 0 || bridge === undefined || bridge === this.#name) return;
      waiting.clear();
      waiting.add(bridge);
      return;
    }
    const present = new Map(this.#host.otherZones(scope).map((name) => [zoneOf(name), name]));
    for (const name of [...waiting]) {
      waiting.delete(name);
      waiting.add(present.get(zoneOf(name)) ?? name);
    }
  }

  #send(forwarded: Forwarded, now: number): void {
    const { query, level, scope, waiting, endsAt } = forwarded;
    if (forwarded.sends > 0) this.#replaceReceivers(forwarded);
    forwarded.retryAt = ++forwarded.sends < maxSends && waiting.size > 0 ? now + retryMs : Number.POSITIVE_INFINITY;
    // A bridge of another zone needs no scope: it asks its own zone.
    const isRegional = level === "lower" && scope === "region";
    const message = encodeRemoteQuery({ ...query, timeoutMs: endsAt - now }, isRegional);
    for (const name of [...waiting]) this.#host.send(level, name, message);
  }
}
