/**
 * Messages of queries that cross zones. Structures are arrays of their fields in the order below.
 *
 *     0xf0   kind, u8   query or response
 */
import { levelsMessageType } from "@hearsay/core";
import { Reader, Writer } from "@hearsay/wire";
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

export interface RemoteResponse {
  readonly id: number;
  /** Name of the member that has responded. Empty: the receiver of the query confirms that it has arrived. */
  readonly from: string;
  readonly payload: Uint8Array | null;
}

const queryFields = ["ID", "Name", "Payload", "FilterTags", "TimeoutMs"] as const;
const responseFields = ["ID", "From", "Payload"] as const;
const maxFilters = 100;
const maxTimeoutMs = 3_600_000;

/** @param isRegional whether the receiver, a bridge, is to send it only to the zones of its region */
export function encodeRemoteQuery(query: RemoteQuery, isRegional = false): Uint8Array {
  const { id, name, payload, filterTags, timeoutMs } = query;
  const filters = Object.entries(filterTags);
  const kind = isRegional ? messageKind.regionQuery : messageKind.query;
  const writer = new Writer().byte(levelsMessageType).byte(kind).array(queryFields.length);
  writer.uint(id).text(name).bytes(payload).map(filters.length);
  for (const [tag, pattern] of filters) writer.text(tag).text(pattern);
  return writer.uint(Math.min(maxTimeoutMs, Math.ceil(timeoutMs))).finish();
}

export function encodeRemoteResponse({ id, from, payload }: RemoteResponse): Uint8Array {
  const writer = new Writer().byte(levelsMessageType).byte(messageKind.response).array(responseFields.length);
  return writer.uint(id).text(from).bytes(payload).finish();
}

/** Undefined if the message is malformed. */
export function decodeRemoteQuery(bytes: Uint8Array): RemoteQuery | undefined {
  const reader = new Reader(bytes, 2);
  const filters: [string, string][] = [];
  const query = { id: 0, name: "", payload: null as Uint8Array | null, timeoutMs: 0 };
  reader.struct(queryFields, (field) => {
    if (field === 0) query.id = reader.uint(Number.MAX_SAFE_INTEGER);
    else if (field === 1) query.name = reader.text();
    else if (field === 2) query.payload = reader.blobCopy();
    else if (field === 3) {
      const count = reader.map();
      if (count > maxFilters) reader.fail("field-range");
      for (let i = 0; i < count && reader.ok; i++) filters.push([reader.text(), reader.text()]);
    } else query.timeoutMs = reader.uint(maxTimeoutMs);
  });
  return reader.ok ? { ...query, filterTags: Object.fromEntries(filters) } : undefined;
}

/** Undefined if the message is malformed. */
export function decodeRemoteResponse(bytes: Uint8Array): RemoteResponse | undefined {
  const reader = new Reader(bytes, 2);
  const response = { id: 0, from: "", payload: null as Uint8Array | null };
  reader.struct(responseFields, (field) => {
    if (field === 0) response.id = reader.uint(Number.MAX_SAFE_INTEGER);
    else if (field === 1) response.from = reader.text();
    else response.payload = reader.blobCopy();
  });
  return reader.ok ? response : undefined;
}
