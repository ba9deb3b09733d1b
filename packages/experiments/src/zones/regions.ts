/**
 * Regions: groups of zones that are near each other, with long links between them. Compares the traffic on these links if the bridges
 * know the regions, and if they choose their peers among all bridges.
 */

import { LevelsPool } from "@hearsay/sim/pools/levels-pool";
import { advance, advanceUntil, type Progress } from "@hearsay/sim/report/experiment";
import type { Report, Row } from "@hearsay/sim/report/report";
import { figure } from "../tools/phrases.ts";
import { mean, median, seconds, worst } from "../tools/quantile.ts";
import { defineExperiment, runSeed, setting, type ValuesOf } from "../tools/read-settings.ts";
import { Tracker } from "../tools/tracker.ts";

const declared = {
  regions: setting.integer("number of regions", 3, [2, 50]),
  zones: setting.integer("zones of each region", 4, [1, 100]),
  members: setting.integer("members of each zone", 10, [2, 1000]),
  latencyMs: setting.duration("one-way delay within a region", 10, [1, 1000]),
  farMs: setting.duration("one-way delay between regions", 80, [1, 1000]),
  restMs: setting.duration("measurement at rest", 120_000, [10_000, 3_600_000]),
  broadcasts: setting.integer("user events, one after another", 20, [1, 1000]),
};

type Values = ValuesOf<typeof declared>;

export const regions = defineExperiment({
  name: "regions",
  summary: "regions of several zones: traffic between them, at rest and for an event",
  settings: declared,
  run,
});

/** One-way delay within a zone: ms. */
const nearMs = 0.5;
const broadcastMs = 2000;
const payloadBytes = 100;
const limitMs = 180_000;

function* run(report: Report, settings: Values): Generator<Progress, void, void> {
  const { regions: count, zones, members } = settings;
  const table = report.table("regions", `${count} regions of ${zones} zones with ${members} members`, [
    { key: "peers", title: "peers of a bridge" },
    { key: "restKib", title: "at rest, KiB/s between regions", digits: 2 },
    { key: "eventKib", title: "per event, KiB between regions", digits: 1 },
    { key: "halfS", title: "half know, s", digits: 2 },
    { key: "allS", title: "all know, s", digits: 2 },
  ]);
  const tracker = new Tracker(2);
  for (const hasRegions of [false, true]) {
    const peers = hasRegions ? "own region first" : "all bridges";
    table.rows.push({ peers, ...(yield* measure(report.seed, settings, hasRegions, tracker)) });
  }
  report.notes.push(
    `An event: ${payloadBytes} bytes for all zones; its packets without those at rest, mean of ${settings.broadcasts}; median times.`,
  );
  report.conclusions.push(...conclusions(table.rows));
}

function conclusions(rows: readonly Row[]): string[] {
  const [plain, regional] = [rows[0]!, rows[1]!];
  return [
    `At rest, ${figure(regional.restKib)} KiB/s pass between the regions if bridges prefer their own region, and ` +
      `${figure(plain.restKib)} KiB/s otherwise.`,
    `An event reaches all members in ${figure(regional.allS)} s with that preference, and in ${figure(plain.allS)} s without it (medians).`,
  ];
}

function* measure(
  seed: number,
  settings: Values,
  hasRegions: boolean,
  tracker: Tracker,
): Generator<Progress, Row, void> {
  const { regions: regionCount, members } = settings;
  const zones = regionCount * settings.zones;
  // The seeds of the upper pool are in the first zones, so neighbouring zones are in different regions.
  const regionOf = (zone: number) => zone % regionCount;
  const delay = (a: number, b: number) =>
    a === b ? nearMs : settings[regionOf(a) === regionOf(b) ? "latencyMs" : "farMs"];
  const places = Array.from({ length: zones }, (_, zone) => zone);
  const size = zones * members;
  const far = { packets: 0, streams: 0 };
  const zoneOf = (node: number) => (node < size ? Math.floor(node / members) : pool.world.nodes[node]!.zone);
  const count = (kind: keyof typeof far) => (_at: number, from: number, to: number, bytes: number) => {
    if (to >= 0 && regionOf(zoneOf(from)) !== regionOf(zoneOf(to))) far[kind] += bytes;
  };
  const pool: LevelsPool = new LevelsPool({
    seed: runSeed(seed, "regions"),
    zones,
    members,
    ...(hasRegions ? { regionOf: (zone) => `region-${regionOf(zone)}` } : {}),
    fidelity: "objects",
    traffic: { packet: count("packets"), stream: count("streams") },
    network: { latency: { kind: "zones", medianMs: places.map((a) => places.map((b) => delay(a, b))), sigma: 0.1 } },
  });
  const { world } = pool;
  const all = [...pool.members()];
  const isSettled = () => all.every(({ levels }) => levels!.overview()?.members === size);
  yield* tracker.follow("zones find each other", advanceUntil(world, isSettled, limitMs, 1000), limitMs, 0.2);
  yield* tracker.follow("zones find each other", advance(world, 10_000), 10_000, 0.1);
  const { restMs } = settings;
  Object.assign(far, { packets: 0, streams: 0 });
  yield* tracker.follow("at rest", advance(world, restMs), restMs, 0.3);
  const rest = { ...far };

  const outcomes: { readonly bytes: number; readonly times: readonly number[] }[] = [];
  const { broadcasts } = settings;
  for (let i = 0; i < broadcasts; i++) {
    const sentAt = world.now;
    const times: number[] = [];
    pool.onUserEvent = (_, { name }) => {
      if (name === `event ${i}`) times.push(world.now - sentAt);
    };
    far.packets = 0;
    pool.act(all[(i * 7919) % size]!, (levels) => levels.userEvent(`event ${i}`, new Uint8Array(payloadBytes), false));
    yield* tracker.follow("events", advance(world, broadcastMs), broadcastMs, 0.4 / broadcasts);
    if (times.length < size) throw new Error(`event ${i} reached only ${times.length} of ${size} members`);
    // Events travel in packets. The few exchanges by stream in this time would hide them.
    outcomes.push({ bytes: far.packets - (rest.packets / restMs) * broadcastMs, times });
  }
  return {
    restKib: (rest.packets + rest.streams) / 1024 / (restMs / 1000),
    eventKib: mean(outcomes.map(({ bytes }) => bytes))! / 1024,
    halfS: seconds(median(outcomes.map(({ times }) => median(times)!)))!,
    allS: seconds(median(outcomes.map(({ times }) => worst(times)!)))!,
  };
}
