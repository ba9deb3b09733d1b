/**
 * The measurements of `strategies` on one cluster: traffic at rest, detection of crashes, and false alarms under packet
 * loss.
 */
import type { Rng } from "@hearsay/core";
import { advance, advanceUntil, type Steps } from "@hearsay/sim/report/experiment";
import type { TrafficCounters } from "@hearsay/sim/world/sim-node";
import type { Cluster, StrategyName } from "./cluster.ts";

/**
 * Intervals before the measurements, and intervals over which traffic is counted. The mean intervals of gossip need time
 * to settle. Traffic varies with gossip and SWIM (partners, push/pull), but is the same in every interval with the other
 * two.
 */
export const warmIntervals: Readonly<Record<StrategyName, number>> = {
  central: 3,
  "all-to-all": 3,
  gossip: 30,
  swim: 3,
};
export const windowIntervals: Readonly<Record<StrategyName, number>> = {
  central: 5,
  "all-to-all": 3,
  gossip: 20,
  swim: 30,
};

/** IP and UDP headers of one datagram: bytes. */
export const headerBytes = 28;
/** Time between two crashes in one cluster: intervals. */
const staggerIntervals = 0.37;
/** Time after which an undetected crash is abandoned: intervals. */
const limitIntervals = 120;

export interface Cost {
  /** Sent by a node on average, per second. */
  readonly messages: number;
  readonly bytes: number;
  readonly wireBytes: number;
  /** Sent and received by the busiest node, per second. */
  readonly busiestMessages: number;
  readonly busiestBytes: number;
}

/** Measures the traffic of a healthy cluster for `ms`. A stream counts as two messages of the node that opened it. */
export function* measureCost(cluster: Cluster, ms: number): Steps<Cost> {
  const before = cluster.nodes.map(({ traffic }) => ({ ...traffic }));
  yield* advance(cluster, ms);
  const seconds = ms / 1000;
  let messages = 0;
  let bytes = 0;
  let packets = 0;
  let busiestMessages = 0;
  let busiestBytes = 0;
  for (const [i, { traffic }] of cluster.nodes.entries()) {
    const more = (key: keyof TrafficCounters) => traffic[key] - before[i]![key];
    const sent = more("packetsSent") + 2 * more("streamsOpened");
    const sentBytes = more("bytesSent") + more("streamBytesSent");
    messages += sent;
    bytes += sentBytes;
    packets += more("packetsSent");
    busiestMessages = Math.max(busiestMessages, sent + more("packetsReceived"));
    busiestBytes = Math.max(busiestBytes, sentBytes + more("bytesReceived"));
  }
  const each = seconds * cluster.nodes.length;
  return {
    messages: messages / each,
    bytes: bytes / each,
    wireBytes: (bytes + headerBytes * packets) / each,
    busiestMessages: busiestMessages / seconds,
    busiestBytes: busiestBytes / seconds,
  };
}

export interface Crash {
  /** Time until the first living member declared it dead: ms; undefined if none did before the limit. */
  readonly firstMs: number | undefined;
  /** Time until all living members had done so: ms. */
  readonly everyoneMs: number | undefined;
}

/**
 * Crashes random members except number 0, one shortly after another, and waits until all living members know of all
 * crashes.
 */
export function* measureCrashes(cluster: Cluster, count: number, intervalMs: number, rng: Rng): Steps<Crash[]> {
  const { length } = cluster.nodes;
  const crashed = new Map<number, { at: number; knows: Float64Array }>();
  cluster.onVerdict = (observer, member, alive, now) => {
    const crash = crashed.get(member);
    if (crash) crash.knows[observer] = alive ? Number.NaN : now - crash.at;
  };
  // Start at a random point of the heartbeat interval.
  yield* advance(cluster, rng.float() * intervalMs);
  while (crashed.size < count) {
    const member = 1 + rng.below(length - 1);
    if (crashed.has(member)) continue;
    cluster.crash(member);
    const crash = { at: cluster.now, knows: new Float64Array(length).fill(Number.NaN) };
    crashed.set(member, crash);
    // Members that had falsely declared it dead already need no time.
    for (const { index, alive } of cluster.nodes) {
      if (alive && !cluster.holdsAlive(index, member)) crash.knows[index] = 0;
    }
    yield* advance(cluster, staggerIntervals * intervalMs);
  }
  const living = cluster.nodes.filter(({ alive }) => alive).map(({ index }) => index);
  const known = () => [...crashed.values()].every(({ knows }) => living.every((index) => !Number.isNaN(knows[index]!)));
  yield* advanceUntil(cluster, known, limitIntervals * intervalMs, intervalMs / 4);
  cluster.onVerdict = undefined;
  return [...crashed.values()].map(({ knows }): Crash => {
    const times = living.map((index) => knows[index]!).filter((ms) => !Number.isNaN(ms));
    return {
      firstMs: times.length > 0 ? times.reduce((least, ms) => Math.min(least, ms)) : undefined,
      everyoneMs: times.length === living.length ? times.reduce((most, ms) => Math.max(most, ms)) : undefined,
    };
  });
}

interface FalseAlarms {
  /** Number of times that a living member was declared dead by another. */
  readonly verdicts: number;
  /** Number of periods in which a living member was dead in at least one other's view. */
  readonly episodes: number;
  /** Number of living members that were declared dead. */
  readonly accused: number;
  /** The longest of these periods, as far as it was observed: ms. */
  readonly longestMs: number;
}

/** Observes a cluster without crashes for `ms`. */
export function* measureFalseAlarms(cluster: Cluster, ms: number): Steps<FalseAlarms> {
  const { length } = cluster.nodes;
  const observers = Array.from({ length }, () => new Set<number>());
  const since = new Float64Array(length);
  const accused = new Set<number>();
  let verdicts = 0;
  let episodes = 0;
  let longestMs = 0;
  const end = (member: number) => {
    longestMs = Math.max(longestMs, cluster.now - since[member]!);
  };
  cluster.onVerdict = (observer, member, alive, now) => {
    const set = observers[member]!;
    if (alive) {
      if (set.delete(observer) && set.size === 0) end(member);
      return;
    }
    verdicts++;
    accused.add(member);
    if (set.size === 0) {
      episodes++;
      since[member] = now;
    }
    set.add(observer);
  };
  yield* advance(cluster, ms);
  cluster.onVerdict = undefined;
  for (const [member, set] of observers.entries()) if (set.size > 0) end(member);
  return { verdicts, episodes, accused: accused.size, longestMs };
}
