/**
 * Queries that cross zones. The sender asks a bridge of its zone, and that one asks a bridge of each other zone, which runs an ordinary
 * query there. The responses take the same way back.
 *
 *     member ──query──> bridge ──query──> bridge of another zone ──Serf query──> its members
 *            <─response──      <─response──                      <─response──
 *
 * A query is repeated until it is confirmed or over, and also goes to the zones that a bridge discovers meanwhile. Responses are sent once,
 * as in Serf, which also limits them to one for each member.
 */
import type { Rng } from "@hearsay/core";
import type { WideScope } from "@hearsay/mesh/peers/scope-names";
import { upperName, zoneOf } from "@hearsay/mesh/peers/scope-names";
import { maxOpenQueries, type QueryRequest } from "@hearsay/serf";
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
  /** The query of another member was dropped, because too many are open. */
  onFull(): void;
  /** A query has ended, and may not have reached all zones. */
  onUnconfirmed(): void;
}

/** Shortest time until an unconfirmed query is sent again: ms. Later, the wait is half the query's age. */
const retryMs = 500;

/** A query on its way from this node to others. */
interface Forwarded {
  readonly query: RemoteQuery;
  readonly scope: WideScope;
  readonly startedAt: number;
  readonly endsAt: number;
  /** The pool of its receivers. Undefined while no bridge is known. */
  level: Level | undefined;
  /** The zones that have confirmed the query: see `placeOf`. */
  readonly confirmed: Set<string>;
  /** The member that gets the responses, or the handle of this node's own query. */
  readonly source: string | number;
  retryAt: number;
}

/** A query that this bridge runs in its zone for another one. */
interface Running {
  readonly id: number;
  readonly source: string;
  readonly endsAt: number;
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

  /** A query keeps its place until its timeout, also if its caller has ended it. */
  get isFull(): boolean {
    return this.#forwarded.size >= maxOpenQueries;
  }

  /**
   * Sends a query to the other zones. Responses are passed on with its handle. Returns false if too many queries are open.
   * @param handle of the same query in this node's zone
   * @param endsAt when that query ends: ms
   */
  start(handle: number, request: QueryRequest, endsAt: number, scope: WideScope, now: number): boolean {
    const { name, payload, filterTags = {} } = request;
    const id = 1 + this.#rng.uint32() * 2 ** 20 + (this.#rng.uint32() >>> 12);
    return this.#forward({ id, name, payload, filterTags, timeoutMs: endsAt - now }, scope, handle, now);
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
    forwarded.confirmed.add(placeOf(level, from));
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
    this.#host.send("upper", running.source, encodeRemoteResponse({ id: running.id, from, payload }));
  }

  handleTimeout(now: number): void {
    for (const [id, forwarded] of this.#forwarded) {
      if (now >= forwarded.endsAt) {
        this.#forwarded.delete(id);
        if (forwarded.level === undefined || this.#unconfirmed(forwarded).length > 0) this.#host.onUnconfirmed();
      } else if (now >= forwarded.retryAt) this.#send(forwarded, now);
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
      if (!isKnown && !this.#forward(query, scope, from, now)) {
        this.#host.onFull();
        return;
      }
    } else if (!isKnown) {
      if (this.#running.size >= maxOpenQueries) {
        this.#host.onFull();
        return;
      }
      const { id, name, payload, filterTags, timeoutMs } = query;
      const running = { id, source: from, endsAt: now + timeoutMs };
      const onStart = (handle: number) => this.#running.set(handle, running);
      if (!this.#host.run({ name, payload, filterTags, timeoutMs }, onStart)) return;
    }
    this.#host.send(level, from, encodeRemoteResponse({ id: query.id, from: "", payload: null }));
  }

  /** Sends a query one step further: to a bridge of this zone, or from there to the other zones. Returns false if too many are open. */
  #forward(query: RemoteQuery, scope: WideScope, source: string | number, now: number): boolean {
    if (this.isFull) return false;
    const forwarded: Forwarded = {
      query,
      scope,
      startedAt: now,
      endsAt: now + query.timeoutMs,
      level: undefined,
      confirmed: new Set(),
      source,
      retryAt: now,
    };
    this.#forwarded.set(query.id, forwarded);
    this.#send(forwarded, now);
    return true;
  }

  /** The bridges that must still get the query. They may have replaced earlier receivers. */
  #unconfirmed({ level, scope, confirmed }: Forwarded): readonly string[] {
    const bridge = this.#host.bridge();
    if (level === undefined) return [];
    const ofOwnZone = bridge === undefined || bridge === this.#name ? [] : [bridge];
    const receivers = level === "upper" ? this.#host.otherZones(scope) : ofOwnZone;
    return receivers.filter((name) => !confirmed.has(placeOf(level, name)));
  }

  #send(forwarded: Forwarded, now: number): void {
    const { query, scope, startedAt, endsAt, confirmed } = forwarded;
    forwarded.retryAt = now + Math.max(retryMs, (now - startedAt) / 2);
    const bridge = this.#host.bridge();
    if (bridge === undefined) return;
    // This node can gain or lose the role of a bridge while the query waits.
    if (confirmed.size === 0) forwarded.level = bridge === this.#name ? "upper" : "lower";
    const level = forwarded.level!;
    // A bridge of another zone needs no scope: it asks its own zone.
    const isRegional = level === "lower" && scope === "region";
    const message = encodeRemoteQuery({ ...query, timeoutMs: endsAt - now }, isRegional);
    for (const name of this.#unconfirmed(forwarded)) this.#host.send(level, name, message);
  }
}

/** The zone for which a bridge confirms a query. Empty: this node's zone. */
function placeOf(level: Level, bridge: string): string {
  return level === "upper" ? (zoneOf(bridge) ?? bridge) : "";
}
