/** The times of a job's ticks: ms since 1970. */

import { NodeError, optionError } from "@hearsay/node/api/errors";
import { checkNames, checkSetting } from "@hearsay/node/options/option-checks";
import { unknownOption } from "@hearsay/node/options/unknown-option";
import type { ScheduleOptions } from "./schedule-api.ts";

/** Time zones set their clocks back at a full quarter of an hour, by up to two hours. */
const QUARTER_MS = 900_000;
const REPEATED_QUARTERS = 8;

const CRON_NEXT = "such as (after) => cron.nextRun(after) with Croner";

/** The first tick after a time, or Infinity. */
export type NextTick = (after: number) => number;

/** @throws NodeError BAD_OPTION, as does the result */
export function ticksOf(options: ScheduleOptions): NextTick {
  if (typeof options !== "object" || options === null)
    throw optionError("options", options, "must be an object such as { everyMs }, or { next } for a cron expression");
  if ("cron" in options && options.cron !== undefined)
    throw unknownOption("options.cron", `options.next, ${CRON_NEXT}`);
  const { everyMs, next } = checkNames("options", options, ["everyMs", "next"]);
  if ((everyMs === undefined) === (next === undefined))
    throw new NodeError("BAD_OPTION", "options must contain exactly one of everyMs and next", { option: "options" });
  if (next === undefined) {
    const ms = Number(checkSetting("everyMs", everyMs, [1, Number.MAX_SAFE_INTEGER, true]));
    return (after) => (Math.floor(after / ms) + 1) * ms;
  }
  if (typeof next !== "function") throw optionError("next", next, `must be a function, ${CRON_NEXT}`);
  const call = (after: number): unknown => next(new Date(after)) ?? Number.POSITIVE_INFINITY;
  return (after) => {
    if (after === Number.POSITIVE_INFINITY) return after;
    const tick = call(after);
    if (Number(tick) > after) return Math.ceil(Number(tick));
    // In the hour that repeats in autumn, Croner 9 and 10 return a time of its first pass. Its last ms gives the right tick.
    for (let quarter = 1; Number(tick) < after && quarter <= REPEATED_QUARTERS; quarter++) {
      const end = (Math.floor(after / QUARTER_MS) + quarter) * QUARTER_MS - 1;
      const later = Number(call(end));
      if (later > end) return Math.ceil(later);
    }
    throw optionError("next", tick, "must return null or a Date later than its argument");
  };
}

/** The latest tick from `first` until `now`. Bisects, because millions of ticks may have been missed. */
export function latestTick(next: NextTick, first: number, now: number): number {
  let [latest, bound] = [first, now];
  while (latest < bound && next(latest) <= now) {
    const middle = Math.floor((latest + bound) / 2);
    const tick = next(middle);
    if (tick <= now) latest = tick;
    else bound = middle;
  }
  return latest;
}
