/**
 * Messages about ended processes, between members that watch each other. Each message has one or more reports:
 *
 *     0xeb   report   report …
 *
 *     length, u16   kind, u8   name   incarnation, u32              kind 1: the member stops as planned
 *     … age in ms, u16   port, u16   address   count, u8   names    kind 2: its host refuses connections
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

/** Connections to the member's port are refused, although they were accepted before. */
export interface RefusalReport {
  readonly kind: "refusal";
  readonly name: string;
  readonly incarnation: number;
  /** Time since the first refusal: ms. Each hop adds the time for which it has held the report. */
  readonly ageMs: number;
  readonly endpoint: Endpoint;
  /** The members that observed a refusal, 1 … `maxObservers`. */
  readonly observers: readonly string[];
  /** Signatures of observers by their name, see `statementOf`. At least one. */
  readonly signatures?: ReadonlyMap<string, Uint8Array>;
}

export type CrashReport = StopReport | RefusalReport;

export const maxObservers = 8;
const kinds = { stop: 1, refusal: 2 } as const;
const maxAgeMs = 0xffff;
const noSignature = new Uint8Array(signatureBytes);

/** The bytes that a member signs: its own part of the report, without the age. */
export function statementOf(report: CrashReport, observer: string): Uint8Array {
  const { name, incarnation } = report;
  if (report.kind === "stop") return encodeReports([{ kind: "stop", name, incarnation }]);
  const { endpoint } = report;
  return encodeReports([{ kind: "refusal", name, incarnation, ageMs: 0, endpoint, observers: [observer] }]);
}

export function reportLength(report: CrashReport): number {
  const common = 2 + 1 + textLength(report.name) + 4;
  if (report.kind === "stop") return common + (report.signature ? signatureBytes : 0);
  const observers = report.observers.reduce((sum, name) => sum + textLength(name), 0);
  const signatures = report.signatures ? signatureBytes * report.observers.length : 0;
  return common + 2 + 2 + textLength(report.endpoint.address) + 1 + observers + signatures;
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
    bytes[at + 2] = kinds[report.kind];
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
    at += 4;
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
  const kind = bytes[start]!;
  if (kind !== kinds.stop && kind !== kinds.refusal) return "unknown";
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
  if (kind === kinds.stop) {
    if (at + signatureBytes > end) return { kind: "stop", name, incarnation };
    return { kind: "stop", name, incarnation, signature: bytes.slice(at, at + signatureBytes) };
  }
  if (at + 4 > end) return undefined;
  const ageMs = view.getUint16(at);
  const port = view.getUint16(at + 2);
  at += 4;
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
  const report = { kind: "refusal", name, incarnation, ageMs, endpoint: { address, port }, observers } as const;
  return signatures.size > 0 ? { ...report, signatures } : report;
}

function textLength(text: string): number {
  return 1 + utf8Length(text);
}
