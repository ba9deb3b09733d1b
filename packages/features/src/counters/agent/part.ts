/** Counters in an agent: their figures in `stats`. */
import { type AgentPart, dropCount } from "@hearsay/agent/agent/feature";

export const part: AgentPart = {
  stats: (node, stats) => ({ state: { counters: node.counters().length, refused: dropCount(stats, /^counters: /) } }),
};
