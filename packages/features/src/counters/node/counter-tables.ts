/** What counters add to the tables of a node. */

import { newer, normal } from "@hearsay/node/log/drop-text";
import type { NodeNumbers } from "@hearsay/node/metrics/measures";
import type { MetricSpec } from "@hearsay/node/metrics/metric-table";
import type { FeatureTables } from "@hearsay/node/options/feature-tables";

/** By scope: the name of the measure that holds its number of tallies. */
export const countsMeasures = { zone: "zoneCounts", region: "regionCounts", all: "allZonesCounts" } as const;
const noCounts = { zoneCounts: 0, regionCounts: 0, allZonesCounts: 0 };

export const counterTables: FeatureTables = {
  measures: noCounts,
  metrics: (): MetricSpec<NodeNumbers<typeof noCounts>>[] => [
    {
      name: "hearsay_counters_entries",
      type: "gauge",
      help: "Counts that this node keeps in all scopes: one for each counter and each process that has added to it, and the marks of deletions.",
      read: ({ measures }) => measures.zoneCounts + measures.regionCounts + measures.allZonesCounts,
    },
  ],
  limits: {
    counters: "new counters will be rejected; delete some, or give short-lived counters a ttl",
    "counter-processes": "counter updates from new processes will be rejected; delete old counters",
  },
  dropTexts: {
    "counters: gap": normal("an earlier update of this counter was lost and will be resent"),
    "counters: full": {
      cause:
        "the number of recently created or deleted counters, or of processes that update them, exceeds this node's limit",
      losesData: true,
    },
    "counters: own": normal("this node received its own counts from before its restart"),
    "counters: malformed": newer("this counter message cannot be decoded"),
    "counters: unsent": normal("the send queue is full; the peer will request the data again"),
  },
};
