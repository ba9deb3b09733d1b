/** Devices in the agent. The commands `device` and `devices` are about versions, and belong to roll-outs. */
import type { AgentFeature } from "@hearsay/agent/agent/feature";

export const devices: AgentFeature = { agent: () => import("../agent/part.ts") };
