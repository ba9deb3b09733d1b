/**
 * Messages of queries that cross zones. Structures are arrays of their fields in the order below.
 *
 *     0xf0   kind, u8   query or response
 */
import { levelsMessageType } from "@hearsay/core";
import { field, Writer } from "@hearsay/wire";
import { messageKind } from "./messages.ts";

export interface RemoteQuery {
  /** Random number: 1 … 2^53 - 1. */
  readonly id: number;
  readonly name: string;
  readonly payload: Uint8Array | null;
  /** Tag to RE2 pattern. */
  readonly filterTags: Readonly<Record<string, string>>;
  /** Remaining time: ms. */
  readonly timeoutMs: number;
}

interface RemoteResponse {
  readonly id: number;
  /** Name of the member that has responded. Empty: the receiver of the query confirms that it has arrived. */
  readonly from: string;
  readonly payload: Uint8Array | null;
}

const maxFilters = 100;
const maxTimeoutMs = 3_600_000;

/** @param isRegional whether the receiver, a bridge, is to send it only to the zones of its region */
export function encodeRemoteQuery(query: RemoteQuery, isRegional = false): Uint8Array {
  const { id, name, payload, filterTags, timeoutMs } = query;
  const filters = Object.entries(filterTags);
  const kind = isRegional ? messageKind.regionQuery : messageKind.query;
  const writer = new Writer().byte(levelsMessageType).byte(kind).array(5);
  writer.uint(id).text(name).bytes(payload).map(filters.length);
  for (const [tag, pattern] of filters) writer.text(tag).text(pattern);
  return writer.uint(Math.min(maxTimeoutMs, Math.ceil(timeoutMs))).finish();
}

export function encodeRemoteResponse({ id, from, payload }: RemoteResponse): Uint8Array {
  const writer = new Writer().byte(levelsMessageType).byte(messageKind.response).array(3);
  return writer.uint(id).text(from).bytes(payload).finish();
}

const queryTable = field.struct({
  id: { name: "ID", read: field.u53 },
  name: field.text,
  payload: field.bytesOrNull,
  filterTags: field.appended(field.pairs(field.text, field.text, maxFilters)),
  timeoutMs: (reader) => reader.uint(maxTimeoutMs),
});
const responseTable = field.struct<RemoteResponse>({
  id: { name: "ID", read: field.u53 },
  from: field.text,
  payload: field.bytesOrNull,
});

/** Undefined if the message is malformed. */
export function decodeRemoteQuery(bytes: Uint8Array): RemoteQuery | undefined {
  const query = field.decode(queryTable, bytes, 2);
  return query && { ...query, filterTags: Object.fromEntries(query.filterTags) };
}

/** Undefined if the message is malformed. */
export function decodeRemoteResponse(bytes: Uint8Array): RemoteResponse | undefined {
  return field.decode(responseTable, bytes, 2);
}
