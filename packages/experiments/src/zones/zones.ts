/**
 * Zones with a slow network between them: the traffic between zones, and the times until all members know of a broadcast, of a
 * failed host and of a failed zone. Once with peers chosen among all members, and once with the tag `zone`.
 */

import { pushPullScale } from "@hearsay/core";
import { advance, advanceUntil, type Experiment, type Progress, type Settings } from "@hearsay/sim/report/experiment";
import type { Report, Row } from "@hearsay/sim/report/report";
import { duration, figure, shortfall } from "../tools/phrases.ts";
import { watchPool } from "../tools/pool-watch.ts";
import { median, seconds, worst } from "../tools/quantile.ts";
import { runSeed, SettingReader } from "../tools/read-settings.ts";
import { ZonedPool, type ZonedPoolOptions } from "./zoned-pool.ts";
import { measureData } from "./zones-data.ts";

export const zones: Experiment = {
  name: "zones",
  summary: "traffic between zones, and the times of broadcasts and failures, with and without the tag zone",
  settings: [
    { name: "zones", help: "number of zones", kind: "integer", default: 2, min: 2, max: 100 },
    { name: "members", help: "members of each zone", kind: "integer", default: 100, min: 1, max: 1000 },
    { name: "latencyMs", help: "one-way delay between zones", kind: "duration", default: 40, min: 1, max: 1000 },
    { name: "loss", help: "share of all packets that are lost", kind: "share", default: 0, min: 0, max: 0.5 },
    {
      name: "restMs",
      help: "measured time without changes",
      kind: "duration",
      default: 300_000,
      min: 10_000,
      max: 3_600_000,
    },
    { name: "broadcasts", help: "user events, one after another", kind: "integer", default: 20, min: 1, max: 1000 },
  ],
  run,
};

/** Time for a broadcast: ms. */
const broadcastMs = 5000;
const payloadBytes = 100;
const longestFailureMs = 120_000;

interface Outcome {
  readonly restBytesPerS: number;
  /** Bytes between zones for each broadcast. */
  readonly broadcastBytes: number;
  readonly halfMs: readonly number[];
  readonly allMs: readonly number[];
  readonly missing: number;
  readonly hostMs: number | undefined;
  readonly zoneMs: number | undefined;
}

function* run(report: Report, settings: Settings): Generator<Progress, void, void> {
  const read = new SettingReader(zones, settings);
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
    `Broadcasts: ${read.number("broadcasts")} user events of ${payloadBytes} bytes; median times. The traffic consists of their copies and announcements, without packet headers.`,
    "Failed zone: all hosts of one zone fail at the same time; until no other member lists any of them as alive.",
  );
  for (const [i, isTagged] of [false, true].entries()) {
    const peers = isTagged ? "own zone first" : "all members";
    const outcome = yield* measure(read, report.seed, isTagged, (share) => ({ share: (i + share) / 4, doing: peers }));
    table.rows.push({
      peers,
      restKib: outcome.restBytesPerS / 1024,
      broadcastKib: outcome.broadcastBytes / 1024,
      halfMs: median(outcome.halfMs),
      allMs: median(outcome.allMs),
      worstMs: worst(outcome.allMs),
      missing: outcome.missing,
      hostS: seconds(outcome.hostMs ?? null),
      zoneS: seconds(outcome.zoneMs ?? null),
    });
  }
  yield* measureData(report, (isTagged) => poolOptions(read, report.seed, isTagged), 0.5);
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

function* measure(
  read: SettingReader,
  seed: number,
  isTagged: boolean,
  progress: (share: number) => Progress,
): Generator<Progress, Outcome, void> {
  const zoned = new ZonedPool(poolOptions(read, seed, isTagged));
  yield* zoned.start(progress(0));
  const { pool, size } = zoned;
  const { world } = pool;

  // Members that have started together do their push/pulls in waves, so the mean needs whole intervals.
  const intervalMs = pool.config.pushPullIntervalMs * pushPullScale(size);
  const restMs = Math.ceil(read.number("restMs") / intervalMs) * intervalMs;
  // The traffic of the start is not measured.
  yield* advance(world, pool.config.pushPullIntervalMs, (share) => progress(0.1 * share));
  const restBytes = yield* zoned.bytesIn(advance(world, restMs, (share) => progress(0.1 + 0.4 * share)));

  const halfMs: number[] = [];
  const allMs: number[] = [];
  let missing = 0;
  const broadcasts = read.number("broadcasts");
  // Subtracting the traffic at rest would not work: a wave of push/pulls outweighs all broadcasts.
  const userBytesBefore = zoned.userBytes;
  for (let i = 0; i < broadcasts; i++) {
    const startedAt = world.now;
    const times: number[] = [];
    world.onEvent = (_node, event, now) => {
      if (event.type === "user-event" && event.name === `${i}`) times.push(now - startedAt);
    };
    world.act(pool.nodes[(i * 7) % size]!, (machine, now) =>
      machine.userEvent(`${i}`, new Uint8Array(payloadBytes), false, now),
    );
    const part = () => progress(0.5 + (0.2 * i) / broadcasts);
    yield* advance(world, broadcastMs, part);
    missing += size - times.length;
    halfMs.push(times[(size >> 1) - 1] ?? Number.NaN);
    if (times.length === size) allMs.push(times.at(-1)!);
  }
  const broadcastBytes = (zoned.userBytes - userBytesBefore) / broadcasts;

  // Members that list a failed one as alive, by the number of the latter.
  const listing = new Map<number, Set<number>>();
  watchPool(pool, { dead: (observer, subject) => listing.get(subject)?.delete(observer.index) });
  const fail = function* (failed: readonly number[], from: number) {
    for (const index of failed) world.crash(pool.nodes[index]!, { host: true });
    const living = pool.living().map(({ index }) => index);
    for (const index of failed) listing.set(index, new Set(living));
    const isKnown = () => failed.every((index) => listing.get(index)!.size === 0);
    return yield* advanceUntil(world, isKnown, longestFailureMs, 100, (share) => progress(from + 0.15 * share));
  };
  const hostMs = yield* fail([size - 1], 0.7);
  const lost = pool.living().flatMap(({ index }) => (zoned.zoneOf(index) === 0 ? [index] : []));
  const zoneMs = yield* fail(lost, 0.85);
  return { restBytesPerS: restBytes / (restMs / 1000), broadcastBytes, halfMs, allMs, missing, hostMs, zoneMs };
}

function poolOptions(read: SettingReader, seed: number, isTagged: boolean): ZonedPoolOptions {
  return {
    seed: runSeed(seed, "zones"),
    zones: read.number("zones"),
    members: read.number("members"),
    latencyMs: read.number("latencyMs"),
    loss: read.number("loss"),
    isTagged,
  };
}
