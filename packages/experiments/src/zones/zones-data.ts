/** The traffic between zones of replicated data, and the times until all members have a change. Part of the experiment `zones`. */

import { ChannelsExtension } from "@hearsay/features/channels/protocol/extension";
import { Counters } from "@hearsay/features/counters/protocol/extension";
import { StateExtension } from "@hearsay/features/state/protocol/extension";
import { AggregatesExtension } from "@hearsay/fleet/aggregates/protocol/extension";
import { type ExtendedPool, runIn } from "@hearsay/sim/pools/extended-pool";
import { advance, advanceUntil, type Progress, type Steps } from "@hearsay/sim/report/experiment";
import type { Report, Row } from "@hearsay/sim/report/report";
import { median, seconds, worst } from "../tools/quantile.ts";
import type { Tracker } from "../tools/tracker.ts";
import { ZonedPool, type ZonedPoolOptions } from "./zoned-pool.ts";

const restMs = 60_000;
const repeats = 5;
const longestMs = 120_000;
const value = new Uint8Array(100);
/** Without probes and push/pull, the data causes all traffic. */
const quietDetector = { probeIntervalMs: 3_600_000, pushPullIntervalMs: 0 };

/** A kind of replicated data. */
interface Kind {
  readonly name: string;
  /** Time until the traffic after the first use, or after a change, has ended: ms. */
  readonly quietMs: number;
  /** Begins to use the data. */
  begin(pool: ExtendedPool): void;
  /** Makes a change at one member. Returns whether all members have it. */
  change(pool: ExtendedPool, index: number, number: number): () => boolean;
}

const kinds: readonly Kind[] = [
  {
    name: "shared key",
    quietMs: 30_000,
    begin: ({ world, nodes }) =>
      runIn(world, nodes[0]!, StateExtension, ({ replica }, now) => replica.setShared("first", value, now)),
    change: ({ world, nodes }, index, number) => {
      const key = `key-${number}`;
      runIn(world, nodes[index]!, StateExtension, ({ replica }, now) => replica.setShared(key, value, now));
      return () => nodes.every(({ machine }) => machine.scope.get(StateExtension).replica.getShared(key) !== undefined);
    },
  },
  {
    name: "counter",
    quietMs: 20_000,
    begin: ({ world, nodes }) => {
      for (const node of nodes) runIn(world, node, Counters, (counters) => counters.add("visits", 1, undefined));
    },
    change: ({ world, nodes }, index) => {
      const after = nodes[index]!.machine.scope.get(Counters).instances.value("visits") + 1n;
      runIn(world, nodes[index]!, Counters, (counters) => counters.add("visits", 1, undefined));
      return () => nodes.every(({ machine }) => machine.scope.get(Counters).instances.value("visits") === after);
    },
  },
  {
    name: "channel message",
    quietMs: 120_000,
    begin: ({ world, nodes }) => {
      for (const node of nodes)
        runIn(world, node, ChannelsExtension, (channels, now) => channels.subscribe("news", now));
    },
    change: ({ world, nodes }, index, number) => {
      const received = new Set<number>();
      world.onEvent = (node, event) => {
        if (event.type === "channel-message" && event.value[0] === number) received.add(node.index);
      };
      runIn(world, nodes[index]!, ChannelsExtension, (channels, now) =>
        channels.publish("news", value.with(0, number), now),
      );
      return () => received.size === nodes.length;
    },
  },
];

/** Adds a weight of 1 to the progress. */
export function* measureData(
  report: Report,
  options: (isTagged: boolean) => ZonedPoolOptions,
  tracker: Tracker,
): Generator<Progress, void, void> {
  const data = report.table(
    "data",
    "Replicated data: traffic between zones, and times until all members have a change",
    [
      { key: "data", title: "data" },
      { key: "peers", title: "peers" },
      { key: "restKib", title: "at rest, KiB/s", digits: 2 },
      { key: "changeKib", title: "per change, KiB", digits: 1 },
      { key: "allS", title: "all have it, s", digits: 2 },
      { key: "worstS", title: "worst, s", digits: 2 },
    ],
  );
  const aggregates = report.table("aggregate", "An aggregate whose values differ between the zones", [
    { key: "peers", title: "peers" },
    { key: "restKib", title: "traffic, KiB/s", digits: 2 },
    { key: "readyS", title: "ready, s", digits: 0 },
    { key: "readyOff", title: "error of mean when ready, %", digits: 2 },
    { key: "meanOff", title: "final error of mean, %", digits: 5 },
    { key: "countOff", title: "final error of count, %", digits: 5 },
  ]);
  const runs = [false, true].flatMap((isTagged) => [...kinds, undefined].map((kind) => ({ isTagged, kind })));
  for (const { isTagged, kind } of runs) {
    const peers = isTagged ? "own zone first" : "all members";
    const doing = `${kind?.name ?? "aggregate"}, ${peers}`;
    const zoned = new ZonedPool({ ...options(isTagged), config: quietDetector });
    const steps = kind ? changes(zoned, kind) : epoch(zoned);
    const row = yield* tracker.follow(doing, steps, 4 * restMs, 1 / runs.length);
    if (kind) data.rows.push({ data: kind.name, peers, ...row });
    else aggregates.rows.push({ peers, ...row });
  }
}

const kibPerSecond = (bytes: number, ms: number) => (1000 * bytes) / 1024 / ms;

function* changes(zoned: ZonedPool, kind: Kind): Steps<Row> {
  yield* zoned.start();
  const { pool, size } = zoned;
  const { world } = pool;
  kind.begin(pool);
  yield* advance(world, kind.quietMs);
  const rest = yield* zoned.bytesIn(advance(world, restMs));
  const times: number[] = [];
  const before = zoned.betweenBytes;
  for (let i = 0; i < repeats; i++) {
    const end = world.now + kind.quietMs;
    const isKnown = kind.change(pool, (i * 7) % size, i);
    times.push((yield* advanceUntil(world, isKnown, longestMs, 20)) ?? Number.POSITIVE_INFINITY);
    yield* advance(world, end - world.now);
  }
  const bytes = zoned.betweenBytes - before;
  return {
    restKib: kibPerSecond(rest, restMs),
    changeKib: (bytes / repeats - (rest * kind.quietMs) / restMs) / 1024,
    allS: seconds(median(times)),
    worstS: seconds(worst(times)),
  };
}

/** Length of an epoch, and its age at which the errors are given: ms. */
const epochMs = 50_000;
const lateMs = 45_000;

function* epoch(zoned: ZonedPool): Steps<Row> {
  yield* zoned.start();
  const { pool, size } = zoned;
  const { world, nodes } = pool;
  const loadOf = (index: number) => 100 * (1 + zoned.zoneOf(index)) + (index % 10);
  const truth = nodes.reduce((sum, { index }) => sum + loadOf(index), 0) / size;
  for (const node of nodes) {
    runIn(world, node, AggregatesExtension, (aggregates, now) =>
      aggregates.open("load", () => loadOf(node.index), now),
    );
  }
  const estimates = () =>
    nodes.flatMap(({ machine }) => machine.scope.get(AggregatesExtension).estimate("load", world.now) ?? []);
  const off = (key: "mean" | "count", right: number) =>
    100 * Math.max(...estimates().map((estimate) => Math.abs(estimate[key] / right - 1)));
  // Members begin in an epoch that others have begun before.
  yield* advance(world, 2 * restMs);
  const last = Math.max(...estimates().map((estimate) => estimate.epoch));
  const isNext = () => estimates().every((estimate) => estimate.epoch > last);
  yield* advanceUntil(world, isNext, longestMs, 100);
  const readyMs = Math.max(...estimates().map(({ ageMs }) => ageMs));
  const readyOff = off("mean", truth);
  yield* advance(world, lateMs - readyMs);
  const meanOff = off("mean", truth);
  const countOff = off("count", size);
  const bytes = yield* zoned.bytesIn(advance(world, epochMs));
  return {
    restKib: kibPerSecond(bytes, epochMs),
    readyS: seconds(readyMs),
    readyOff,
    meanOff,
    countOff,
  };
}
