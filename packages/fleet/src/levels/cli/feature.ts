/** Description of the command for zones. */
import type { AgentFeature } from "@hearsay/agent/agent/feature";
import { RPC_FLAGS } from "@hearsay/agent/cli/client/rpc-connection";
import type { CommandSpec } from "@hearsay/agent/cli/spec";
import { FORMAT } from "@hearsay/agent/cli/specs/shared";

const ZONES_SPEC: CommandSpec = {
  name: "zones",
  summary: "Lists the zones that bridges connect",
  about: `Lists the zones that bridges connect with the agent's zone, and the number of their living members. An agent
that is a bridge also lists all bridges. Needs an agent with -retry-join-wan.`,
  flags: [FORMAT, ...RPC_FLAGS],
  load: () => import("./zones.ts"),
};

export const levels: AgentFeature = {
  commands: [ZONES_SPEC],
  agent: () => import("../agent/part.ts"),
  operations: async () => (await import("../operations.ts")).LEVELS_OPERATIONS,
};
