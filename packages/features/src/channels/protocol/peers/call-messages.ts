/**
 * Encodes the calls between the members of one zone, and their replies. After the type byte come MessagePack values:
 * the kind, the `CallHead`, and these fields.
 *
 *     compare   sender, digests                                        reply: the channels whose checksums differ
 *     recall    cursor, channel, age in ms                             reply: the next piece, or the names of senders
 *     keep      start, end, channel, isHeir, piece, marks if any       reply: whether the piece was refused
 *     reply     isRefused, names, piece
 */
import { channelMessageType } from "@hearsay/core";
import { Reader, utf8Length, Writer } from "@hearsay/wire";
import {
  type ChannelRecord,
  decodeRecord,
  type Holding,
  maxChannelNameBytes,
  maxGeneration,
  maxIndex,
  writeRecords,
} from "./messages.ts";

/** Most marks in `keep`. */
export const maxSentMarks = 16;

type LogPlace = Holding["start"];

/** A place among the messages of all processes of a sender. */
export interface Cursor extends LogPlace {
  readonly sender: string;
  readonly generation: number;
}

/** The records that follow a place. */
export interface Piece extends Cursor {
  /** Number of requested messages before the place that the member lacks. */
  readonly missed: number;
  readonly records: readonly ChannelRecord[];
}

/** Compares the positions of a sender in several channels. The sender "" stands for all senders. */
interface Compare {
  readonly type: "compare";
  readonly sender: string;
  readonly digests: readonly (readonly [channel: string, checksum: number])[];
}

/** Requests the records after a place, or from an age on if the generation is 0. The sender "" requests the names of senders. */
export interface Recall {
  readonly type: "recall";
  readonly channel: string;
  readonly after: Cursor;
  readonly ageMs: number;
}

/** Transfers one piece of the records after `start`, up to `end`. */
export interface Keep {
  readonly type: "keep";
  readonly channel: string;
  /** Whether the caller leaves, so that the receiver has to serve the subscribers. */
  readonly isHeir: boolean;
  readonly start: LogPlace;
  readonly end: LogPlace;
  readonly piece: Piece;
  /** The dates of messages that the receiver may never get, before and after `start`. A subscription counts its share by them. */
  readonly marks?: readonly SentMark[];
}

/** The place before some messages, and the age of the last of them. */
interface SentMark extends LogPlace {
  readonly ageMs: number;
}

export interface Reply {
  readonly type: "reply";
  readonly isRefused: boolean;
  readonly names: readonly string[];
  readonly piece: Piece | undefined;
}

/** The call's number, and the generation and the clock of the calling process. The reply repeats them. */
type CallHead = readonly [id: number, generation: number, sentAt: number];
export type Call = Compare | Recall | Keep;
export type CallMessage = (Call | Reply) & { readonly head: CallHead };

export const emptyReply: Reply = { type: "reply", isRefused: false, names: [], piece: undefined };
/** Most bytes of a call around its names and records. */
export const callOverhead = 80;
const kinds = ["compare", "recall", "keep", "reply"] as const;
const firstKind = 10;
const writer = new Writer({ dialect: "new" });

/** Calls have no outer array: the kind follows the type byte. */
export function isCallMessage(bytes: Uint8Array): boolean {
  return bytes[0] === channelMessageType && kinds[bytes[1]! - firstKind] !== undefined;
}

export function encodeCallMessage(message: CallMessage): Uint8Array {
  const place = ({ index, seq }: LogPlace) => writer.uint(index).uint(seq);
  const cursor = (at: Cursor) => place(at).text(at.sender).uint(at.generation);
  writer.reset();
  writer.byte(channelMessageType).uint(firstKind + kinds.indexOf(message.type));
  for (const number of message.head) writer.uint(number);
  if (message.type === "compare") {
    writer.text(message.sender).array(message.digests.length);
    for (const [channel, checksum] of message.digests) writer.text(channel).uint(checksum);
  } else if (message.type === "recall") cursor(message.after).text(message.channel).uint(message.ageMs);
  else if (message.type === "keep") {
    place(message.start);
    place(message.end).text(message.channel).bool(message.isHeir);
  } else {
    writer.bool(message.isRefused).array(message.names.length);
    for (const name of message.names) writer.text(name);
  }
  const piece = "piece" in message ? message.piece : undefined;
  if (piece) writeRecords(cursor(piece).uint(piece.missed), piece.records);
  if (message.type === "keep" && message.marks) {
    writer.array(message.marks.length);
    for (const mark of message.marks) place(mark).uint(mark.ageMs);
  }
  return writer.finish();
}

/** Undefined if the message is malformed. @param mostGeneration see `generationLimit` */
export function decodeCallMessage(bytes: Uint8Array, mostGeneration = maxGeneration): CallMessage | undefined {
  if (!isCallMessage(bytes)) return undefined;
  const reader = new Reader(bytes, 2);
  const number = () => reader.uint(maxIndex);
  const list = <T>(read: () => T) => Array.from({ length: reader.array() }, read);
  const place = () => ({ index: number(), seq: number() });
  const cursor = () => ({ ...place(), sender: reader.text(), generation: reader.uint(mostGeneration) });
  const piece = () => ({ ...cursor(), missed: number(), records: list(() => decodeRecord(reader)!) });
  const type = kinds[bytes[1]! - firstKind]!;
  const head = [number(), reader.uint(mostGeneration), number()] as const;
  let message: CallMessage;
  if (type === "compare")
    message = { type, head, sender: reader.text(), digests: list(() => [reader.text(), number()] as const) };
  else if (type === "recall") message = { type, head, after: cursor(), channel: reader.text(), ageMs: number() };
  else if (type === "keep")
    message = {
      type,
      head,
      start: place(),
      end: place(),
      channel: reader.text(),
      isHeir: reader.bool(),
      piece: piece(),
      ...(reader.remaining > 0 && { marks: list(() => ({ ...place(), ageMs: number() })) }),
    };
  else {
    const [isRefused, names] = [reader.bool(), list(() => reader.text())];
    message = { type, head, isRefused, names, piece: reader.remaining > 0 ? piece() : undefined };
  }
  return reader.ok && reader.remaining === 0 && isValid(message) ? message : undefined;
}

function isValid(message: CallMessage): boolean {
  if (!("piece" in message) || !message.piece) return true;
  const { sender, index, records } = message.piece;
  if (sender === "" || !records.every(Boolean)) return false;
  if (message.type === "reply") return true;
  const { channel, start, end, marks = [] } = message;
  if (marks.length > maxSentMarks || marks.some((mark) => mark.index >= end.index || mark.seq > end.seq)) return false;
  const isNamed = channel !== "" && utf8Length(channel) <= maxChannelNameBytes;
  return isNamed && start.index <= index && index + records.length <= end.index;
}
