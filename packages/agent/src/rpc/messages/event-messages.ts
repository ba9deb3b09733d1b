/**
 * RPC messages of events and queries: requests and stream records (`ipc_event_stream.go`, `ipc_query_response_stream.go` in
 * Serf). Empty payloads are sent as nil, as in Serf.
 */
import type { QueryRecord, UserEvent } from "@hearsay/node/api/serf-api";
import { field, type MsgpackInput } from "@hearsay/wire";
import type { AgentEvent, MemberEventKind } from "../../agent-event.ts";
import {
  type Decoded,
  DONE,
  decoder,
  EncodedBody,
  encode,
  type MemberRecord,
  memberBody,
  memberRecords,
  textMap,
} from "./messages.ts";

// ---- requests

export const decodeEvent = decoder(field.struct({ name: field.text, payload: field.bytes, coalesce: field.bool }));
export const decodeRespond = decoder(field.struct({ id: { name: "ID", read: field.u64 }, payload: field.bytes }));
export const decodeQuery = decoder(
  field.struct({
    filterNodes: field.list(field.text),
    filterTags: textMap,
    requestAck: field.bool,
    relayFactor: field.u8,
    /** Nanoseconds, signed. 0: default. */
    timeout: field.i64,
    name: field.text,
    payload: field.bytes,
    /** Allow the query to end when all members have answered. Not in Serf, whose agents ignore the field. */
    endEarly: field.bool,
  }),
);
export type QueryBody = ReturnType<typeof decodeQuery>;

// ---- records of `stream`

/** The record of an event, which all streams share. Queries need a record for each stream: see `queryBody`. */
export function eventBody(event: Exclude<AgentEvent, { readonly kind: "query" }>): EncodedBody {
  if (event.kind === "user") return new EncodedBody(encode(userBody(event.event)));
  return new EncodedBody(encode({ Event: event.kind, Members: event.members.map(memberBody) }));
}

function userBody({ name, payload, lTime, coalesce, zone }: UserEvent): MsgpackInput {
  const body = { Event: "user", LTime: lTime, Name: name, Payload: orNil(payload), Coalesce: coalesce };
  // Not in Serf, whose clients ignore it.
  return zone === undefined ? body : { ...body, Zone: zone };
}

/** @param id the ID that `respond` must send */
export function queryBody(
  id: bigint,
  query: { readonly name: string; readonly payload: Uint8Array; readonly lTime: number },
): EncodedBody {
  const body = { Event: "query", ID: id, LTime: query.lTime, Name: query.name, Payload: orNil(query.payload) };
  return new EncodedBody(encode(body));
}

/** A stream record as returned by the client. */
export type StreamRecord =
  | { readonly event: MemberEventKind; readonly members: readonly MemberRecord[] }
  | {
      readonly event: "user";
      readonly lTime: number;
      readonly name: string;
      readonly payload: Uint8Array;
      readonly coalesce: boolean;
      /** Zone of the sender, of an event that was sent to all zones. */
      readonly zone?: string;
    }
  | {
      readonly event: "query";
      /** Pass this to `respond`. */
      readonly id: bigint;
      readonly lTime: number;
      readonly name: string;
      readonly payload: Uint8Array;
    };

const decodeRecord = decoder(
  field.struct({
    event: field.lossyText,
    members: memberRecords,
    lTime: (reader) => Number(reader.u64()),
    name: field.lossyText,
    payload: field.bytes,
    coalesce: field.bool,
    id: { name: "ID", read: field.u64 },
    zone: field.lossyText,
  }),
);

/** Undefined for an unknown kind of event. Throws RefusedRequest. */
export function decodeStreamRecord(bytes: Uint8Array): StreamRecord | undefined {
  const { event, members, lTime, name, payload, coalesce, id, zone } = decodeRecord(bytes);
  if (event === "user") return { event, lTime, name, payload, coalesce, ...(zone === "" ? {} : { zone }) };
  if (event === "query") return { event, id, lTime, name, payload };
  return isMemberEvent(event) ? { event, members } : undefined;
}

function isMemberEvent(event: string): event is MemberEventKind {
  return /^member-(join|leave|failed|update|reap)$/.test(event);
}

// ---- records of `query`

/** Undefined stands for the last record, `done`. */
export function queryRecordBody(record: QueryRecord | undefined): MsgpackInput {
  if (record === undefined) return { From: "", Payload: null, Type: "done" };
  return { From: record.from, Payload: record.type === "ack" ? null : orNil(record.payload), Type: record.type };
}

export interface RpcQueryRecord {
  readonly type: "ack" | "response";
  /** The member's name. */
  readonly from: string;
  /** Empty in an ack. */
  readonly payload: Uint8Array;
}

const decodeAnswer = decoder(field.struct({ type: field.lossyText, from: field.lossyText, payload: field.bytes }));

/** Skips records without a sender, which Serf agents can send just before the last one. Throws RefusedRequest. */
export function decodeQueryRecord(bytes: Uint8Array): Decoded<RpcQueryRecord> {
  const { type, from, payload } = decodeAnswer(bytes);
  if (type === "done") return DONE;
  return (type === "ack" || type === "response") && from !== "" ? { type, from, payload } : undefined;
}

/** Decodes a record of `monitor`: one log line. */
export const decodeLog = decoder(field.only("Log", field.lossyText));

function orNil(payload: Uint8Array): Uint8Array | null {
  return payload.length === 0 ? null : payload;
}
