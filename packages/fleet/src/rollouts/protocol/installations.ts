/**
 * The open installations of a roll-out: a device has announced the new version, and has not reported since that it is healthy with it.
 * A bricked device reports to no gateway again, so these installations have to outlast the gateway's process.
 *
 * Each gateway has one record in a shared key. Together the records are an observed-remove set: each announcement gets a new id, and a
 * gateway that hears from the device closes the ids that it has seen. So a late or repeated report cannot close a later attempt.
 * The sample of canaries has records of the same form, under other keys.
 */

import { fieldsOf, isCount } from "./json-fields.ts";
import { shareOf } from "./share.ts";

export interface InstallationRecord {
  readonly gateway: string;
  /** Ids: 32 bits for the device, and 16 for the attempt. */
  readonly open: readonly number[];
  /** Tombstones for the ids of other gateways. A tombstone ends when no record lists its id as open. */
  readonly closed: readonly number[];
  /** Longest time between two wake-ups of the devices in `open`: ms. */
  readonly periodMs: number;
  /** Installations that have ended with a healthy report to this gateway. */
  readonly successes: number;
}

/** Limits of one record. */
const maxOpen = 1000;
export const closedPerOpen = 2;
/** Upper bounds for an id, and for the rest of a record, as JSON: bytes. */
const idBytes = 16;
const headBytes = 400;
const attempts = 2 ** 16;

/** The number of open installations that fit into a record of this size. */
export function capacityOf(maxBytes: number, most = maxOpen): number {
  const fitting = Math.floor((maxBytes - headBytes) / (idBytes * (1 + closedPerOpen)));
  return Math.min(Math.max(fitting, 1), most);
}

export const deviceHash = (rolloutId: string, device: string): number => shareOf(rolloutId, device) * 2 ** 32;
export const installationId = (device: number, attempt: number): number => device * attempts + (attempt % attempts);
export const deviceOf = (id: number): number => Math.floor(id / attempts);

/**
 * The records without the closed installations, and without the tombstones that have ended.
 * @param alsoClosed ids whose tombstones are in no record yet
 */
export function compacted(
  records: readonly InstallationRecord[],
  alsoClosed: Iterable<number> = [],
): InstallationRecord[] {
  const listed = new Set(records.flatMap(({ open }) => open));
  const closed = new Set([...records.flatMap((record) => record.closed), ...alsoClosed]);
  return records.map((record) => ({
    ...record,
    open: record.open.filter((id) => !closed.has(id)),
    closed: record.closed.filter((id) => listed.has(id)),
  }));
}

/** Joins the records of a gateway's processes. A process begins a second record if the first one reaches it late. */
export function onePerGateway(records: readonly InstallationRecord[]): InstallationRecord[] {
  const byGateway = new Map<string, InstallationRecord>();
  for (const record of records) {
    const other = byGateway.get(record.gateway);
    byGateway.set(record.gateway, other ? joined(other, record) : record);
  }
  return [...byGateway.values()];
}

function joined(a: InstallationRecord, b: InstallationRecord): InstallationRecord {
  return {
    gateway: a.gateway,
    open: [...new Set([...a.open, ...b.open])],
    closed: [...new Set([...a.closed, ...b.closed])],
    periodMs: Math.max(a.periodMs, b.periodMs),
    successes: Math.max(a.successes, b.successes),
  };
}

/** Reads a shared key, which any member can write. Undefined: the value is invalid. */
export function readInstallationRecord(value: unknown): InstallationRecord | undefined {
  const { gateway, open, closed, periodMs, successes } = fieldsOf<InstallationRecord>(value);
  if (typeof gateway !== "string" || !isCount(periodMs) || !isCount(successes)) return undefined;
  if (!isIds(open, maxOpen) || !isIds(closed, closedPerOpen * maxOpen)) return undefined;
  return { gateway, open, closed, periodMs, successes };
}

function isIds(value: unknown, most: number): value is number[] {
  return Array.isArray(value) && value.length <= most && value.every(isCount);
}
