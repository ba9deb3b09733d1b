/**
 * Zones with a slow network between them: the traffic between zones, and the times until all members know of a broadcast, of a
 * failed host and of a failed zone. Once with peers chosen among all members, and once with the tag `zone`.
 */

import { pushPullScale } from "@hearsay/core";
import { advance, advanceUntil, type Progress, type Steps } from "@hearsay/sim/report/experiment";
import type { Report, Row } from "@hearsay/sim/report/report";
import { duration, figure, shortfall } from "../tools/phrases.ts";
import { watchPool } from "../tools/pool-watch.ts";
import { seconds } from "../tools/quantile.ts";
import { defineExperiment, runSeed, setting, type ValuesOf } from "../tools/read-settings.ts";
import { Tracker } from "../tools/tracker.ts";
import { sendEvents } from "../tools/user-events.ts";
import { ZonedPool, type ZonedPoolOptions } from "./zoned-pool.ts";
import { measureData } from "./zones-data.ts";

const declared = {
  zones: setting.integer("number of zones", 2, [2, 100]),
  members: setting.integer("members of each zone", 100, [1, 1000]),
  latencyMs: setting.duration("one-way delay between zones", 40, [1, 1000]),
  loss: setting.share("share of all packets that are lost", 0, [0, 0.5]),
  restMs: setting.duration("measured time without changes", 300_000, [10_000, 3_600_000]),
  broadcasts: setting.integer("user events, one after another", 20, [1, 1000]),
};

type Values = ValuesOf<typeof declared>;

export const zones = defineExperiment({
  name: "zones",
  summary: "traffic between zones, and the times of broadcasts and failures, with and without the tag zone",
  settings: declared,
  run,
});

/** Time for a broadcast: ms. */
const broadcastMs = 5000;
const payloadBytes = 100;
const longestFailureMs = 120_000;

function* run(report: Report, settings: Values): Generator<Progress, void, void> {
  const table = report.table("zones", `Traffic between zones, and times until all members know`, [
    { key: "peers", title: "peers" },
    { key: "restKib", title: "at rest, KiB/s", digits: 2 },
    { key: "broadcastKib", title: "per broadcast, KiB", digits: 1 },
    { key: "halfMs", title: "half know, ms", digits: 0 },
    { key: "allMs", title: "all know, ms", digits: 0 },
    { key: "worstMs", title: "worst, ms", digits: 0 },
    { key: "missing", title: "not received" },
    { key: "hostS", title: "host failure known, s", digits: 1 },
    { key: "zoneS", title: "zone failure known, s", digits: 1 },
  ]);
  report.notes.push(
    "At rest: the measured time is rounded up to whole push/pull intervals.",
    `Broadcasts: ${settings.broadcasts} user events of ${payloadBytes} bytes; median times. The traffic consists of their copies and announcements, without packet headers.`,
    "Failed zone: all hosts of one zone fail at the same time; until no other member lists any of them as alive.",
  );
  const tracker = new Tracker(2);
  const lengthMs = settings.restMs + settings.broadcasts * broadcastMs + longestFailureMs;
  for (const isTagged of [false, true]) {
    const peers = isTagged ? "own zone first" : "all members";
    const row = yield* tracker.follow(peers, measure(settings, report.seed, isTagged), lengthMs, 0.5);
    table.rows.push({ peers, ...row });
  }
  yield* measureData(report, (isTagged) => poolOptions(settings, report.seed, isTagged), tracker);
  report.conclusions.push(...conclusions(table.rows));
}

function conclusions(rows: readonly Row[]): string[] {
  const [plain, tagged] = [rows[0]!, rows[1]!];
  return [
    `At rest, ${figure(tagged.restKib)} KiB/s pass between the zones with the tag zone, and ${figure(plain.restKib)} KiB/s without it.`,
    `A broadcast sends ${figure(tagged.broadcastKib)} KiB of messages between the zones with the tag, and ${figure(plain.broadcastKib)} KiB without it.`,
    `The median broadcast takes ${duration([tagged], "allMs", "ms")} with the tag, and ${duration([plain], "allMs", "ms")} without it.`,
    ...shortfall(rows, "missing", `Deliveries still missing after ${broadcastMs / 1000} s`),
  ];
}

function* measure(settings: Values, seed: number, isTagged: boolean): Steps<Row> {
  const zoned = new ZonedPool(poolOptions(settings, seed, isTagged));
  yield* zoned.start();
  const { pool, size } = zoned;
  const { world } = pool;

  // Members that have started together do their push/pulls in waves, so the mean needs whole intervals.
  const intervalMs = pool.config.pushPullIntervalMs * pushPullScale(size);
  const restMs = Math.ceil(settings.restMs / intervalMs) * intervalMs;
  // The traffic of the start is not measured.
  yield* advance(world, pool.config.pushPullIntervalMs);
  const restBytes = yield* zoned.bytesIn(advance(world, restMs));

  const { broadcasts } = settings;
  // Subtracting the traffic at rest would not work: a wave of push/pulls outweighs all broadcasts.
  const userBytesBefore = zoned.userBytes;
  const times = yield* sendEvents(pool, broadcasts, new Uint8Array(payloadBytes), broadcastMs);
  const broadcastBytes = (zoned.userBytes - userBytesBefore) / broadcasts;

  // Members that list a failed one as alive, by the number of the latter.
  const listing = new Map<number, Set<number>>();
  watchPool(pool, { dead: (observer, subject) => listing.get(subject)?.delete(observer.index) });
  const fail = function* (failed: readonly number[]) {
    for (const index of failed) world.crash(pool.nodes[index]!, { host: true });
    const living = pool.living().map(({ index }) => index);
    for (const index of failed) listing.set(index, new Set(living));
    const isKnown = () => failed.every((index) => listing.get(index)!.size === 0);
    return yield* advanceUntil(world, isKnown, longestFailureMs, 100);
  };
  const hostMs = yield* fail([size - 1]);
  const lost = pool.living().flatMap(({ index }) => (zoned.zoneOf(index) === 0 ? [index] : []));
  const zoneMs = yield* fail(lost);
  return {
    restKib: restBytes / (restMs / 1000) / 1024,
    broadcastKib: broadcastBytes / 1024,
    ...times,
    hostS: seconds(hostMs ?? null),
    zoneS: seconds(zoneMs ?? null),
  };
}

function poolOptions({ zones, members, latencyMs, loss }: Values, seed: number, isTagged: boolean): ZonedPoolOptions {
  return { seed: runSeed(seed, "zones"), zones, members, latencyMs, loss, isTagged };
}
