/** The routes of the agent's counters. The dashboard draws them as charts. */
import * as v from "valibot";
import { described, integer, text, whole } from "../base/describe.ts";
import { jsonRoute, type Route } from "../base/route.ts";
import { countersOf } from "../base/stats-history.ts";

const both = v.object({ sent: whole, received: whole });

const counters = {
  healthScore: integer("Lifeguard's local health score: 0 is healthy."),
  queues: described(
    "Broadcasts that wait to be sent.",
    v.object({ member: whole, intent: whole, event: whole, query: whole }),
  ),
  packets: both,
  bytes: described("Bytes of the packets.", both),
  connectionBytes: described("Bytes of the long-lived connections.", both),
  streamBytes: described("Bytes of the short TCP streams.", both),
  streams: both,
  probes: described(
    "Round-trip times of answered pings, as a histogram. The last bucket has no upper limit.",
    v.object({ limitsMs: v.array(v.number()), counts: v.array(whole) }),
  ),
};

export const STATS_ROUTES: readonly Route[] = [
  jsonRoute({
    method: "GET",
    path: "/v1/stats",
    summary: "The agent's traffic and probe statistics since it started, and its queue lengths.",
    answer: v.object({
      ...counters,
      encrypted: v.boolean(),
      drops: described("Number of dropped messages by reason.", v.record(v.string(), whole)),
    }),
    run({ host: { node } }) {
      const { encrypted, drops } = node.stats();
      return { ...countersOf(node), encrypted, drops: { ...drops } };
    },
  }),
  jsonRoute({
    method: "GET",
    path: "/v1/stats/history",
    summary: "The agent's statistics for the last three minutes, sampled every two seconds, oldest first.",
    answer: v.object({ samples: v.array(v.object({ time: text("Time of the sample, in ISO 8601."), ...counters })) }),
    run: ({ history }) => ({ samples: history.samples }),
  }),
];
