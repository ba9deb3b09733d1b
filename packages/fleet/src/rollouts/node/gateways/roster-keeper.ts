/** A gateway's part in the roster of one roll-out: admits its devices to the stage, and writes their entries. */

import { pause } from "@hearsay/node/time/pause";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import type { DeviceReport } from "../../protocol/device-messages.ts";
import { expectedPeriod, hasTried, mayRun } from "../../protocol/device-reports.ts";
import type { Report } from "../../protocol/member.ts";
import { isOpen, type Marks, type Plan } from "../../protocol/plan.ts";
import {
  afterCheckIn,
  type Entry,
  entriesOfLedgers,
  gateMsOf,
  hasBegun,
  hasRoom,
  holdsPlace,
  isNews,
  isSampled,
  isSilent,
  placesOf,
  shareLimitOf,
  stateOf,
} from "../../protocol/roster.ts";
import { shareOf } from "../../protocol/share.ts";
import type { Records } from "../model/records.ts";
import { countsOf } from "../progress/gateway-counts.ts";

/** Time that gossip gets to pass an entry on before the device begins: ms. The device stays awake for this time. */
const SPREAD_MS = 500;
/**
 * Time in which a gateway learns of the places that others have given out, or that it is cut off from them: ms. It outlasts the usual
 * detection of a failure.
 */
const CONTEST_MS = 30_000;

/** The report of a device that takes part in a roll-out. */
export type PartReport = DeviceReport & { readonly report: Report };

/** Whether the device asks if it may begin to install the plan's version, or is installing it. */
export const isAnnouncement = (plan: Plan, report: Report): boolean =>
  hasTried(plan, report) && report.health === "applying" && report.version !== plan.version;

export class RosterKeeper {
  readonly plan: Plan;
  readonly #name: string;
  readonly #records: Records;
  readonly #time: TimeSource;
  readonly #livingGateways: () => number;
  /** The following fields are read at each look, so that most check-ins of a large fleet need not read the whole roster. */
  #fleetSize = 0;
  #latestAt = 0;
  #hasFreePlace = true;
  /** The samples that were found full since the last look, by stage and side. */
  readonly #fullSamples = new Set<string>();
  #refusedUntil = Number.NEGATIVE_INFINITY;
  /** The times at which this gateway has added entries, and the most entries that it has added within `CONTEST_MS`. */
  #addedAt: number[] = [];
  #mostAdded = 0;

  constructor(name: string, plan: Plan, records: Records, time: TimeSource, livingGateways: () => number) {
    this.plan = plan;
    this.#name = name;
    this.#records = records;
    this.#time = time;
    this.#livingGateways = livingGateways;
  }

  /** Whether the shared map has refused an entry lately. */
  get isRefused(): boolean {
    return this.#time.now() < this.#refusedUntil;
  }

  /** Reads the roster and the counts again. */
  look(marks: Marks): void {
    if (isOpen(marks)) this.#adoptLedgers(marks);
    this.#fullSamples.clear();
    this.#fleetSize = countsOf(this.#records, this.#name).reduce((sum, { devices }) => sum + devices, 0);
    this.#latestAt = Math.max(0, ...Array.from(this.#roster().values(), ({ heardAt }) => heardAt));
    this.#hasFreePlace = this.#isPlaceFree((entry) => holdsPlace(entry, this.#now));
  }

  /** Whether the roster shows that the device has begun to install. */
  hasBegun(device: string): boolean {
    return hasBegun(this.#entry(shareOf(this.plan.id, device)));
  }

  /** The devices below this position are in the stage, or will get a free place. */
  cutoff(marks: Marks): number {
    return this.#hasFreePlace ? marks.cutoff : shareLimitOf(this.plan, marks);
  }

  /** Whether the device belongs to the stage: it has begun, lies below the stage's share, or gets a free place. */
  admits(device: string, { report, periodMs }: PartReport, marks: Marks): boolean {
    const { plan } = this;
    const position = shareOf(plan.id, device);
    if (position < shareLimitOf(plan, marks) || this.hasBegun(device)) return true;
    if (hasTried(plan, report) && !isAnnouncement(plan, report)) return true;
    if (marks.stage < 0 || !isOpen(marks)) return false;
    const isWaiting = this.#entry(position)?.state === "waiting";
    if (!isWaiting && !this.#hasFreePlace) return false;
    // The devices below the cutoff come first, so that gateways seldom compete for a place.
    const ageMs = this.#now - this.#records.stageBeganAt(this.#name, plan, marks);
    if (position >= marks.cutoff && ageMs < gateMsOf(plan, periodMs) / 3) return false;
    // If several gateways have given out the same place, the device with the lowest position keeps it.
    const comesFirst = (rival: Entry, other: number) =>
      hasBegun(rival) || (holdsPlace(rival, this.#now) && (!isWaiting || other < position));
    return this.#records.reachesMost() && this.#isPlaceFree(comesFirst);
  }

  /** Whether another gateway may have given out the place of this admitted device, too. The device then waits for its next check-in. */
  isContested(device: string, marks: Marks): boolean {
    const position = shareOf(this.plan.id, device);
    const entry = this.#entry(position);
    if (position < shareLimitOf(this.plan, marks) || hasBegun(entry)) return false;
    if (entry?.state !== "waiting") return true;
    const waitMs = Math.min(CONTEST_MS, gateMsOf(this.plan, entry.periodMs) / 12);
    // A device without a period may be silent before each of its check-ins, and would wait for ever.
    if (entry.periodMs === 0) return this.#now - entry.listedAt < waitMs;
    // A silent device has lost its place. After an outage, all waiting devices compete again.
    return isSilent(entry, this.#now) || this.#now - Math.max(entry.listedAt, entry.steadyAt) < waitMs;
  }

  /** Records a check-in. Resolves to false if the roster should follow the device, and cannot. */
  async note(device: string, { report, periodMs }: PartReport, marks: Marks, isInStage: boolean): Promise<boolean> {
    const { plan } = this;
    const position = shareOf(plan.id, device);
    const last = this.#entry(position);
    // After a rollback, the roster keeps a device until it has another version.
    if (marks.stage < 0 || (!isOpen(marks) && !hasBegun(last))) return true;
    if (!last && !this.#follows(device, marks, isInStage)) return !this.isRefused;
    // The other side of a partition may fill the same room.
    if (!last && !this.#records.reachesMost()) return false;
    const state = (isOpen(marks) ? isInStage : mayRun(plan, report)) ? stateOf(plan, report, last) : "outside";
    const entry = afterCheckIn(last, { name: device, state, periodMs, stage: marks.stage, heardAt: this.#now }, plan);
    if (last && !isNews(last, entry, plan)) return true;
    if (!last) this.#addedAt.push(this.#time.now());
    const isWritten = await this.#write(position, entry);
    if (!last) this.#refusedUntil = isWritten ? 0 : this.#time.now() + 2 * expectedPeriod(periodMs);
    return isWritten;
  }

  /**
   * Records an announced installation before it begins.
   * @param isWanted whether the roll-out still asks for the version
   * @returns whether the device may begin
   */
  async begin(
    device: string,
    message: PartReport,
    marks: Marks,
    isWanted: () => boolean,
    signal: AbortSignal,
  ): Promise<boolean> {
    const position = shareOf(this.plan.id, device);
    const isRepeated = this.hasBegun(device);
    if (!(await this.note(device, message, marks, true))) return false;
    const entry = this.#entry(position);
    // A device that has fallen asleep during the wait must not wait again at each wake-up.
    if (isRepeated || !entry) return isWanted();
    await Promise.all([this.#records.saveState(), pause(this.#time, SPREAD_MS, signal)]);
    // The refusal of a repeated announcement may have withdrawn the installation.
    if (isWanted() && this.hasBegun(device)) return true;
    if (!signal.aborted) await this.#write(position, { ...entry, state: "waiting" });
    return false;
  }

  /** Wall-clock ms, and never before the latest entry: the gateway with the fastest clock sets the time of the roster. */
  get #now(): number {
    return Math.max(Math.floor(this.#records.now()), this.#latestAt);
  }

  #roster() {
    return this.#records.roster(this.#name, this.plan);
  }

  #entry(position: number): Entry | undefined {
    return this.#records.entry(this.#name, this.plan, position);
  }

  #isPlaceFree(holds: (entry: Entry, position: number) => boolean): boolean {
    const taken = [...this.#roster()].filter(([position, entry]) => holds(entry, position)).length;
    return taken < placesOf(this.plan);
  }

  #follows(device: string, marks: Marks, isInStage: boolean): boolean {
    const { plan } = this;
    if (isInStage && shareOf(plan.id, device) >= shareLimitOf(plan, marks) && this.#hasFreePlace) return true;
    // After a deploy, the counts are too low, and the hash draws far more devices than the sample holds.
    const sample = `${marks.stage}/${isInStage}`;
    if (this.#fullSamples.has(sample) || !isSampled(plan, marks, device, isInStage, this.#fleetSize)) return false;
    if (hasRoom(plan, marks, this.#roster(), isInStage, this.#unseenEntries())) return true;
    this.#fullSamples.add(sample);
    return false;
  }

  /**
   * Estimates the entries of other gateways that have not arrived here. A hash spreads the devices evenly, so each gateway adds about as
   * many entries as this one. A failed gateway may be cut off, with the entries that it added before it noticed the partition.
   */
  #unseenEntries(): number {
    const since = this.#time.now() - CONTEST_MS;
    this.#addedAt = this.#addedAt.filter((at) => at > since);
    this.#mostAdded = Math.max(this.#mostAdded, this.#addedAt.length);
    const living = Math.max(this.#livingGateways(), 1);
    const failed = this.#records.gateways().filter(({ isReachable }) => !isReachable).length;
    // Gateways that have crashed and were replaced stay listed as failed, and must not use up the room.
    return (living - 1) * this.#addedAt.length + Math.min(failed, living) * this.#mostAdded;
  }

  /** Continues a roll-out that an earlier release began. */
  #adoptLedgers(marks: Marks): void {
    const ledgers = this.#records.ledgers(this.#name, this.plan);
    for (const [position, entry] of entriesOfLedgers(ledgers, Math.max(marks.stage, 0), this.#now)) {
      if (hasBegun(this.#entry(position))) continue;
      // All gateways copy the same entries.
      if (!hasRoom(this.plan, marks, this.#roster(), true, 0)) return;
      void this.#write(position, entry);
    }
  }

  /** Resolves to false after an error, such as a full map. */
  #write(position: number, entry: Entry): Promise<boolean> {
    const written = this.#records.writeEntry(this.#name, this.plan, position, entry);
    return written.then(() => true).catch(() => false);
  }
}
