/** The agent's counters of the last minutes, so that the charts of the dashboard are not empty when the page opens. */
import type { BaseNode } from "@hearsay/node/api/api";
import type { MetricSample } from "@hearsay/node/api/metric-api";

/** Time between two samples: ms. */
const STEP_MS = 2000;
/** Three minutes of differences between samples. */
const SAMPLES = 91;

export class StatsHistory {
  /** Oldest first. */
  readonly samples: (ReturnType<typeof countersOf> & { readonly time: string })[] = [];
  readonly #timer: NodeJS.Timeout;

  constructor(node: BaseNode) {
    this.#timer = setInterval(() => {
      this.samples.push({ time: new Date().toISOString(), ...countersOf(node) });
      if (this.samples.length > SAMPLES) this.samples.shift();
    }, STEP_MS).unref();
  }

  close(): void {
    clearInterval(this.#timer);
  }
}

export function countersOf(node: BaseNode) {
  const stats = node.stats();
  const metrics = node.metrics();
  const samplesOf = (metric: string) => metrics.find(({ name }) => name === metric)?.samples ?? [];
  const bytesOn = (path: string, way: string) => samplesOf(`hearsay_${path}_${way}_bytes_total`)[0]?.value ?? 0;
  return {
    healthScore: stats.healthScore,
    queues: { member: stats.memberQueue, intent: stats.intentQueue, event: stats.eventQueue, query: stats.queryQueue },
    packets: { sent: stats.packetsSent, received: stats.packetsReceived },
    bytes: { sent: stats.bytesSent, received: stats.bytesReceived },
    connectionBytes: { sent: bytesOn("connection", "sent"), received: bytesOn("connection", "received") },
    streamBytes: { sent: bytesOn("stream", "sent"), received: bytesOn("stream", "received") },
    streams: { sent: stats.streamsSent, received: stats.streamsReceived },
    probes: probeTimes(samplesOf("hearsay_probe_rtt_seconds")),
  };
}

/** The histogram of the metrics, whose buckets include all smaller ones. */
function probeTimes(samples: readonly MetricSample[]): { limitsMs: number[]; counts: number[] } {
  const buckets = samples.filter(({ labels }) => labels.le !== undefined);
  const limits = buckets.map(({ labels }) => 1000 * Number(labels.le)).filter(Number.isFinite);
  return { limitsMs: limits, counts: buckets.map(({ value }, i) => value - (buckets[i - 1]?.value ?? 0)) };
}
