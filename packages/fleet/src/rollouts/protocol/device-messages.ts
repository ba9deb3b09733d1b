/**
 * What a device reports to its gateway about a roll-out, and what the gateway answers. Both are JSON, and small, because they travel
 * with the check-in of each wake-up. Devices before 0.3.0 send no flags, and ignore the elements after the time limit.
 *
 *     report   [name, period in ms, health, version, target, id, before, problem, flags]   [name "", period]: takes part in no roll-out
 *     order    [id, running, version, new, file, time limit in ms, files required, signed roll-out]   version "": any
 *
 * Flags: 1, the device wants the signed roll-out; 2, `Report.lacksFile`.
 */
import { encodeUtf8, readUtf8, utf8Length } from "@hearsay/wire";
import { maxOrderBytes } from "../../devices/protocol/messages.ts";
import { type Report, readReport } from "./member.ts";
import { isVersion } from "./plan.ts";
import { readSignedRollout, type SignedRollout } from "./signed.ts";

/** Largest report: bytes. */
export const maxDeviceMessageBytes = 400;
/** Longest version, as JSON: bytes. A report has up to three. */
export const maxDeviceVersionBytes = 80;

export interface DeviceReport {
  /** Name of the roll-out. Empty: the device takes part in none, and only says that it exists. */
  readonly name: string;
  /** Time between two wake-ups: ms. */
  readonly periodMs: number;
  readonly report?: Report;
  /** The device has a list of operators. */
  readonly wantsProof?: boolean;
}

export interface DeviceOrder {
  /** Id of the roll-out. */
  readonly id: string;
  /** Whether the health of devices with the version decides about the next stage. */
  readonly isRunning: boolean;
  /** The version that the device should have. Undefined: any. */
  readonly version?: string;
  /** It is the version of the roll-out, and not one to go back to. */
  readonly isNew: boolean;
  /** It is a published file. */
  readonly isFile: boolean;
  /** Time limit for fetching and installing: ms. */
  readonly timeoutMs: number;
  /** The device must not roll back without the file. */
  readonly requiresFile?: boolean;
  /** For a device that wants it: the roll-out with its signatures. Null: the gateway knows none. */
  readonly proof?: SignedRollout | null;
}

export function isDeviceVersion(version: string): boolean {
  return isVersion(version) && utf8Length(JSON.stringify(version)) <= maxDeviceVersionBytes;
}

export function encodeDeviceReport({ name, periodMs, report, wantsProof }: DeviceReport): Uint8Array {
  if (!report) return encodeUtf8(JSON.stringify([name, periodMs]));
  const { health, version, target = "", rollout = "", before = "", problem = "" } = report;
  const flags = (wantsProof ? 1 : 0) + (report.lacksFile ? 2 : 0);
  const rest = flags === 0 ? [] : [flags];
  const textWith = (length: number) =>
    JSON.stringify([name, periodMs, health, version, target, rollout, before, problem.slice(0, length), ...rest]);
  let text = textWith(problem.length);
  for (let length = problem.length; length > 0 && utf8Length(text) > maxDeviceMessageBytes; ) {
    length = Math.floor(length / 2);
    text = textWith(length);
  }
  return encodeUtf8(text);
}

/** Undefined for a malformed report. */
export function decodeDeviceReport(bytes: Uint8Array): DeviceReport | undefined {
  const [name, periodMs, health, version, target, rollout, before, problem, flags] = readArray(
    bytes,
    maxDeviceMessageBytes,
  );
  if (typeof name !== "string" || !isTime(periodMs)) return undefined;
  const who = { name, periodMs };
  if (name === "") return who;
  const given = Object.entries({ health, version, target, rollout, before, problem }).filter(([, one]) => one !== "");
  const bits = typeof flags === "number" ? flags : 0;
  const report = readReport({ ...Object.fromEntries(given), lacksFile: (bits & 2) !== 0 });
  return report && { ...who, report, ...(bits & 1 ? { wantsProof: true } : {}) };
}

export function encodeDeviceOrder(order: DeviceOrder): Uint8Array {
  const { id, isRunning, version = "", isNew, isFile, timeoutMs, requiresFile = false, proof } = order;
  const fields: unknown[] = [id, Number(isRunning), version, Number(isNew), Number(isFile), timeoutMs];
  if (requiresFile || proof !== undefined) fields.push(Number(requiresFile));
  if (proof !== undefined) fields.push(proof);
  const bytes = encodeUtf8(JSON.stringify(fields));
  return bytes.length > maxOrderBytes ? encodeDeviceOrder({ ...order, proof: null }) : bytes;
}

/** Undefined for a malformed order. */
export function decodeDeviceOrder(bytes: Uint8Array): DeviceOrder | undefined {
  const [id, isRunning, version, isNew, isFile, timeoutMs, requiresFile, proof] = readArray(bytes, maxOrderBytes);
  if (typeof id !== "string" || (version !== "" && !isVersion(version))) return undefined;
  if (!isTime(timeoutMs)) return undefined;
  const order = {
    id,
    isRunning: isRunning === 1,
    isNew: isNew === 1,
    isFile: isFile === 1,
    timeoutMs,
    ...(requiresFile === 1 ? { requiresFile: true } : {}),
    ...(proof === undefined ? {} : { proof: readSignedRollout(proof) ?? null }),
  };
  return version === "" ? order : { ...order, version };
}

/** Without -0, which JSON can hold but not write. */
function isTime(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0 && !Object.is(value, -0);
}

function readArray(bytes: Uint8Array, maxBytes: number): readonly unknown[] {
  if (bytes.length > maxBytes) return [];
  try {
    const value: unknown = JSON.parse(readUtf8(bytes, 0, bytes.length) ?? "");
    return Array.isArray(value) ? value : [];
  } catch {
    return [];
  }
}
