/**
 * Regions: groups of zones that are near each other, with long links between them. Compares the traffic on these links if the bridges
 * know the regions, and if they choose their peers among all bridges.
 */

import { LevelsPool } from "@hearsay/sim/pools/levels-pool";
import { advance, advanceUntil, type Experiment, type Progress, type Settings } from "@hearsay/sim/report/experiment";
import type { Report, Row } from "@hearsay/sim/report/report";
import { figure } from "../tools/phrases.ts";
import { mean, median, seconds, worst } from "../tools/quantile.ts";
import { runSeed, SettingReader } from "../tools/read-settings.ts";

export const regions: Experiment = {
  name: "regions",
  summary: "regions of several zones: traffic between them, at rest and for an event",
  settings: [
    { name: "regions", help: "number of regions", kind: "integer", default: 3, min: 2, max: 50 },
    { name: "zones", help: "zones of each region", kind: "integer", default: 4, min: 1, max: 100 },
    { name: "members", help: "members of each zone", kind: "integer", default: 10, min: 2, max: 1000 },
    { name: "latencyMs", help: "one-way delay within a region", kind: "duration", default: 10, min: 1, max: 1000 },
    { name: "farMs", help: "one-way delay between regions", kind: "duration", default: 80, min: 1, max: 1000 },
    { name: "restMs", help: "measurement at rest", kind: "duration", default: 120_000, min: 10_000, max: 3_600_000 },
    { name: "broadcasts", help: "user events, one after another", kind: "integer", default: 20, min: 1, max: 1000 },
  ],
  run,
};

/** One-way delay within a zone: ms. */
const nearMs = 0.5;
const broadcastMs = 2000;
const payloadBytes = 100;
const limitMs = 180_000;

function* run(report: Report, settings: Settings): Generator<Progress, void, void> {
  const read = new SettingReader(regions, settings);
  const count = read.number("regions");
  const zones = read.number("zones");
  const members = read.number("members");
  const table = report.table("regions", `${count} regions of ${zones} zones with ${members} members`, [
    { key: "peers", title: "peers of a bridge" },
    { key: "restKib", title: "at rest, KiB/s between regions", digits: 2 },
    { key: "eventKib", title: "per event, KiB between regions", digits: 1 },
    { key: "halfS", title: "half know, s", digits: 2 },
    { key: "allS", title: "all know, s", digits: 2 },
  ]);
  for (const hasRegions of [false, true])
    table.rows.push({
      peers: hasRegions ? "own region first" : "all bridges",
      ...(yield* measure(report.seed, read, hasRegions, hasRegions ? 0.5 : 0)),
    });
  report.notes.push(
    `An event: ${payloadBytes} bytes for all zones; its packets without those at rest, mean of ${read.number("broadcasts")}; median times.`,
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

/** @param done share of the experiment that is done before */
function* measure(
  seed: number,
  read: SettingReader,
  hasRegions: boolean,
  done: number,
): Generator<Progress, Readonly<Record<"restKib" | "eventKib" | "halfS" | "allS", number>>, void> {
  const regionCount = read.number("regions");
  const members = read.number("members");
  const zones = regionCount * read.number("zones");
  // The seeds of the upper pool are in the first zones, so neighbouring zones are in different regions.
  const regionOf = (zone: number) => zone % regionCount;
  const delay = (a: number, b: number) =>
    a === b ? nearMs : read.number(regionOf(a) === regionOf(b) ? "latencyMs" : "farMs");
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
  const doing = (what: string, from: number, to: number) => (part: number) => ({
    share: done + (from + part * (to - from)) / 2,
    doing: what,
  });
  const isSettled = () => all.every(({ levels }) => levels!.overview()?.members === size);
  yield* advanceUntil(world, isSettled, limitMs, 1000, doing("zones find each other", 0, 0.2));
  yield* advance(world, 10_000, doing("zones find each other", 0.2, 0.3));
  const restMs = read.number("restMs");
  Object.assign(far, { packets: 0, streams: 0 });
  yield* advance(world, restMs, doing("at rest", 0.3, 0.6));
  const rest = { ...far };

  const outcomes: { readonly bytes: number; readonly times: readonly number[] }[] = [];
  const broadcasts = read.number("broadcasts");
  const shareAt = (i: number) => 0.6 + (0.4 * i) / broadcasts;
  for (let i = 0; i < broadcasts; i++) {
    const sentAt = world.now;
    const times: number[] = [];
    pool.onUserEvent = (_, { name }) => {
      if (name === `event ${i}`) times.push(world.now - sentAt);
    };
    far.packets = 0;
    pool.act(all[(i * 7919) % size]!, (levels) => levels.userEvent(`event ${i}`, new Uint8Array(payloadBytes), false));
    yield* advance(world, broadcastMs, doing("events", shareAt(i), shareAt(i + 1)));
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
