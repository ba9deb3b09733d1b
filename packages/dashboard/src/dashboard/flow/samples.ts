/** The agent's statistics of the last minutes, as rates and values for the charts. */
import type { Stats } from "../api/types.ts";

/** Time that the charts show: ms. */
export const SPAN_MS = 180_000;

/** One value for each chart line. Rates are for each second. */
export interface Sample {
  /** End of the interval, by the clock of the agent: ms. */
  readonly time: number;
  readonly packetsSent: number;
  readonly packetsReceived: number;
  /** Of packets, streams and long-lived connections together. */
  readonly bytesSent: number;
  readonly bytesReceived: number;
  readonly memberQueue: number;
  readonly eventQueue: number;
  readonly queryQueue: number;
  /** Both are NaN before the first answered probe. */
  readonly probeMedianMs: number;
  readonly probeSlowMs: number;
  readonly healthScore: number;
}

/** One sample for each interval between two readings of the counters. */
export function samplesOf(history: readonly Stats[]): readonly Sample[] {
  const samples: Sample[] = [];
  for (const [i, now] of history.slice(1).entries()) {
    const seconds = (Date.parse(now.time) - Date.parse(history[i]!.time)) / 1000;
    // The agent's clock was set back: earlier samples have no place on the time axis.
    if (seconds <= 0) samples.length = 0;
    else samples.push(sampleOf(now, history[i]!, seconds, samples.at(-1)));
  }
  return samples.filter(({ time }) => time >= samples.at(-1)!.time - SPAN_MS);
}

function sampleOf(now: Stats, before: Stats, seconds: number, last: Sample | undefined): Sample {
  const rate = (kind: "packets" | "bytes" | "streamBytes" | "connectionBytes", way: "sent" | "received") =>
    (now[kind][way] - before[kind][way]) / seconds;
  const { limitsMs } = now.probes;
  const counts = now.probes.counts.map((count, i) => count - before.probes.counts[i]!);
  return {
    time: Date.parse(now.time),
    packetsSent: rate("packets", "sent"),
    packetsReceived: rate("packets", "received"),
    bytesSent: rate("bytes", "sent") + rate("streamBytes", "sent") + rate("connectionBytes", "sent"),
    bytesReceived: rate("bytes", "received") + rate("streamBytes", "received") + rate("connectionBytes", "received"),
    memberQueue: now.queues.member + now.queues.intent,
    eventQueue: now.queues.event,
    queryQueue: now.queues.query,
    // Without a probe in this interval, the last value still holds.
    probeMedianMs: quantile(limitsMs, counts, 0.5) ?? last?.probeMedianMs ?? Number.NaN,
    probeSlowMs: quantile(limitsMs, counts, 0.99) ?? last?.probeSlowMs ?? Number.NaN,
    healthScore: now.healthScore,
  };
}

/** A quantile of a histogram, with linear interpolation in its bucket. Undefined without observations. */
export function quantile(limits: readonly number[], counts: readonly number[], share: number): number | undefined {
  const total = counts.reduce((sum, count) => sum + count, 0);
  if (total === 0) return undefined;
  let rest = share * total;
  for (const [i, count] of counts.entries()) {
    const lower = limits[i - 1] ?? 0;
    if (rest <= count) return lower + ((limits[i] ?? lower) - lower) * (rest / Math.max(1, count));
    rest -= count;
  }
  return limits.at(-1);
}
