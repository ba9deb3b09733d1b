/** The route of the agent's counters. The dashboard draws them as charts. */
import type { BaseNode } from "@hearsay/node/api/api";
import * as v from "valibot";
import { described, integer, whole } from "../base/describe.ts";
import { jsonRoute, type Route } from "../base/route.ts";

const both = v.object({ sent: whole, received: whole });

export const STATS_ROUTES: readonly Route[] = [
  jsonRoute({
    method: "GET",
    path: "/v1/stats",
    summary: "Counters of the agent since its start, and the lengths of its queues.",
    answer: v.object({
      healthScore: integer("Lifeguard's local health score: 0 is healthy."),
      queues: described(
        "Broadcasts that wait to be sent.",
        v.object({ member: whole, intent: whole, event: whole, query: whole }),
      ),
      packets: both,
      bytes: described("Bytes of the packets.", both),
      streams: both,
      probes: described(
        "Round-trip times of answered pings, as a histogram. The last bucket has no upper limit.",
        v.object({ limitsMs: v.array(v.number()), counts: v.array(whole) }),
      ),
      encrypted: v.boolean(),
      drops: described("Number of dropped messages by reason.", v.record(v.string(), whole)),
    }),
    run({ host: { node } }) {
      const stats = node.stats();
      return {
        healthScore: stats.healthScore,
        queues: {
          ...{ member: stats.memberQueue, intent: stats.intentQueue },
          ...{ event: stats.eventQueue, query: stats.queryQueue },
        },
        packets: { sent: stats.packetsSent, received: stats.packetsReceived },
        bytes: { sent: stats.bytesSent, received: stats.bytesReceived },
        streams: { sent: stats.streamsSent, received: stats.streamsReceived },
        probes: probeTimes(node),
        encrypted: stats.encrypted,
        drops: { ...stats.drops },
      };
    },
  }),
];

/** The histogram of the metrics, whose buckets include all smaller ones. */
function probeTimes(node: BaseNode): { limitsMs: number[]; counts: number[] } {
  const family = node.metrics().find(({ name }) => name === "hearsay_probe_rtt_seconds");
  const buckets = family?.samples.filter(({ labels }) => labels.le !== undefined) ?? [];
  const limits = buckets.map(({ labels }) => 1000 * Number(labels.le)).filter(Number.isFinite);
  return { limitsMs: limits, counts: buckets.map(({ value }, i) => value - (buckets[i - 1]?.value ?? 0)) };
}
