/**
 * Messages of the cut detector, between members that use it. Numbers are big-endian; a name is a length (u8) and UTF-8.
 *
 *     0xee   kind, u8   number, u32                                        ping and its ack
 *     0xee   kind, u8   record   record …                                  all others
 *
 *     record: length, u16   incarnation, u32   name of the subject   count, u8   names of observers
 *
 * A later version may add bytes to a record, and kinds.
 */
import { cutMessageType } from "@hearsay/core";
import { readUtf8, utf8Length, writeUtf8 } from "@hearsay/wire";

export const CutMessageKind = {
  ping: 1,
  ack: 2,
  /** The receiver is asked to check the subjects. The records have no observers. */
  check: 3,
  /** The observers do not reach the subject. */
  failed: 4,
  /** The observers reach the subject. */
  reached: 5,
  /** The receiver is the subject. It was removed, and is a member again. */
  returned: 6,
} as const;

export type RecordKind = 3 | 4 | 5 | 6;

export interface SubjectRecord {
  readonly subject: string;
  readonly incarnation: number;
  readonly observers: readonly string[];
}

export type CutMessage =
  | { readonly kind: 1 | 2; readonly seqNo: number }
  | { readonly kind: RecordKind; readonly records: readonly SubjectRecord[] }
  /** A kind that a later version has added. */
  | { readonly kind: "unknown" };

/** Bytes before the records. */
export const headBytes = 2;

export function encodeEcho(kind: 1 | 2, seqNo: number): Uint8Array {
  const bytes = new Uint8Array(6);
  bytes[0] = cutMessageType;
  bytes[1] = kind;
  new DataView(bytes.buffer).setUint32(2, seqNo);
  return bytes;
}

export function recordLength({ subject, observers }: SubjectRecord): number {
  return 2 + 4 + textLength(subject) + 1 + observers.reduce((sum, name) => sum + textLength(name), 0);
}

export function encodeRecords(kind: RecordKind, records: readonly SubjectRecord[]): Uint8Array {
  const bytes = new Uint8Array(records.reduce((sum, record) => sum + recordLength(record), headBytes));
  const view = new DataView(bytes.buffer);
  bytes[0] = cutMessageType;
  bytes[1] = kind;
  let at = headBytes;
  const writeText = (text: string) => {
    bytes[at] = utf8Length(text);
    at = writeUtf8(text, bytes, at + 1);
  };
  for (const record of records) {
    view.setUint16(at, recordLength(record) - 2);
    view.setUint32(at + 2, record.incarnation);
    at += 6;
    writeText(record.subject);
    bytes[at++] = record.observers.length;
    for (const name of record.observers) writeText(name);
  }
  return bytes;
}

/** Undefined if the message is malformed. Never throws. */
export function decodeCutMessage(bytes: Uint8Array): CutMessage | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const kind = bytes[1];
  if (kind === CutMessageKind.ping || kind === CutMessageKind.ack)
    return bytes.length >= 6 ? { kind, seqNo: view.getUint32(2) } : undefined;
  if (kind === undefined) return undefined;
  if (!isRecordKind(kind)) return { kind: "unknown" };
  const records: SubjectRecord[] = [];
  for (let at = headBytes; at < bytes.length; ) {
    const end = at + 2 <= bytes.length ? at + 2 + view.getUint16(at) : Number.POSITIVE_INFINITY;
    const record = end <= bytes.length ? decodeRecord(bytes, view, at + 2, end) : undefined;
    if (record === undefined) return undefined;
    records.push(record);
    at = end;
  }
  return { kind, records };
}

function isRecordKind(kind: number): kind is RecordKind {
  return kind >= CutMessageKind.check && kind <= CutMessageKind.returned;
}

function decodeRecord(bytes: Uint8Array, view: DataView, start: number, end: number): SubjectRecord | undefined {
  if (start + 4 > end) return undefined;
  let at = start + 4;
  const readText = (): string | undefined => {
    const from = at + 1;
    at = from + (at < end ? bytes[at]! : 0);
    return from < at && at <= end ? readUtf8(bytes, from, at) : undefined;
  };
  const subject = readText();
  if (subject === undefined || at >= end) return undefined;
  const count = bytes[at++]!;
  const observers: string[] = [];
  for (let i = 0; i < count; i++) {
    const name = readText();
    if (name === undefined) return undefined;
    observers.push(name);
  }
  return { subject, incarnation: view.getUint32(start), observers };
}

function textLength(text: string): number {
  return 1 + utf8Length(text);
}
