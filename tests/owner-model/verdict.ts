/** Judges a run by the guarantees in docs/guides/hand-over.md, docs/guides/cache.md and docs/guides/scheduled-jobs.md. */
import { checkCache } from "./cache.ts";
import { checkHandOver } from "./hand-over.ts";
import { checkSchedule } from "./schedule.ts";
import { eventually, type Finding, NEVER, type Timeline } from "./timeline.ts";

export function* findingsOf(timeline: Timeline): Iterable<Finding> {
  for (const call of timeline.all("edit", "drain", "get", "fetch", "set", "delete", "clear"))
    if (call.to === NEVER) yield eventually(`calls: ${call.is} never settles`, call);
  for (const check of [checkHandOver, checkCache, checkSchedule]) yield* check(timeline);
}
