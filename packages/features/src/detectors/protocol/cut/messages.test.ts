import { describe, expect, it } from "vitest";
import { CutMessageKind, decodeCutMessage, encodeEcho, encodeRecords, recordLength } from "./messages.ts";

const records = [
  { subject: "web-1", incarnation: 4_000_000_000, observers: ["a", "länger"] },
  { subject: "x", incarnation: 0, observers: [] },
];

describe("messages of the cut detector", () => {
  it("are read as they were written", () => {
    const bytes = encodeRecords(CutMessageKind.failed, records);
    expect(bytes.length).toBe(2 + recordLength(records[0]!) + recordLength(records[1]!));
    expect(decodeCutMessage(bytes)).toEqual({ kind: CutMessageKind.failed, records });
    expect(decodeCutMessage(encodeEcho(CutMessageKind.ack, 7))).toEqual({ kind: CutMessageKind.ack, seqNo: 7 });
  });

  it("are refused if they are cut off anywhere within a record", () => {
    const bytes = encodeRecords(CutMessageKind.failed, records.slice(0, 1));
    for (let length = 3; length < bytes.length; length++)
      expect(decodeCutMessage(bytes.subarray(0, length)), `${length} bytes`).toBeUndefined();
    expect(decodeCutMessage(Uint8Array.of(0xee))).toBeUndefined();
    expect(decodeCutMessage(encodeEcho(CutMessageKind.ping, 7).subarray(0, 5))).toBeUndefined();
  });

  it("are refused if a record ends within a name", () => {
    const isRead = (...record: readonly number[]) =>
      decodeCutMessage(Uint8Array.of(0xee, CutMessageKind.failed, 0, record.length, ...record)) !== undefined;
    const start = [0, 0, 0, 1];
    expect([isRead(...start, 1, 97, 1, 98, 0), isRead(...start, 1, 97, 1, 1, 98)]).toEqual([false, true]);
    for (const short of [[], start, [...start, 1, 97], [...start, 0, 0], [...start, 2, 97, 0], [...start, 1, 97, 1]])
      expect(isRead(...short), `${short}`).toBe(false);
  });

  it("may have kinds and fields of later versions", () => {
    expect(decodeCutMessage(Uint8Array.of(0xee, 99, 1, 2, 3))).toEqual({ kind: "unknown" });
    const bytes = encodeRecords(CutMessageKind.check, records.slice(1));
    const longer = Uint8Array.of(...bytes, 42);
    longer[3] = longer[3]! + 1;
    expect(decodeCutMessage(longer)).toEqual({ kind: CutMessageKind.check, records: records.slice(1) });
  });
});
