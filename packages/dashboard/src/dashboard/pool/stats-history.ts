/** The agent's statistics of the last minutes, as rates and values for the charts. */
import type { Api } from "../api/client.ts";
import type { Stats } from "../api/types.ts";

/** Number of samples that the charts show. */
export const SAMPLES = 180;

/** One value for each chart line. Rates are for each second. */
export interface Sample {
  readonly packetsSent: number;
  readonly packetsReceived: number;
  readonly bytesSent: number;
  readonly bytesReceived: number;
  readonly memberQueue: number;
  readonly eventQueue: number;
  readonly queryQueue: number;
  readonly probeMedianMs: number;
  readonly probeSlowMs: number;
  readonly healthScore: number;
}

export class StatsHistory {
  samples: readonly Sample[] = [];
  #last: { readonly stats: Stats; readonly at: number } | undefined;

  /** Adds a sample. Called once a second. */
  async load(api: Api): Promise<void> {
    const stats = await api.json<Stats>("v1/stats").catch(() => undefined);
    if (stats === undefined) return;
    const at = performance.now();
    const last = this.#last;
    this.#last = { stats, at };
    // Counters begin at 0 again when the agent was restarted.
    if (last === undefined || stats.packets.sent < last.stats.packets.sent) return;
    const sample = sampleOf(stats, last.stats, (at - last.at) / 1000, this.samples.at(-1));
    this.samples = [...this.samples.slice(1 - SAMPLES), sample];
  }
}

function sampleOf(now: Stats, before: Stats, seconds: number, last: Sample | undefined): Sample {
  const rate = (kind: "packets" | "bytes", way: "sent" | "received") => (now[kind][way] - before[kind][way]) / seconds;
  const { limitsMs } = now.probes;
  const counts = now.probes.counts.map((count, i) => count - before.probes.counts[i]!);
  return {
    packetsSent: rate("packets", "sent"),
    packetsReceived: rate("packets", "received"),
    bytesSent: rate("bytes", "sent"),
    bytesReceived: rate("bytes", "received"),
    memberQueue: now.queues.member + now.queues.intent,
    eventQueue: now.queues.event,
    queryQueue: now.queues.query,
    // Without a probe in this second, the last value still holds.
    probeMedianMs: quantile(limitsMs, counts, 0.5) ?? last?.probeMedianMs ?? 0,
    probeSlowMs: quantile(limitsMs, counts, 0.99) ?? last?.probeSlowMs ?? 0,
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
