/** The description of `hearsay status`. */
import type { AgentFeature } from "@hearsay/agent/agent/feature";
import { RPC_FLAGS } from "@hearsay/agent/cli/client/rpc-connection";
import { FORMAT } from "@hearsay/agent/cli/specs/shared";

export const terminals: AgentFeature = {
  commands: [
    {
      name: "status",
      summary: "Shows each member's status, version and health",
      about: `Shows each member's status, version and health reasons, and the cause of each failure. Of more than 20
members it lists those in trouble, and counts the others. The exit code is 3 if a member is in trouble: it
has failed, is suspected, gives no answer or has a health reason. It is 1 for any other error.`,
      flags: [FORMAT, ...RPC_FLAGS],
      load: () => import("./status.ts"),
    },
  ],
  agent: () => import("../agent/part.ts"),
  operations: async () => (await import("../operations.ts")).TERMINAL_OPERATIONS,
};
