/**
 * The roster of a roll-out: a record of each device that the roll-out follows. The gateway that hears a device writes its entry into a
 * shared key. So the memory of a gateway decides neither who may install nor whether a stage passes; see `roster-verdict.ts`.
 */

import { shortestDeviceGateMs } from "./device-gate.ts";
import { expectedPeriod, isAway } from "./device-reports.ts";
import { fieldsOf, isCount } from "./json-fields.ts";
import { type Report, targetOf } from "./member.ts";
import type { Marks, Plan } from "./plan.ts";
import { shareOf } from "./share.ts";

/** `outside`: not in the stage; shows how many devices fall silent anyway. `waiting`: in the stage, and has not begun to install. */
const states = ["outside", "waiting", "applying", "healthy", "unhealthy"] as const;

export interface Entry {
  /** Empty until a device from the records of an earlier release has checked in. */
  readonly name: string;
  readonly state: (typeof states)[number];
  /** 0: the device has no period. */
  readonly periodMs: number;
  /** The stage of the last check-in. `listedAt`, `goodMs` and `badMs` begin anew in each stage. */
  readonly stage: number;
  /** Wall-clock ms: of the last check-in, of the first one as a device of the stage, and of the first one after the last silence. */
  readonly heardAt: number;
  readonly listedAt: number;
  readonly steadyAt: number;
  /** The time between healthy check-ins without an interruption, and the sum of the times after unhealthy ones: ms. */
  readonly goodMs: number;
  readonly badMs: number;
}

/** The entries by the position of their devices; see `shareOf`. */
export type Roster = ReadonlyMap<number, Entry>;

export type CheckIn = Pick<Entry, "name" | "state" | "periodMs" | "stage" | "heardAt">;

/**
 * The most devices that the roster follows: in the first stage, in the last stage, and outside the stage. Larger samples judge more
 * exactly, but each device takes a shared key.
 */
export const firstSampleSize = 500;
const lastSampleSize = 1500;
const outsideSampleSize = 400;
/** A sample aims at this share of its limit, so that devices with long periods still find room. */
const filling = 0.9;

export const hasBegun = (entry: Entry | undefined): boolean =>
  entry !== undefined && entry.state !== "outside" && entry.state !== "waiting";

export const isSilent = ({ heardAt, periodMs }: Entry, now: number): boolean => isAway(now - heardAt, periodMs);

/** A device that falls silent before its installation gives its place to another device. */
export const holdsPlace = (entry: Entry, now: number): boolean =>
  hasBegun(entry) || (entry.state === "waiting" && !isSilent(entry, now));

/** A stage that has fewer devices admits devices beyond its share. */
export const placesOf = ({ gate }: Plan): number => Math.min(gate.atLeast, firstSampleSize);

/** The devices below this position need no place. The cutoff comes from counts, which may be wrong, so it can only narrow the share. */
export const shareLimitOf = ({ stages }: Plan, { stage, cutoff }: Marks): number =>
  Math.min(cutoff, stages[stage] ?? 0);

/** A stored plan can have a gate below four periods, and a device can be slower than its fleet. */
export const gateMsOf = ({ gate }: Plan, periodMs: number): number =>
  Math.max(gate.forMs, shortestDeviceGateMs(Math.min(periodMs, expectedPeriod(periodMs))));

/** Whether the device has checked in healthy through its whole gate, to the nearest wake-up. */
export const isProven = ({ goodMs, periodMs }: Entry, plan: Plan): boolean =>
  goodMs > 0 && goodMs + periodMs / 2 >= gateMsOf(plan, periodMs);

/** The state of a device of the stage. */
export function stateOf({ version }: Plan, report: Report, last: Entry | undefined): Entry["state"] {
  if (targetOf(report) === version) return report.health;
  // This report may be older than the announcement of an installation.
  return hasBegun(last) ? "applying" : "waiting";
}

export function afterCheckIn(last: Entry | undefined, checkIn: CheckIn, { gate }: Plan): Entry {
  const { state, periodMs, stage, heardAt } = checkIn;
  const gapMs = Math.max(heardAt - (last?.heardAt ?? 0), 0);
  const isSteady = last !== undefined && (periodMs > 0 ? !isSilent(last, heardAt) : gapMs <= gate.forMs);
  const steadyAt = isSteady ? last.steadyAt : heardAt;
  if (last?.stage !== stage || last.state === "outside")
    return { ...checkIn, listedAt: heardAt, steadyAt, goodMs: 0, badMs: 0 };
  // A clock that jumps proves nothing.
  const provenMs = Math.min(gapMs, 2 * expectedPeriod(periodMs));
  const goodMs = state === "healthy" && last.state === "healthy" ? last.goodMs + provenMs : 0;
  const badMs = last.badMs + (last.state === "unhealthy" ? provenMs : 0);
  return { ...checkIn, listedAt: last.listedAt, steadyAt, goodMs, badMs };
}

/** Whether the entry needs a write. A device that checks in every few seconds would otherwise fill the pool's gossip. */
export function isNews(last: Entry, next: Entry, plan: Plan): boolean {
  if (last.state !== next.state || last.stage !== next.stage || isProven(last, plan) !== isProven(next, plan))
    return true;
  return next.heardAt - last.heardAt >= Math.min(plan.gate.forMs / 12, expectedPeriod(next.periodMs) / 2);
}

/**
 * Whether the roster adds a device. A second hash draws the sample, so that the devices that check in first do not fill it.
 * @param fleetSize the devices that the gateways have counted
 */
export function isSampled(
  plan: Plan,
  { stage }: Marks,
  device: string,
  isInStage: boolean,
  fleetSize: number,
): boolean {
  const share = plan.stages[stage] ?? 0;
  const candidates = fleetSize * (isInStage ? share : 1 - share);
  return shareOf(device, plan.id) * candidates <= filling * sampleSizeOf(plan, stage, isInStage);
}

/**
 * Whether the roster has room for a further device inside or outside the stage.
 * @param unseen the entries that other gateways may have added, and that this copy of the roster lacks
 */
export function hasRoom(plan: Plan, { stage }: Marks, roster: Roster, isInStage: boolean, unseen: number): boolean {
  let alike = 0;
  for (const { state } of roster.values()) if ((state !== "outside") === isInStage) alike++;
  return alike < sampleSizeOf(plan, stage, isInStage) && roster.size + unseen < lastSampleSize + outsideSampleSize;
}

function sampleSizeOf({ stages }: Plan, stage: number, isInStage: boolean): number {
  if (!isInStage) return outsideSampleSize;
  return firstSampleSize + ((lastSampleSize - firstSampleSize) * stage) / Math.max(stages.length - 1, 1);
}

/** Reads a shared key, which any member can write. Undefined: the value is invalid. */
export function readEntry(value: unknown): Entry | undefined {
  const { name, state, periodMs, stage, heardAt, listedAt, steadyAt, goodMs, badMs } = fieldsOf<Entry>(value);
  const hasNumbers = [periodMs, stage, heardAt, listedAt, steadyAt, goodMs, badMs].every(isCount);
  return hasNumbers && typeof name === "string" && states.some((one) => one === state) ? (value as Entry) : undefined;
}

/**
 * The entries for the records that gateways before 0.15.0 have stored: lists of the devices that have begun to install, by id.
 * An id has 32 bits for the device's position, and 16 for its attempt. Another gateway's record can close an id.
 */
export function entriesOfLedgers(ledgers: readonly unknown[], stage: number, now: number): Roster {
  const records = ledgers.map((ledger) => fieldsOf<{ open: unknown; closed: unknown; periodMs: unknown }>(ledger));
  const idsIn = (list: unknown): number[] => (Array.isArray(list) ? list.filter(isCount) : []);
  const closed = new Set(records.flatMap((record) => idsIn(record.closed)));
  const times = { heardAt: now, listedAt: now, steadyAt: now, goodMs: 0, badMs: 0 };
  const roster = new Map<number, Entry>();
  for (const { open, periodMs } of records) {
    if (!isCount(periodMs)) continue;
    const entry: Entry = { name: "", state: "applying", periodMs, stage, ...times };
    for (const id of idsIn(open)) if (!closed.has(id)) roster.set(Math.floor(id / 2 ** 16) / 2 ** 32, entry);
  }
  return roster;
}
