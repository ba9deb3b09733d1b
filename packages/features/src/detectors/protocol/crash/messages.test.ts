import { crashMessageType } from "@hearsay/core";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type CrashReport, decodeReports, encodeReports, maxObservers, reportLength, statementOf } from "./messages.ts";

const name = fc.string({ unit: "grapheme", minLength: 1, maxLength: 20 });
const u32 = fc.nat(0xffff_ffff);
const stop = fc.record({ kind: fc.constant("stop" as const), name, incarnation: u32 });
const refusal = fc.record({
  kind: fc.constant("refusal" as const),
  name,
  incarnation: u32,
  ageMs: fc.nat(0xffff),
  endpoint: fc.record({ address: fc.ipV4(), port: fc.nat(0xffff) }),
  observers: fc.array(name, { minLength: 1, maxLength: maxObservers }),
});
const known: CrashReport = { kind: "stop", name: "a", incarnation: 7 };
const signature = fc.uint8Array({ minLength: 64, maxLength: 64 }).filter((bytes) => bytes.some((byte) => byte !== 0));
/** The same with signatures; of a refusal, only the first observer has signed. */
const signedStop = fc.tuple(stop, signature).map(([report, by]) => ({ ...report, signature: by }));
const signedRefusal = fc
  .tuple(refusal, signature)
  .map(([report, by]) => ({ ...report, signatures: new Map([[report.observers[0]!, by]]) }))
  .filter(({ observers }) => new Set(observers).size === observers.length);
const reports = fc.array(fc.oneof(stop, refusal, signedStop, signedRefusal), { maxLength: 5 });

describe("reports about ended processes", () => {
  it("are decoded as they were encoded, in the stated length", () => {
    fc.assert(
      fc.property(reports, (given) => {
        const bytes = encodeReports(given);
        expect(bytes.length).toBe(given.reduce((sum, report) => sum + reportLength(report), 1));
        const read = decodeReports(bytes);
        // They are only borrowed from a packet.
        bytes.fill(0xee);
        expect(read).toEqual(given);
      }),
    );
  });

  it("are refused as a whole when cut off, and never throw", () => {
    fc.assert(
      fc.property(refusal, fc.nat(), fc.uint8Array({ maxLength: 80 }), (given, cut, noise) => {
        const bytes = encodeReports([given]);
        expect(decodeReports(bytes.subarray(0, 2 + (cut % (bytes.length - 2))))).toBeUndefined();
        decodeReports(Uint8Array.of(crashMessageType, ...noise));
      }),
    );
  });

  it("are refused as a whole if one of them is empty", () => {
    const bytes = encodeReports([known]).subarray(1);
    expect(decodeReports(Uint8Array.of(crashMessageType, 0, 0, ...bytes))).toBeUndefined();
  });

  it("of a silence keep its length, and no signature fits two kinds", () => {
    const base = { name: "a", incarnation: 7, ageMs: 3, endpoint: { address: "10.0.0.9", port: 1 }, observers: ["b"] };
    const reports: CrashReport[] = [
      { ...base, kind: "silence", silentMs: 60_000, signatures: new Map([["b", new Uint8Array(64).fill(1)]]) },
      { ...base, kind: "answer" },
      { ...base, kind: "refusal" },
    ];
    expect(decodeReports(encodeReports(reports))).toEqual(reports);
    expect(new Set(reports.map((report) => String(statementOf(report, "b")))).size).toBe(3);
  });

  it("about a blocked member have only its name and incarnation", () => {
    const blocked: CrashReport = { kind: "blocked", name: "a", incarnation: 7 };
    expect([...encodeReports([blocked])]).toEqual([crashMessageType, 0, 7, 5, 1, 97, 0, 0, 0, 7]);
    expect(decodeReports(encodeReports([blocked, known]))).toEqual([blocked, known]);
  });

  it("of an unknown kind are skipped", () => {
    const unknown = [0, 3, 99, 1, 2];
    expect(decodeReports(Uint8Array.of(crashMessageType, ...unknown, ...encodeReports([known]).subarray(1)))).toEqual([
      known,
    ]);
  });

  it("are refused as a whole if one of them says too little, or too much", () => {
    /** A report of this kind about the member "a" with incarnation 7. */
    const isRead = (kind: number, ...rest: readonly number[]) => {
      const report = [kind, 1, 97, 0, 0, 0, 7, ...rest];
      return decodeReports(Uint8Array.of(crashMessageType, 0, report.length, ...report)) !== undefined;
    };
    const [age, port, address] = [
      [0, 0],
      [0, 1],
      [1, 58],
    ];
    const refused = (...rest: readonly number[]) => isRead(2, ...age!, ...port!, ...rest);
    const observers = (count: number) => Array.from({ length: count }, () => [1, 98]).flat();
    expect([isRead(1), refused(...address!, 1, 1, 98), refused(...address!, 8, ...observers(8))]).toEqual([
      true,
      true,
      true,
    ]);
    expect([refused(...address!, 0), refused(...address!, 9, ...observers(9)), refused(...address!, 2, 1, 98)]).toEqual(
      [false, false, false],
    );
    // An address that is empty or no UTF-8, no number of observers, an empty observer, no port.
    expect([
      refused(0, 1, 1, 98),
      refused(1, 0xff, 1, 1, 98),
      refused(...address!),
      refused(...address!, 1, 0),
    ]).toEqual([false, false, false, false]);
    expect(isRead(2, ...age!)).toBe(false);
    expect(decodeReports(Uint8Array.of(crashMessageType, 0, 6, 1, 0, 0, 0, 0, 7))).toBeUndefined();
  });
});
