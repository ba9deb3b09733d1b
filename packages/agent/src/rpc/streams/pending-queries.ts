/**
 * Queries delivered to one RPC client that it can still answer. Their IDs, which `respond` must send, count from 1. As in Serf,
 * a query is forgotten at its deadline, and a later response gets an error.
 */
import type { IncomingQuery } from "@hearsay/node/api/serf-api";

/** Queries remembered per connection. When there are more, the oldest can no longer be answered. Serf has no limit. */
const MAX_PENDING_QUERIES = 1024;

export class PendingQueries {
  readonly #byId = new Map<bigint, IncomingQuery>();
  #lastId = 0n;

  /** The ID of the next query. */
  get nextId(): bigint {
    return this.#lastId + 1n;
  }

  get size(): number {
    return this.#byId.size;
  }

  /** Adds a query that was delivered with the ID `nextId`. */
  add(query: IncomingQuery, now = Date.now()): void {
    if (this.#byId.size >= MAX_PENDING_QUERIES) this.#evictOldest(now);
    this.#byId.set(++this.#lastId, query);
  }

  find(id: bigint, now = Date.now()): IncomingQuery | undefined {
    const query = this.#byId.get(id);
    if (query === undefined || query.deadline.getTime() >= now) return query;
    this.#byId.delete(id);
    return undefined;
  }

  clear(): void {
    this.#byId.clear();
  }

  #evictOldest(now: number): void {
    for (const [id, query] of this.#byId) if (query.deadline.getTime() < now) this.#byId.delete(id);
    for (const id of this.#byId.keys()) {
      if (this.#byId.size < MAX_PENDING_QUERIES) return;
      this.#byId.delete(id);
    }
  }
}
