/**
 * Encodes the messages of channels: a type byte, then one MessagePack array that begins with the kind and the channel.
 *
 *     hello      subscribed, age of the subscription in ms, all        first contact, until it is answered
 *     digest     checksum of the positions                             comparison of two subscribers
 *     positions  subscribed, reply, greeting, more, range, positions   what the sender holds, and so what it lacks
 *     data       sender, generation, first, index, segment, reply, records
 *     run        the same, with record sizes, a clock and ages         only in frames: the payloads follow the array as one block
 *     ack        generation, last                                      confirms the receiver's own records, and asks for none
 *     query      sender, age of the subscription in ms                 where does the subscription begin in this sender's logs?
 *     holdings   sender, the query's age, logs                         the answer
 *
 * An ack answers a run. It also replaces a position that `positions` omits, if the receiver is that position's sender.
 * `list-messages.ts` encodes the kinds `list` and `listed`, and `call-messages.ts` encodes calls and their replies.
 *
 * A message of a channel is one record, or several if it is too large for a packet. The records of a sender have consecutive
 * indexes. In channels over several zones, some structures have further fields at their end. Only the members that the directory
 * covers get queries and runs.
 */
import { channelMessageType } from "@hearsay/core";
import { Reader, utf8Length, Writer } from "@hearsay/wire";

/** What a member does in a channel over several zones. */
export interface Part {
  /** It passes messages on to other zones, and holds all of them. */
  readonly isBridge: boolean;
  /** Its program uses the channel. */
  readonly isUser: boolean;
}

/** Which messages of one sender's process a member holds. */
export interface Position {
  readonly sender: string;
  /** Generation of the sender's process. It grows with each restart. */
  readonly generation: number;
  /** Index of the oldest record held. */
  readonly first: number;
  /** The member holds all records up to this index. */
  readonly last: number;
  /** Number of the message that ends at or before `last`. */
  readonly seq: number;
  /** The member wants no record from this index on: the end of a gap after `last`, or of its window. 0: no limit. */
  readonly next: number;
  /** See `Data.droppedMs`. */
  readonly droppedMs?: number;
}

export interface ChannelRecord {
  /** Number of the message. */
  readonly seq: number;
  /** Whether the message ends with this record. */
  readonly isEnd: boolean;
  readonly bytes: Uint8Array;
  /** Time since the record was published, without the time in the network: ms. Undefined: it is new, or its age is not known. */
  readonly ageMs?: number;
}

export interface Positions {
  readonly type: "positions";
  readonly channel: string;
  /** Whether the sender of this list subscribes to the channel. */
  readonly subscribed: boolean;
  /** Whether the receiver should answer with its own positions. */
  readonly reply: boolean;
  /** Whether this answers a hello: the subscription begins after these positions. */
  readonly greeting: boolean;
  /** In the answer to a hello: whether more packets of it follow. Otherwise: whether this is a notice, which asks for no records. */
  readonly more: boolean;
  /** The list is complete for senders with names in this range; "" is open. Undefined: it is not complete. */
  readonly range: readonly [from: string, to: string] | undefined;
  readonly positions: readonly Position[];
  /** In the answer to a hello: its `ageMs`. A member that has not opened the channel omits it. */
  readonly helloAgeMs?: number;
  /** Over several zones: the sender is a bridge, but in as many channels as it can be. */
  readonly isFull?: boolean;
  /** Over several zones. */
  readonly part?: Part;
  /** Over several zones: the process of the receiver, and up to which index all zones have its records. */
  readonly passed?: { readonly generation: number; readonly index: number };
}

export interface Data {
  readonly type: "data";
  readonly channel: string;
  readonly sender: string;
  readonly generation: number;
  /** Index of the oldest record that the sender of this packet holds. */
  readonly first: number;
  /** Index of the first record in this packet. */
  readonly index: number;
  /**
   * The receiver forwards the packet to this part of the subscribers. A number from `count` on is `count` more than the number of a part of
   * the receiver's zone. Undefined: the receiver does not forward.
   */
  readonly segment: readonly [number: number, count: number] | undefined;
  /** Whether the receiver should answer with its position. */
  readonly reply: boolean;
  readonly records: readonly ChannelRecord[];
  /**
   * Over several zones: time since the latest record before `first` was published, by this process or an earlier one: ms. 0: there was
   * none.
   */
  readonly droppedMs?: number;
  /** Whether it has arrived as a run. */
  readonly isRun?: boolean;
  /** When the records had their ages, by the clock of the member that sends the run: ms. Packets do not carry it. */
  readonly datedAt?: number | undefined;
  /** In a run that has arrived: the generation of the process that has sent it. */
  readonly datedBy?: number | undefined;
}

/** What a member holds of one process of a sender, and where a subscription begins in it. */
export interface Holding {
  readonly position: Position;
  /** The subscription begins after this record, which belongs to this message. */
  readonly start: { readonly index: number; readonly seq: number };
  /** The last record that the member knows of. It may hold that beyond a gap. */
  readonly known: Holding["start"];
  /** Whether the member knows that the records up to `start` are older than the subscription. Otherwise it only lacks them. */
  readonly isWitness: boolean;
}

export interface Query {
  readonly type: "query";
  readonly channel: string;
  readonly sender: string;
  /** Time since the subscription began: ms. */
  readonly ageMs: number;
}

export interface Holdings extends Omit<Query, "type"> {
  readonly type: "holdings";
  readonly logs: readonly Holding[];
}

export interface Hello {
  readonly type: "hello";
  readonly channel: string;
  readonly subscribed: boolean;
  /** Time since the subscription began: ms. The answer has the positions of that time. */
  readonly ageMs: number;
  /** Whether the answer should list all senders, and not only those that cannot answer themselves. */
  readonly all: boolean;
  /** Over several zones. */
  readonly part?: Part;
}

interface Digest {
  readonly type: "digest";
  readonly channel: string;
  readonly checksum: number;
}

interface Ack {
  readonly type: "ack";
  readonly channel: string;
  readonly generation: number;
  readonly last: number;
}

export type ChannelMessage = Hello | Query | Holdings | Digest | Ack | Positions | Data;
type Writable<T> = { -readonly [Key in keyof T]: T[Key] };

/** `list-messages.ts` decodes the kinds "list" and "listed". */
const kinds = ["hello", "digest", "positions", "data", "run", "ack", "list", "listed", "query", "holdings"] as const;
type Kind = (typeof kinds)[number];
/** Largest number of processes of one sender whose logs are kept. It bounds the memory for a sender in a crash loop. */
export const maxLogs = 16;
/** Limits of the format, which receivers enforce. The sum of two such numbers is at most 2^53, and so is exact. */
export const maxGeneration = 2 ** 52;
export const maxIndex = 2 ** 48;
const maxSegments = 1024;
/** Stands for `Positions.isFull`. */
const fullText = "full";
export const maxChannelNameBytes = 128;
/** Bytes of a data message around its records, without the names. */
const dataOverhead = 48;
/** Bytes around the payload of one record. */
export const recordOverhead = 14;
/** Further bytes of a record that has an age. */
export const ageBytes = 5;
/** Largest run: bytes. Longer runs need fewer frames, but delay the other messages of their connection. */
const maxRunBytes = 128 * 1024;

/** Shared, because a new buffer costs more than a short message. */
const writer = new Writer({ dialect: "new" });

export function encodeChannelMessage(message: ChannelMessage): Uint8Array {
  writer.reset();
  writer.byte(channelMessageType);
  const { type, channel } = message;
  const begin = (fields: number) =>
    writer
      .array(2 + fields)
      .uint(kinds.indexOf(type))
      .text(channel);
  switch (message.type) {
    case "hello":
      begin(message.part ? 4 : message.all ? 3 : 2)
        .bool(message.subscribed)
        .uint(Math.round(message.ageMs));
      if (message.all || message.part) writer.bool(message.all);
      if (message.part) writePart(writer, message.part);
      break;
    case "digest":
      begin(1).uint(message.checksum);
      break;
    case "ack":
      begin(2).uint(message.generation).uint(message.last);
      break;
    case "query":
      begin(2).text(message.sender).uint(Math.round(message.ageMs));
      break;
    case "holdings":
      begin(3).text(message.sender).uint(message.ageMs).array(message.logs.length);
      for (const { position, start, known, isWitness } of message.logs) {
        writer.array(9).uint(position.generation).uint(position.first).uint(position.last).uint(position.seq);
        writer.uint(start.index).uint(start.seq).uint(known.index).uint(known.seq).bool(isWitness);
      }
      break;
    case "positions": {
      const { subscribed, reply, greeting, more, range, positions, helloAgeMs, isFull, part, passed } = message;
      // Without a range, its text carries the age of the hello and `isFull`.
      const text = range ?? [helloAgeMs === undefined ? "" : `${Math.round(helloAgeMs)}`, isFull ? fullText : ""];
      begin(part ? 10 : 7)
        .bool(subscribed)
        .bool(reply)
        .bool(greeting)
        .bool(more);
      writer.bool(range !== undefined).text(text.join("\0"));
      writer.array(positions.length);
      for (const { sender, generation, first, last, seq, next, droppedMs } of positions) {
        writer
          .array(droppedMs === undefined ? 6 : 7)
          .text(sender)
          .uint(generation);
        writer.uint(first).uint(last).uint(seq).uint(next);
        if (droppedMs !== undefined) writer.uint(Math.round(droppedMs));
      }
      if (part)
        writePart(writer, part)
          .uint(passed?.generation ?? 0)
          .uint(passed?.index ?? 0);
      break;
    }
    case "data": {
      const { sender, generation, first, index, segment = [0, 0], reply, records, droppedMs } = message;
      begin(droppedMs === undefined ? 8 : 9)
        .text(sender)
        .uint(generation)
        .uint(first)
        .uint(index)
        .uint(segment[0])
        .uint(segment[1])
        .bool(reply);
      writeRecords(writer, records);
      if (droppedMs !== undefined) writer.uint(Math.round(droppedMs));
    }
  }
  return writer.finish();
}

export function writeRecords(writer: Writer, records: readonly ChannelRecord[]): void {
  writer.array(records.length);
  for (const { seq, isEnd, bytes, ageMs } of records) {
    writer
      .array(ageMs === undefined ? 3 : 4)
      .uint(seq)
      .bool(isEnd)
      .bytes(bytes);
    // Rounding up would date a record before its publication.
    if (ageMs !== undefined) writer.uint(Math.floor(ageMs));
  }
}

/**
 * The parts of a frame. The records must be consecutive, and of one zone.
 * @param datedBy generation of this process
 */
export function encodeRun(run: Data, datedBy: number): Uint8Array[] {
  const { channel, sender, generation, first, index, segment, reply, records, datedAt = 0 } = run;
  writer.reset();
  writer.byte(channelMessageType).array(14);
  writer.uint(kinds.indexOf("run")).text(channel).text(sender);
  writer.uint(generation).uint(first).uint(index);
  writer
    .uint(segment?.[0] ?? 0)
    .uint(segment?.[1] ?? 0)
    .bool(reply);
  writer.uint(records[0]?.seq ?? 1).array(records.length);
  for (const { bytes, isEnd } of records) writer.uint(2 * bytes.length + Number(isEnd));
  const aged = records.findLastIndex(({ ageMs }) => ageMs !== undefined) + 1;
  // A simulated clock may be set back to before its start.
  writer.uint(datedBy).uint(Math.max(0, Math.ceil(datedAt)));
  writer.array(aged);
  for (let i = 0; i < aged; i++) writer.uint(Math.floor(records[i]!.ageMs ?? 0));
  return [writer.finish(), ...blocksOf(records)];
}

/** The payloads of records. Those that follow each other in one buffer form one block, because a connection copies each block apart. */
function blocksOf(records: readonly ChannelRecord[]): Uint8Array[] {
  if (records.length === 1) return [records[0]!.bytes];
  const blocks: Uint8Array[] = [];
  for (let i = 0; i < records.length; ) {
    const { bytes } = records[i++]!;
    let end = bytes.byteOffset + bytes.length;
    // The offset comes first: reading `buffer` makes V8 move a short array out of its heap.
    for (; records[i]?.bytes.byteOffset === end && records[i]!.bytes.buffer === bytes.buffer; i++)
      end += records[i]!.bytes.length;
    const length = end - bytes.byteOffset;
    blocks.push(length === bytes.length ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, length));
  }
  return blocks;
}

/** Divides a run of records into packets of this size. Only the last one asks for a reply. */
export function split(run: Data, maxBytes: number): Data[] {
  const { records } = run;
  const space = maxBytes - headBytes(run.channel, run.sender);
  const packets: Data[] = [];
  for (let start = 0, end = 0; start < records.length; start = end) {
    for (let left = space; end < records.length; end++) {
      const { bytes, ageMs } = records[end]!;
      left -= bytes.length + recordOverhead + (ageMs === undefined ? 0 : ageBytes);
      if (left < 0 && end > start) break;
    }
    const reply = run.reply && end === records.length;
    packets.push({ ...run, index: run.index + start, reply, records: records.slice(start, end) });
  }
  return packets;
}

/** Most bytes of a data message around its records. */
export function headBytes(channel: string, sender: string): number {
  return dataOverhead + utf8Length(channel) + utf8Length(sender);
}

function writePart(writer: Writer, { isBridge, isUser }: Part): Writer {
  return writer.uint(Number(isBridge) + 2 * Number(isUser));
}

function readPart(reader: Reader): Part {
  const flags = reader.uint(3);
  return { isBridge: flags % 2 === 1, isUser: flags >= 2 };
}

/** Undefined if the message is malformed. Payloads are copied, except in a long run in a frame. */
export function decodeChannelMessage(bytes: Uint8Array, isFrame = false): ChannelMessage | undefined {
  if (bytes[0] !== channelMessageType) return undefined;
  const reader = new Reader(bytes, 1);
  const fields = reader.array();
  const kind = kinds[reader.uint(kinds.length - 1)]!;
  const channel = reader.text();
  const message = decodeFields(reader, kind, channel, fields - 2, isFrame);
  return reader.ok && reader.remaining === 0 && channel !== "" ? message : undefined;
}

/** @param fields the number of fields after the kind and the channel */
function decodeFields(
  reader: Reader,
  kind: Kind,
  channel: string,
  fields: number,
  isFrame: boolean,
): ChannelMessage | undefined {
  if (kind === "hello") return decodeHello(reader, channel, fields);
  if (kind === "positions") return decodePositions(reader, channel, fields);
  if (kind === "data") return decodeData(reader, channel, fields);
  if (kind === "run") return decodeRun(reader, channel, fields, isFrame);
  if (kind === "digest" && fields === 1) return { type: kind, channel, checksum: reader.uint(0xffff_ffff) };
  if (kind === "ack" && fields === 2)
    return { type: kind, channel, generation: reader.uint(maxGeneration), last: reader.uint(maxIndex) };
  if (kind === "query" && fields === 2) return decodeQuery(reader, channel);
  return kind === "holdings" && fields === 3 ? decodeHoldings(reader, channel) : undefined;
}

function decodeHello(reader: Reader, channel: string, fields: number): Hello | undefined {
  if (fields < 2 || fields > 4) return undefined;
  const [subscribed, ageMs] = [reader.bool(), reader.uint(maxIndex)];
  const all = fields > 2 && reader.bool();
  return { type: "hello", channel, subscribed, ageMs, all, ...(fields > 3 ? { part: readPart(reader) } : {}) };
}

function decodePositions(reader: Reader, channel: string, fields: number): Positions | undefined {
  const hasZones = fields === 10;
  if (fields !== 7 && !hasZones) return undefined;
  const [subscribed, reply, greeting] = [reader.bool(), reader.bool(), reader.bool()];
  const [more, isComplete] = [reader.bool(), reader.bool()];
  const [from = "", to = ""] = reader.text().split("\0");
  const positions = Array.from({ length: reader.array() }, () => decodePosition(reader));
  if (!positions.every((position) => position !== undefined)) return undefined;
  const range = isComplete ? ([from, to] as const) : undefined;
  const hello = !isComplete && /^\d{1,15}$/.test(from) ? { helloAgeMs: Number(from) } : {};
  const full = !isComplete && to === fullText ? { isFull: true } : {};
  const type = "positions";
  const message: Positions = { type, channel, subscribed, reply, greeting, more, range, positions, ...hello, ...full };
  if (!hasZones) return message;
  const part = readPart(reader);
  return { ...message, part, passed: { generation: reader.uint(maxGeneration), index: reader.uint(maxIndex) } };
}

/** The fields with which both forms of data begin. The caller adds the records. */
function decodeHead(reader: Reader, channel: string): Writable<Data> | undefined {
  const sender = reader.text();
  const generation = reader.uint(maxGeneration);
  const [first, index] = [reader.uint(maxIndex), reader.uint(maxIndex)];
  const [number, count] = [reader.uint(maxSegments), reader.uint(maxSegments)];
  const segment = count === 0 ? undefined : ([number, count] as const);
  const reply = reader.bool();
  if (sender === "" || first === 0 || index < first) return undefined;
  return { type: "data", channel, sender, generation, first, index, segment, reply, records: [] };
}

function decodeData(reader: Reader, channel: string, fields: number): Data | undefined {
  const hasZones = fields === 9;
  const data = fields === 8 || hasZones ? decodeHead(reader, channel) : undefined;
  if (!data) return undefined;
  const records = Array.from({ length: reader.array() }, () => decodeRecord(reader));
  if (!records.every((record) => record !== undefined)) return undefined;
  data.records = records;
  if (hasZones) data.droppedMs = reader.uint(maxIndex);
  return data;
}

function decodeRun(reader: Reader, channel: string, fields: number, isFrame: boolean): Data | undefined {
  const run = fields === 12 ? decodeHead(reader, channel) : undefined;
  if (!run) return undefined;
  const seq = reader.uint(maxIndex);
  const sizes = readNumbers(reader, 2 * maxRunBytes);
  run.isRun = true;
  run.datedBy = reader.uint(maxGeneration);
  run.datedAt = reader.uint(maxIndex);
  const ages = readNumbers(reader, maxIndex);
  const records = decodeBlock(reader, seq, sizes, ages, isFrame);
  if (records) run.records = records;
  return records && run;
}

function decodeQuery(reader: Reader, channel: string): Query | undefined {
  const sender = reader.text();
  const ageMs = reader.uint(maxIndex);
  return sender === "" ? undefined : { type: "query", channel, sender, ageMs };
}

function decodeHoldings(reader: Reader, channel: string): Holdings | undefined {
  const query = decodeQuery(reader, channel);
  const count = reader.array();
  if (!query || count < 0 || count > maxLogs) return undefined;
  const logs = Array.from({ length: count }, () => decodeHolding(reader, query.sender));
  return logs.every((log) => log !== undefined) ? { ...query, type: "holdings", logs } : undefined;
}

function decodeHolding(reader: Reader, sender: string): Holding | undefined {
  if (reader.array() !== 9) return undefined;
  const generation = reader.uint(maxGeneration);
  const [first, last, seq] = [reader.uint(maxIndex), reader.uint(maxIndex), reader.uint(maxIndex)];
  const start = { index: reader.uint(last), seq: reader.uint(maxIndex) };
  const known = { index: reader.uint(maxIndex), seq: reader.uint(maxIndex) };
  if (first < 1 || first > last + 1) return undefined;
  return { position: { sender, generation, first, last, seq, next: 0 }, start, known, isWitness: reader.bool() };
}

function readNumbers(reader: Reader, most: number): number[] {
  const numbers: number[] = [];
  for (let count = reader.array(); count > 0; count--) numbers.push(reader.uint(most));
  return numbers;
}

/**
 * The records of a run. They share the block. It is copied if it would pin many other bytes.
 * @param ages of the first records
 */
function decodeBlock(
  reader: Reader,
  firstSeq: number,
  sizes: readonly number[],
  ages: readonly number[],
  isFrame: boolean,
): ChannelRecord[] | undefined {
  if (firstSeq === 0 || reader.remaining > maxRunBytes) return undefined;
  let seq = firstSeq;
  const view = new Uint8Array(reader.bytes.buffer, reader.bytes.byteOffset + reader.offset, reader.remaining);
  const block = isFrame && view.length >= Math.min(maxRunBytes, view.buffer.byteLength) / 4 ? view : view.slice();
  reader.offset = reader.end;
  let at = 0;
  const records = sizes.map((size, i): ChannelRecord => {
    const isEnd = (size & 1) === 1;
    const bytes = sizes.length === 1 ? block : block.subarray(at, at + (size >> 1));
    at += size >> 1;
    const own = isEnd ? seq++ : seq;
    return i < ages.length ? { seq: own, isEnd, bytes, ageMs: ages[i]! } : { seq: own, isEnd, bytes };
  });
  return at === block.length ? records : undefined;
}

function decodePosition(reader: Reader): Position | undefined {
  const fields = reader.array();
  if (fields !== 6 && fields !== 7) return undefined;
  const position = {
    sender: reader.text(),
    generation: reader.uint(maxGeneration),
    first: reader.uint(maxIndex),
    last: reader.uint(maxIndex),
    seq: reader.uint(maxIndex),
    next: reader.uint(maxIndex),
    ...(fields === 7 ? { droppedMs: reader.uint(maxIndex) } : {}),
  };
  const { sender, first, last, next } = position;
  return sender !== "" && first >= 1 && first <= last + 1 && (next === 0 || next > last + 1) ? position : undefined;
}

export function decodeRecord(reader: Reader): ChannelRecord | undefined {
  const fields = reader.array();
  if (fields !== 3 && fields !== 4) return undefined;
  const seq = reader.uint(maxIndex);
  const isEnd = reader.bool();
  const bytes = reader.blobCopy();
  const age = fields === 4 ? { ageMs: reader.uint(maxIndex) } : {};
  return seq > 0 && bytes ? { seq, isEnd, bytes, ...age } : undefined;
}

/**
 * Highest generation that a message may have now. The limit rises, so that a sender can supersede a forged generation at the limit.
 * @param wallMs ms since 1970
 */
export function generationLimit(wallMs: number): number {
  return maxGeneration / 2 + wallMs;
}

export function highestGenerationIn(message: ChannelMessage): number {
  if (message.type === "data" || message.type === "ack") return message.generation;
  if (message.type === "holdings") return Math.max(0, ...message.logs.map(({ position }) => position.generation));
  return message.type === "positions" ? message.positions.reduce((most, one) => Math.max(most, one.generation), 0) : 0;
}

/**
 * A process that must raise its generation adds a multiple of this prime, so that subscribers recognise the messages that they have
 * received under the lower one. Generations are times in ms: two processes get congruent ones by a chance of 1 in 16 million.
 */
const generationStep = 16_777_213;

export function isSameProcess(a: number, b: number): boolean {
  return a === b || (a - b) % generationStep === 0;
}

/** The generation that a process takes in order to supersede another one. */
export function generationAbove(other: number, own: number): number {
  const raised = own + Math.ceil((other - own) / generationStep) * generationStep;
  // Near the limit, or at this node's generation, the other generation is forged.
  return raised > other && raised < maxGeneration / 2 ? raised : other + 1;
}
