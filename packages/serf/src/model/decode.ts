/**
 * Decodes Serf messages. Each function reads the value after the type byte and returns it. The caller must check the reader's
 * `failure` before it uses the result. Byte fields are views of the input unless noted.
 */
import { field, type Reader, readUtf8 } from "@hearsay/wire";
import { readOrigin } from "./event-origin.ts";
import {
  type EventSlot,
  type JoinIntent,
  type LeaveIntent,
  type MemberRecordMessage,
  maxFilters,
  type Query,
  type QueryResponse,
  type Relay,
  type SerfState,
  type SlotEvent,
  type UserEvent,
} from "./messages.ts";
import { readTags } from "./tags.ts";

const noBytes = new Uint8Array(0);

/** About 35 years. */
const maxAgeMs = 2 ** 40;

// In declaration order, for peers that encode a structure as an array.
const stateFields = ["LTime", "StatusLTimes", "LeftMembers", "EventLTime", "Events", "QueryLTime"] as const;
const slotFields = ["LTime", "Events"] as const;

export const readLeave = field.struct<LeaveIntent>({
  lTime: readLTime,
  node: field.text,
  prune: field.bool,
  processId: { name: "Pid", read: (reader) => (reader.tryNil() ? undefined : field.u32(reader) | 0) },
});

export const readJoin = field.struct<JoinIntent>({ lTime: readLTime, node: field.text });

/** Limits of a decoded push/pull state. No valid state exceeds them; surplus entries are skipped. */
interface StateLimits {
  readonly maxNames: number;
  readonly maxEvents: number;
}

/** Byte fields are copies, because the event buffer keeps them. */
export function readState(reader: Reader, limits: StateLimits): SerfState {
  const state: SerfState = {
    lTime: 0,
    eventLTime: 0,
    queryLTime: 0,
    statusLTimes: new Map(),
    leftMembers: [],
    events: [],
  };
  reader.struct(stateFields, (index) => {
    if (index === 0) state.lTime = readLTime(reader);
    else if (index === 1) readStatusLTimes(reader, state.statusLTimes, limits.maxNames);
    else if (index === 2) readNames(reader, state.leftMembers, limits.maxNames);
    else if (index === 3) state.eventLTime = readLTime(reader);
    else if (index === 4) readSlots(reader, state.events, limits.maxEvents);
    else state.queryLTime = readLTime(reader);
  });
  return state;
}

export const readUserEvent = field.struct<UserEvent>({
  lTime: readLTime,
  name: field.text,
  payload: field.viewOrNull,
  coalesce: { name: "CC", read: field.bool },
  origin: { read: readOrigin, missing: undefined },
  ageMs: { name: "Age", read: readAge, missing: undefined },
});

/** Keeps one surplus filter, by which `Filters` refuses the query. */
const readFilters = field.firstOf((reader) => reader.blobView() ?? noBytes, maxFilters + 1);

export const readQuery = field.struct<Query>({
  lTime: readLTime,
  id: { name: "ID", read: field.u32 },
  addr: field.viewOrNull,
  port: field.u16,
  sourceNode: field.text,
  filters: field.nullable(readFilters),
  flags: field.u32,
  relayFactor: field.u8,
  timeoutNs: { name: "Timeout", read: (reader) => Number(reader.i64()) },
  name: field.text,
  payload: field.viewOrNull,
});

export const readQueryResponse = field.struct<QueryResponse>({
  lTime: readLTime,
  id: { name: "ID", read: field.u32 },
  from: field.text,
  flags: field.u32,
  payload: field.viewOrNull,
});

const readRelayHeader = field.struct({
  destAddr: field.struct({ addr: { name: "IP", read: field.viewOrNull }, port: field.u16, zone: field.lossyText }),
  destName: field.text,
});

/** Reads to the end of the input: the wrapped message is the rest after the header. */
export function readRelay(reader: Reader): Relay {
  const { destAddr, destName } = readRelayHeader(reader);
  return { ...destAddr, destName, message: reader.bytes.subarray(reader.offset, reader.end) };
}

const memberRecord = field.struct<MemberRecordMessage>({
  name: field.text,
  addr: field.viewOrNull,
  port: field.u16,
  tags: readTags,
  status: (reader) => reader.int(0, 0x7fff_ffff),
  protocolMin: field.u8,
  protocolMax: field.u8,
  protocolCur: field.u8,
  delegateMin: field.u8,
  delegateMax: field.u8,
  delegateCur: field.u8,
});

/** Null when the responder does not know the member. */
export const readMemberRecord = field.nullable(memberRecord);

/** A Lamport time. A u64 that a number cannot hold exactly becomes a value above `maxLTime`, which every clock refuses. */
function readLTime(reader: Reader): number {
  return Number(reader.u64());
}

/** Capped, so that a forged age stays a safe integer while it grows at this node. */
function readAge(reader: Reader): number | undefined {
  return reader.tryNil() ? undefined : Math.min(field.u53(reader), maxAgeMs);
}

function readStatusLTimes(reader: Reader, into: Map<string, number>, limit: number): void {
  const count = reader.map();
  for (let i = 0; i < count && reader.ok; i++) {
    const name = readName(reader);
    const lTime = readLTime(reader);
    if (reader.ok && name !== undefined && into.size < limit) into.set(name, lTime);
  }
}

function readNames(reader: Reader, into: string[], limit: number): void {
  const count = reader.array();
  for (let i = 0; i < count && reader.ok; i++) {
    const name = readName(reader);
    if (reader.ok && name !== undefined && into.length < limit) into.push(name);
  }
}

/** A name, or undefined if it is not UTF-8. One member with such a name must not make the whole state unreadable. */
function readName(reader: Reader): string | undefined {
  const bytes = reader.blobView();
  return bytes === null ? "" : readUtf8(bytes, 0, bytes.length);
}

const readSlotEvent = field.struct<SlotEvent>({
  name: field.text,
  payload: field.bytesOrNull,
  origin: { read: readOrigin, missing: undefined },
  ageMs: { name: "Age", read: readAge, missing: undefined },
  minAgeMs: { name: "MinAge", read: readAge, missing: undefined },
});

function readSlots(reader: Reader, into: EventSlot[], limit: number): void {
  let kept = 0;
  const count = reader.array();
  for (let i = 0; i < count && reader.ok; i++) {
    if (reader.tryNil()) continue;
    const slot: EventSlot = { lTime: 0, events: [] };
    reader.struct(slotFields, (index) => {
      if (index === 0) {
        slot.lTime = readLTime(reader);
        return;
      }
      const events = reader.array();
      for (let j = 0; j < events && reader.ok; j++) {
        const event = readSlotEvent(reader);
        if (kept++ < limit) slot.events.push(event);
      }
    });
    if (slot.events.length > 0) into.push(slot);
  }
}
