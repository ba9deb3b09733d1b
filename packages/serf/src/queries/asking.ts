/** Checks and encodes the queries that this node sends (Serf's `Serf.Query`). */
import { encodeUtf8, Writer } from "@hearsay/wire";
import { encodeQuery } from "../model/encode.ts";
import { SerfError } from "../model/errors.ts";
import { type Query, QueryFlag } from "../model/messages.ts";
import type { QueryRequest } from "../model/types.ts";
import { Pattern } from "../patterns/pattern.ts";
import { FilterType } from "./filters.ts";

/** Longest timeout of a query: ms, one day. Receivers cap the timeout of a query at the same value. */
export const maxQueryTimeoutMs = 24 * 3600 * 1000;

/**
 * Encodes at most one filter of node names, then one filter for each tag, as Serf's agents do. Throws SerfError "query-filter"
 * for an invalid pattern. Serf sends such a pattern without an error, and no member matches it; `uncheckedPatterns` keeps that
 * behaviour for Serf's RPC clients.
 */
export function encodeFilters(request: QueryRequest): Uint8Array[] | null {
  const filters: Uint8Array[] = [];
  const names = request.filterNodes ?? [];
  if (names.length > 0) filters.push(new Writer().byte(FilterType.node).value(names).finish());
  for (const [tag, expression] of Object.entries(request.filterTags ?? {})) {
    if (!request.uncheckedPatterns && !Pattern.compile(expression)) {
      const quoted = expression.length > 60 ? `${expression.slice(0, 57)}…` : expression;
      throw new SerfError(
        "query-filter",
        `the filter for tag "${tag}" is not a valid RE2 pattern or is too long: "${quoted}"`,
      );
    }
    filters.push(new Writer().byte(FilterType.tag).value({ Expr: expression, Tag: tag }).finish());
  }
  return filters.length > 0 ? filters : null;
}

/** Serf's default: gossip interval × mult × ceil(log10(alive + 1)), in ms. */
export function defaultQueryTimeoutMs(gossipIntervalMs: number, mult: number, alive: number): number {
  return gossipIntervalMs * mult * Math.ceil(Math.log10(alive + 1));
}

export interface Stamp extends Pick<Query, "lTime" | "id" | "addr" | "port" | "sourceNode"> {
  /** 0 … `maxQueryTimeoutMs`. */
  readonly timeoutMs: number;
}

/**
 * Builds the query and encodes it.
 * @param limit largest encoded query by the settings: bytes. `packetLimit`: largest that a packet can carry
 * Throws SerfError "query-filter", "query-too-long"; RangeError for a relay factor outside 0 … 255.
 */
export function buildQuery(
  request: QueryRequest,
  stamp: Stamp,
  { limit, packetLimit }: { readonly limit: number; readonly packetLimit: number },
): { readonly query: Query; readonly message: Uint8Array } {
  const { timeoutMs, ...rest } = stamp;
  const { relayFactor = 0 } = request;
  if (!Number.isInteger(relayFactor) || relayFactor < 0 || relayFactor > 255) {
    throw new RangeError(`relayFactor must be an integer from 0 to 255, received ${relayFactor}`);
  }
  const query: Query = {
    ...rest,
    filters: encodeFilters(request),
    flags: request.requestAck ? QueryFlag.ack : 0,
    relayFactor,
    timeoutNs: Math.round(timeoutMs * 1e6),
    name: request.name,
    payload: request.payload,
  };
  // Checked before encoding, so that a payload of megabytes is not encoded in vain.
  const raw = encodeUtf8(request.name).length + (request.payload?.length ?? 0);
  const message = raw > limit ? undefined : encodeQuery(query);
  if (!message || message.length > limit)
    throw new SerfError("query-too-long", `query exceeds limit of ${limit} bytes`);
  if (message.length > packetLimit) {
    const text = `encoded query of ${message.length} bytes exceeds the packet limit of ${packetLimit} bytes`;
    throw new SerfError("query-too-long", text);
  }
  return { query, message };
}
