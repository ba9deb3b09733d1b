/** Counters in an agent: their figures in `stats`. */
import { type AgentPart, dropCount } from "@hearsay/agent/agent/feature";
import type { AgentConfig } from "@hearsay/agent/config/config";
import type { CounterApi } from "../node/counter-api.ts";

export const part: AgentPart<AgentConfig, CounterApi> = {
  stats: (node, stats) => ({ state: { counters: node.counters().length, refused: dropCount(stats, /^counters: /) } }),
};
