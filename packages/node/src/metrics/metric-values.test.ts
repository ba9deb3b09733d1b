/** Tests from which number of a node each metric gets its value. */

import { expect, test } from "vitest";
import type { Member } from "../api/api.ts";
import { features } from "../testing/all-features.ts";
import { zoneCounts } from "../testing/listed-members.ts";
import { Histogram, histogramLimits } from "../time/histogram.ts";
import { initialMeasures, measuresOf, type NodeMeasures, packMeasures, unpackMeasures } from "./measures.ts";
import { nodeMetrics } from "./node-metrics.ts";
import { rawMetrics } from "./raw-metrics.ts";
import { metricsText } from "./text.ts";

/** A number for each name. Names of the same letters have different numbers. */
const numberOf = (name: string) => [...name].reduce((sum, letter) => (sum * 31 + letter.charCodeAt(0)) % 99_991, 7);

/** An object that has every field, with its own number. */
const numbered = <T>(known: object): T =>
  new Proxy(known, { get: (target, name) => Reflect.get(target, name) ?? numberOf(String(name)) }) as T;

const initial = initialMeasures(features);
const histograms = Object.fromEntries(
  Object.entries(initial).flatMap(([name, value]) => {
    if (typeof value === "number") return [];
    const counts = Array.from(value.counts, (_, i) => i + (numberOf(name) % 5));
    return [[name, { counts, sumMs: numberOf(name) }]];
  }),
);
const members = ["eu", "eu", "us", undefined].map((zone, i) => ({
  status: i === 1 ? "failed" : "alive",
  tags: zone === undefined ? {} : { zone },
})) as unknown as readonly Member[];
const reasons = [{ code: "late", severity: "warning", message: "" }] as const;
const stats = { drops: { 'a "b"\n': 3, empty: 4 }, encrypted: true };

test("each metric has its own number", async () => {
  const numbers = {
    stats: numbered<never>(stats),
    measures: numbered<NodeMeasures>(histograms),
    zones: () => zoneCounts(members),
    reasons,
  };
  const text = [
    metricsText(nodeMetrics(numbers, true, features)),
    "In a raw pool:\n",
    metricsText(rawMetrics({ ...numbers, messageQueueAgeMs: 1500 })).replaceAll(/^# HELP.*\n/gm, ""),
    "With other zones, but without a region:\n",
    metricsText(
      nodeMetrics({ ...numbers, measures: numbered({ ...histograms, regions: 0, regionMembers: 0 }) }, false, features),
    )
      .split("\n")
      .filter((line) => /^hearsay_(region|zone|bridge)/.test(line))
      .join("\n"),
  ];
  // After an intended change, `npm test -- metric-values -u` writes the new text.
  await expect(`${text.join("")}\n`).toMatchFileSnapshot("metric-values.txt");
});

test("a node without other zones has no metrics of them", () => {
  const measures = numbered<NodeMeasures>({ ...histograms, zones: 0, regions: 0, regionMembers: 0 });
  const families = nodeMetrics({ stats: numbered(stats), measures, zones: () => ({}), reasons }, false, features);
  const empty = families.filter(({ samples }) => samples.length === 0).map(({ name }) => name);
  expect(empty).toEqual([
    "hearsay_members_by_zone",
    "hearsay_zones",
    "hearsay_zone_members",
    "hearsay_regions",
    "hearsay_region_members",
    "hearsay_bridge",
    "hearsay_bridge_sent_bytes_total",
    "hearsay_bridge_received_bytes_total",
  ]);
  expect(metricsText(families)).not.toContain("hearsay_regions");
});

test("measures are the same after they were packed for another thread", () => {
  const machine = {
    swim: numbered({
      counters: numbered({}),
      queueAgeMs: (queue: string, now: number) => numberOf(queue) + now,
      exchangedAt: 400,
      lateness: { ms: () => 70, lasts: () => true },
      suspectCount: 3,
    }),
    scope: { find: () => undefined },
    serf: { stats: () => ({ flaps: 9 }), queueAgesMs: (now: number) => numbered({ intentQueue: now }) },
  };
  const events = { counts: { joins: 5, queries: 6 }, probeRtt: histograms.probeRtt };
  const parts = { machine, traffic: numbered({}), events, beacons: { receivers: 8, delay: histograms.beaconDelay } };
  const measures = measuresOf({ ...parts, replaced: 0, settled: 0, loopDelay: histograms.loopDelay } as never, 1000);
  const { writeDelay: _, ...ofFrame } = histograms;
  expect(measures).toMatchObject({
    suspects: 3,
    exchangeAgeMs: 600,
    latenessMs: 70,
    latenessLasts: 1,
    memberQueueAgeMs: numberOf("member") + 1000,
    flaps: 9,
    joins: 5,
    queries: 6,
    intentQueueAgeMs: 1000,
    eventQueueAgeMs: numberOf("eventQueue"),
    queryQueueAgeMs: numberOf("queryQueue"),
    beaconReceivers: 8,
    probes: numberOf("probes"),
    pushPulls: numberOf("pushPulls"),
    ...ofFrame,
  });

  const unpacked = unpackMeasures(Float64Array.from(packMeasures({ ...measures, zones: 4 }, initial)), initial);
  const { counts, sumMs } = histograms.probeRtt!;
  expect(unpacked).toMatchObject({ flaps: 9, zones: 4, allMembers: 0, ticketLeftMs: Number.POSITIVE_INFINITY });
  expect(unpacked.probeRtt).toEqual({ counts: Float64Array.from(counts), sumMs });
  const packed = packMeasures({}, initial).map((_, i) => i + 1);
  expect(packMeasures(unpackMeasures(Float64Array.from(packed), initial), initial)).toEqual(packed);
});

test("an observation at the limit of a bucket is in that bucket", () => {
  const histogram = new Histogram(histogramLimits.loopDelay);
  for (const ms of [0, 5, 5.1, 10, 2500, 2501]) histogram.observe(ms);
  expect(histogram.counts).toEqual([2, 2, 0, 0, 0, 0, 0, 0, 1, 1]);
  expect(histogram.sumMs).toBeCloseTo(5021.1, 6);
});

test("up to 32 zones have a count of their own", () => {
  const zones = (count: number) =>
    Array.from({ length: count }, (_, i) => ({ status: "alive" as const, tags: { zone: `z${i}` } }));
  expect(Object.keys(zoneCounts(zones(32)))).toHaveLength(32);
  expect(zoneCounts(zones(32))).not.toHaveProperty("others");
  expect(zoneCounts(zones(33))).toMatchObject({ others: 2 });
  expect(Object.keys(zoneCounts(zones(33)))).toHaveLength(32);
});
