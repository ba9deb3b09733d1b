/**
 * Messages about ended processes and lost hosts, between members that watch each other. Each message has one or more reports:
 *
 *     0xeb   report   report …
 *
 *     length, u16   kind, u8   name   incarnation, u32              kind 1: the member stops as planned
 *     … age in ms, u16   port, u16   address   count, u8   names    kind 2: its host refuses connections
 *     the same, with the length of the silence in ms, u16, after the port   kind 3: its host is silent
 *     the same as kind 2                                                    kind 4: it has answered after a report of kind 3
 *
 * Members that sign their claims (`identity/`) append signatures of 64 bytes: the stopping member one, and each observer one, which
 * is zeros if it is missing. Older members ignore them.
 *
 * A name or an address is a length (u8) and UTF-8. Reports of an unknown kind are skipped. The first message of a watch stream
 * has no report, or the latest stop report about the member that it goes to.
 */
import { crashMessageType, type Endpoint } from "@hearsay/core";
import { readUtf8, utf8Length, writeUtf8 } from "@hearsay/wire";
import { signatureBytes } from "../../../identity/protocol/signer.ts";

/** The member has announced that its process stops. */
export interface StopReport {
  readonly kind: "stop";
  readonly name: string;
  readonly incarnation: number;
  /** Signature of the member, see `statementOf`. */
  readonly signature?: Uint8Array;
}

export interface ObserverReport {
  /**
   * "refusal": connections to the member's port are refused, although they were accepted before. "silence": its host answers neither
   * pings nor connections. "answer": the member has answered since its host was reported.
   */
  readonly kind: "refusal" | "silence" | "answer";
  readonly name: string;
  readonly incarnation: number;
  /** Time since the first observation: ms. Each hop adds the time for which it has held the report. */
  readonly ageMs: number;
  readonly endpoint: Endpoint;
  /** Only for "silence": its length at the first observer, ms. */
  readonly silentMs?: number;
  /** The members that made the observation, 1 … `maxObservers`. */
  readonly observers: readonly string[];
  /** Signatures of observers by their name, see `statementOf`. At least one. */
  readonly signatures?: ReadonlyMap<string, Uint8Array>;
}

export type CrashReport = StopReport | ObserverReport;

export const maxObservers = 8;
/** A kind is written as its index plus 1. */
const kinds = ["stop", "refusal", "silence", "answer"] as const;
const maxAgeMs = 0xffff;
const noSignature = new Uint8Array(signatureBytes);

/** The bytes that a member signs: its own part of the report, without the times. */
export function statementOf(report: CrashReport, observer: string): Uint8Array {
  const { name, incarnation } = report;
  if (report.kind === "stop") return encodeReports([{ kind: "stop", name, incarnation }]);
  const { kind, endpoint } = report;
  return encodeReports([{ kind, name, incarnation, ageMs: 0, endpoint, observers: [observer] }]);
}

export function reportLength(report: CrashReport): number {
  const common = 2 + 1 + textLength(report.name) + 4;
  if (report.kind === "stop") return common + (report.signature ? signatureBytes : 0);
  const observers = report.observers.reduce((sum, name) => sum + textLength(name), 0);
  const signatures = report.signatures ? signatureBytes * report.observers.length : 0;
  const numbers = report.kind === "silence" ? 6 : 4;
  return common + numbers + textLength(report.endpoint.address) + 1 + observers + signatures;
}

export function encodeReports(reports: readonly CrashReport[]): Uint8Array {
  const length = reports.reduce((sum, report) => sum + reportLength(report), 1);
  const bytes = new Uint8Array(length);
  const view = new DataView(bytes.buffer);
  bytes[0] = crashMessageType;
  let at = 1;
  const writeBytes = (part: Uint8Array) => {
    bytes.set(part, at);
    at += part.length;
  };
  const writeText = (text: string) => {
    bytes[at] = utf8Length(text);
    at = writeUtf8(text, bytes, at + 1);
  };
  for (const report of reports) {
    view.setUint16(at, reportLength(report) - 2);
    bytes[at + 2] = kinds.indexOf(report.kind) + 1;
    at += 3;
    writeText(report.name);
    view.setUint32(at, report.incarnation);
    at += 4;
    if (report.kind === "stop") {
      if (report.signature) writeBytes(report.signature);
      continue;
    }
    view.setUint16(at, Math.min(maxAgeMs, Math.round(report.ageMs)));
    view.setUint16(at + 2, report.endpoint.port);
    if (report.kind === "silence") view.setUint16(at + 4, Math.round(report.silentMs ?? 0));
    at += report.kind === "silence" ? 6 : 4;
    writeText(report.endpoint.address);
    bytes[at++] = report.observers.length;
    for (const name of report.observers) writeText(name);
    if (report.signatures) for (const name of report.observers) writeBytes(report.signatures.get(name) ?? noSignature);
  }
  return bytes;
}

/** Undefined if the message is malformed. Never throws. */
export function decodeReports(bytes: Uint8Array): CrashReport[] | undefined {
  const reports: CrashReport[] = [];
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = 1; at < bytes.length; ) {
    if (at + 3 > bytes.length) return undefined;
    const end = at + 2 + view.getUint16(at);
    if (end > bytes.length || end === at + 2) return undefined;
    const report = decodeReport(bytes, view, at + 2, end);
    if (report === undefined) return undefined;
    if (report !== "unknown") reports.push(report);
    at = end;
  }
  return reports;
}

function decodeReport(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): CrashReport | "unknown" | undefined {
  const kind = kinds[bytes[start]! - 1];
  if (kind === undefined) return "unknown";
  let at = start + 1;
  const readText = (): string | undefined => {
    const from = at + 1;
    at = from + (bytes[at] ?? 0);
    return from < at && at <= end ? readUtf8(bytes, from, at) : undefined;
  };
  const name = readText();
  if (name === undefined || at + 4 > end) return undefined;
  const incarnation = view.getUint32(at);
  at += 4;
  if (kind === "stop") {
    if (at + signatureBytes > end) return { kind: "stop", name, incarnation };
    return { kind: "stop", name, incarnation, signature: bytes.slice(at, at + signatureBytes) };
  }
  const numbers = kind === "silence" ? 6 : 4;
  if (at + numbers > end) return undefined;
  const ageMs = view.getUint16(at);
  const port = view.getUint16(at + 2);
  const silence = kind === "silence" ? { silentMs: view.getUint16(at + 4) } : {};
  at += numbers;
  const address = readText();
  const count = bytes[at++]!;
  if (address === undefined || at > end || count === 0 || count > maxObservers) return undefined;
  const observers: string[] = [];
  for (let i = 0; i < count; i++) {
    const observer = readText();
    if (observer === undefined) return undefined;
    observers.push(observer);
  }
  const signatures = new Map<string, Uint8Array>();
  if (at + signatureBytes * count <= end) {
    for (const [i, observer] of observers.entries()) {
      const signature = bytes.slice(at + signatureBytes * i, at + signatureBytes * (i + 1));
      if (signature.some((byte) => byte !== 0)) signatures.set(observer, signature);
    }
  }
  const report = { kind, name, incarnation, ageMs, endpoint: { address, port }, observers, ...silence };
  return signatures.size > 0 ? { ...report, signatures } : report;
}

function textLength(text: string): number {
  return 1 + utf8Length(text);
}
