/** Failure detectors have settings, and no commands. */
import type { AgentFeature } from "@hearsay/agent/agent/feature";

export const detectors: AgentFeature = { agent: () => import("../agent/part.ts") };
