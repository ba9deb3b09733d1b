/**
 * Decides from the roster whether the devices of a stage have proven its version, or have failed with it.
 *
 * Some devices fall silent at any time, because their batteries are empty or they were replaced. The devices outside the stage show
 * how many. If more fall silent in the stage, the new version is the likely cause, and all of them count as lost.
 */

import { isAway } from "./device-reports.ts";
import type { Findings } from "./findings.ts";
import { isNetworkFault } from "./gate.ts";
import type { Plan } from "./plan.ts";
import {
  type Entry,
  firstSampleSize,
  hasBegun,
  holdsPlace,
  isProven,
  isSilent,
  placesOf,
  type Roster,
} from "./roster.ts";

/** A roll-out's roster in its present stage. */
export interface StageRoster {
  readonly plan: Plan;
  readonly stage: number;
  /** Wall-clock ms. */
  readonly beganAt: number;
  /** When a gateway that writes no entries last ran: wall-clock ms, or 0. Silence before that time proves nothing. */
  readonly mixedAt: number;
  readonly roster: Roster;
}

/** The followed devices at one moment. */
export interface Tally {
  /** The devices of the stage that check in. */
  readonly heard: readonly Entry[];
  /** The silent devices of the stage that count against the version. */
  readonly lost: readonly Entry[];
  /** The number of silent devices that the stage tolerates. */
  readonly tolerated: number;
  /** The devices outside the stage that check in, and the silent ones. */
  readonly others: number;
  readonly othersAway: number;
}

/** A stage with more followed devices is treated as a sample. It is below the 90 % of its limit at which a sample aims. */
const exactSize = 0.8 * firstSampleSize;

export function tallyOf({ plan, stage, beganAt, roster }: StageRoster, now: number): Tally {
  const share = plan.stages[stage] ?? 0;
  const inside: Entry[] = [];
  const outside: Entry[] = [];
  for (const [position, entry] of roster) {
    // The previous stage has judged the devices that were silent at its end.
    if (entry.stage < stage && isSilent(entry, beganAt)) continue;
    if (holdsPlace(entry, now)) inside.push(entry);
    else if (entry.state === "outside" && position >= share) outside.push(entry);
  }
  const silent = inside.filter((one) => isSilent(one, now));
  const othersAway = outside.filter((one) => isSilent(one, now)).length;
  // A device that falls silent before it is healthy is never tolerated.
  const failed = silent.filter(({ state }) => state !== "healthy");
  const faded = silent.length - failed.length;
  const isUsual = faded <= usualSilence(inside.length, outside.length, othersAway) && 2 * faded < inside.length;
  return {
    heard: inside.filter((one) => !isSilent(one, now)),
    lost: isUsual ? failed : silent,
    tolerated: isUsual ? faded : 0,
    others: outside.length - othersAway,
    othersAway,
  };
}

/** The most silent devices that chance explains: three standard deviations above the rate outside the stage, or a tenth without any. */
function usualSilence(inside: number, outside: number, silentOutside: number): number {
  if (outside === 0) return Math.floor(inside / 10);
  const expected = (inside * silentOutside) / outside;
  return Math.round(expected + 3 * Math.sqrt(expected * (1 + inside / outside)));
}

export function judgeRoster(given: StageRoster): Tally & { readonly verdict: "wait" | "pass" | "fail" } {
  const { plan, stage, mixedAt, roster } = given;
  const { forMs, healthy } = plan.gate;
  const current = [...roster.values()].filter((one) => one.stage === stage);
  const outside = current.filter(({ state }) => state === "outside");
  // This clock stands still while the gateways or the network are down.
  const now = Math.max(medianOf(current, "heardAt"), medianOf(outside, "heardAt"));
  const tally = tallyOf(given, now);
  const { heard, lost, tolerated } = tally;
  const size = heard.length + lost.length;
  const allowed = size - Math.ceil(healthy * size);
  // A sample may exceed the plan's share of failures by one standard deviation.
  const mostFailures = allowed + (size > exactSize ? Math.sqrt(allowed) : 0);

  // Silence counts only for the time in which the other devices were heard.
  const witnesses = current.filter((one) => !isSilent(one, now));
  const steadyAt = Math.max(medianOf(witnesses, "steadyAt"), mixedAt);
  const isDead = ({ heardAt, periodMs }: Entry) => isAway(now - Math.max(heardAt, steadyAt) - forMs, periodMs);
  const isBad = ({ state, badMs, periodMs }: Entry) =>
    state === "unhealthy" && badMs > 0 && badMs + periodMs / 2 >= forMs;
  const dead = isNetworkFault(tally) ? 0 : lost.filter(isDead).length;
  if (dead + heard.filter(isBad).length > mostFailures) return { ...tally, verdict: "fail" };

  // A fleet can always have new devices, so the stage does not wait for those that came long after the others.
  const listed = heard.filter((one) => one.stage === stage);
  const listedAt = medianOf(listed, "listedAt");
  // An entry without a name was copied from an earlier release's records, so its device is not new.
  const isLate = (one: Entry) =>
    one.name !== "" && one.state !== "unhealthy" && one.listedAt > listedAt + (2 * one.periodMs || forMs);
  const proven = listed.filter((one) => isProven(one, plan)).length;
  const late = listed.filter((one) => !isProven(one, plan) && isLate(one)).length;
  const fewest = Math.max(Math.min(placesOf(plan) - tolerated, size + tally.others) - allowed, 1);
  return { ...tally, verdict: proven >= fewest && size - proven - late <= mostFailures ? "pass" : "wait" };
}

/** The latest time that at least half of the entries have reached. */
function medianOf(entries: readonly Entry[], field: "heardAt" | "listedAt" | "steadyAt"): number {
  return Float64Array.from(entries, (one) => one[field]).sort()[entries.length >> 1] ?? 0;
}

/** The devices that have begun to install, and from which the roll-out needs a check-in. */
export function rosterFindings({ plan, roster }: StageRoster, now: number, isOpen: boolean): Findings {
  const first = [...roster.values()].filter(hasBegun).flatMap((entry): Findings["first"] => {
    const device = { name: entry.name || "(unknown)", isDevice: true };
    const step = `${entry.state === "applying" ? "starting to install" : "installing"} ${plan.version}`;
    if (isSilent(entry, now)) return [{ ...device, state: "failed", text: `is not responding after ${step}` }];
    // Once a device with a period has woken again, only its silence needs attention.
    const isOnItsWay = isProven(entry, plan) || (entry.periodMs > 0 && entry.goodMs > 0);
    if (!isOpen || entry.state !== "healthy" || isOnItsWay) return [];
    return [{ ...device, state: "pending", text: `has not checked in with ${plan.version} for the whole gate yet` }];
  });
  return { count: first.length, first };
}
