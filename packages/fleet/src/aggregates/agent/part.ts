/** Aggregates in an agent: their figures in `stats`. */
import { type AgentPart, dropCount } from "@hearsay/agent/agent/feature";
import type { AgentConfig } from "@hearsay/agent/config/config";
import type { AggregateApi } from "../node/aggregate-api.ts";

export const part: AgentPart<AgentConfig, AggregateApi> = {
  stats: (node, stats) => ({
    state: { aggregates: node.aggregates().length, refused: dropCount(stats, /^aggregates: /) },
  }),
};
