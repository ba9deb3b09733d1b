/** The agent's counters of the last minutes, so that the charts of the dashboard are not empty when the page opens. */
import type { BaseNode } from "@hearsay/node/api/api";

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
  return {
    healthScore: stats.healthScore,
    queues: { member: stats.memberQueue, intent: stats.intentQueue, event: stats.eventQueue, query: stats.queryQueue },
    packets: { sent: stats.packetsSent, received: stats.packetsReceived },
    bytes: { sent: stats.bytesSent, received: stats.bytesReceived },
    streams: { sent: stats.streamsSent, received: stats.streamsReceived },
    probes: probeTimes(node),
  };
}

/** The histogram of the metrics, whose buckets include all smaller ones. */
function probeTimes(node: BaseNode): { limitsMs: number[]; counts: number[] } {
  const family = node.metrics().find(({ name }) => name === "hearsay_probe_rtt_seconds");
  const buckets = family?.samples.filter(({ labels }) => labels.le !== undefined) ?? [];
  const limits = buckets.map(({ labels }) => 1000 * Number(labels.le)).filter(Number.isFinite);
  return { limitsMs: limits, counts: buckets.map(({ value }, i) => value - (buckets[i - 1]?.value ?? 0)) };
}
