/**
 * Running queries of one RPC client. The responses of each are sent as fast as the client reads them, followed by `done`. When
 * the client stops a query or disconnects, the query ends in the node as well.
 */

import type { BaseNode } from "@hearsay/node/api/api";
import type { QueryCall, Scope } from "@hearsay/node/api/serf-api";
import type { Answer } from "../messages/answer.ts";
import { RPC_ERRORS, serfText } from "../messages/errors.ts";
import { type QueryBody, queryRecordBody } from "../messages/event-messages.ts";
import { encode } from "../messages/messages.ts";
import type { BackpressureWriter } from "./backpressure-writer.ts";

/**
 * Running queries per connection, and for all connections of a server. The node allows more; the rest is reserved for the agent
 * itself and its event handlers. Serf has no limit.
 */
const MAX_QUERIES = 64;
const MAX_QUERIES_OF_ALL = 512;
/** A client that has responses waiting but reads nothing for this long is disconnected: ms. */
const STALLED_MS = 60_000;

interface OpenQuery {
  readonly seq: bigint;
  readonly call: QueryCall;
  /** No further records are sent. */
  ended: boolean;
}

/** Number of running queries of the whole server. */
export interface QueryCount {
  open: number;
}

export class OpenQueries {
  readonly #writer: BackpressureWriter;
  readonly #count: QueryCount;
  readonly #onStall: () => void;
  readonly #queries = new Set<OpenQuery>();

  /** @param onStall called when the client reads nothing. It must be disconnected, since `done` cannot be sent. */
  constructor(writer: BackpressureWriter, count: QueryCount, onStall: () => void) {
    this.#writer = writer;
    this.#count = count;
    this.#onStall = onStall;
  }

  get size(): number {
    return this.#queries.size;
  }

  /** Resolves when the query has been sent, or with an error. */
  async open(node: BaseNode, seq: bigint, body: QueryBody, scope: Scope = "zone"): Promise<Answer> {
    if (this.#queries.size >= MAX_QUERIES) {
      return { error: `too many concurrent queries: ${MAX_QUERIES} are open on this connection` };
    }
    if (this.#count.open >= MAX_QUERIES_OF_ALL) {
      return { error: `too many concurrent queries: ${MAX_QUERIES_OF_ALL} are open on this agent` };
    }
    let query: OpenQuery | undefined;
    try {
      query = { seq, call: ask(node, body, scope), ended: false };
      this.#queries.add(query);
      this.#count.open++;
      await query.call.started;
    } catch (error) {
      if (query !== undefined) this.#close(query);
      return { error: serfText(error, { UNSUPPORTED: RPC_ERRORS.unsupportedFeature }) };
    }
    const started = query;
    return { after: () => void this.#pump(started) };
  }

  async #pump(query: OpenQuery): Promise<void> {
    try {
      for await (const record of query.call.records()) if (!(await this.#send(query, record))) return;
    } catch {
      // The node has left the pool or closed, so no more responses can come: send `done`.
    } finally {
      this.#close(query);
    }
    if (!query.ended) await this.#send(query, undefined);
  }

  /** False if the query has ended or the client is gone. */
  async #send(query: OpenQuery, record: Parameters<typeof queryRecordBody>[0]): Promise<boolean> {
    const header = encode({ Error: "", Seq: query.seq });
    const sent = { header, body: encode(queryRecordBody(record)) };
    while (!query.ended) {
      // Other queries and watches of this connection also wait for space in the socket, so retry until this record is written.
      if (this.#writer.record(sent)) return true;
      if (await this.#writer.waitForSpace(STALLED_MS)) continue;
      query.ended = true;
      if (!this.#writer.closed) this.#onStall();
    }
    return false;
  }

  /** Ends the queries with this sequence number, if they exist, without sending `done`. */
  stop(seq: bigint): void {
    for (const query of this.#queries) if (query.seq === seq) this.#end(query);
  }

  /** Call this when the client has disconnected. */
  clear(): void {
    for (const query of this.#queries) this.#end(query);
  }

  #end(query: OpenQuery): void {
    query.ended = true;
    this.#close(query);
  }

  #close(query: OpenQuery): void {
    query.call.close();
    if (this.#queries.delete(query)) this.#count.open--;
  }
}

function ask(node: BaseNode, body: QueryBody, scope: Scope): QueryCall {
  const { payload, filterNodes, filterTags, timeout } = body;
  return node.query(body.name, payload.length === 0 ? undefined : payload, {
    // An empty filter means no filter.
    ...(filterNodes.length > 0 ? { filterNodes } : {}),
    ...(Object.keys(filterTags).length > 0 ? { filterTags } : {}),
    // Serf agents accept an invalid pattern, which no member matches.
    uncheckedPatterns: true,
    ...(timeout === 0n ? {} : { timeout: Number(timeout) / 1e6 }),
    acks: body.requestAck,
    relayFactor: body.relayFactor,
    endEarly: body.endEarly,
    ...(scope === "zone" ? {} : { scope }),
  });
}
