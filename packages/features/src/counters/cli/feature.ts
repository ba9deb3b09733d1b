/** Descriptions of the commands for counters. Only Hearsay agents support them. */
import type { AgentFeature } from "@hearsay/agent/agent/feature";
import { RPC_FLAGS } from "@hearsay/agent/cli/client/rpc-connection";
import type { CommandSpec } from "@hearsay/agent/cli/spec";
import { FORMAT, family, scopeFlag } from "@hearsay/agent/cli/specs/shared";
import { WAIT_FLAGS } from "../../state/cli/feature.ts";

const COUNTER_SCOPE = scopeFlag(
  "zone (the default): the counters of the agent's pool. region: the counters of its region. all: the counters of all zones.",
);

const COUNTER_VERBS: readonly CommandSpec[] = [
  {
    name: "counter add",
    args: "NAME [N]",
    summary: "Raises or lowers a counter",
    about: `Adds N, a whole number, to a counter. Default 1. Prints the new value as this agent knows it: recent
additions of other members may be missing. No addition counts twice. Without -state-file, a crash of the agent
loses the additions that have reached no other member.`,
    flags: [
      COUNTER_SCOPE,
      {
        name: "ttl",
        value: "DURATION",
        help: "Delete the counter after this time, such as 1m. Only if this command creates it. Default: never.",
      },
      ...WAIT_FLAGS,
      FORMAT,
      ...RPC_FLAGS,
    ],
    load: async () => ({ run: (await import("./counter.ts")).add }),
  },
  {
    name: "counter get",
    args: "NAME",
    summary: "Prints a counter",
    about: "Prints the value of a counter as this agent knows it. A counter that does not exist is 0.",
    flags: [COUNTER_SCOPE, FORMAT, ...RPC_FLAGS],
    load: async () => ({ run: (await import("./counter.ts")).get }),
  },
  {
    name: "counter delete",
    args: "NAME",
    summary: "Deletes a counter",
    about: `Deletes a counter in the whole pool, and prints the total that it has removed. Additions that have not
reached this agent yet remain, so repeated deletions print each addition once.
The exit code is 1 if the counter does not exist.`,
    flags: [COUNTER_SCOPE, ...WAIT_FLAGS, FORMAT, ...RPC_FLAGS],
    load: async () => ({ run: (await import("./counter.ts")).remove }),
  },
  {
    name: "counter list",
    summary: "Lists the counters",
    about: "Lists all counters that this agent knows: name, value, and this agent's own contribution.",
    flags: [COUNTER_SCOPE, FORMAT, ...RPC_FLAGS],
    load: async () => ({ run: (await import("./counter.ts")).list }),
  },
];

const COUNTER_SPEC = family("counter", COUNTER_VERBS, {
  summary: "Reads and changes replicated counters",
  about: `Counters that all Hearsay members of the pool can change at the same time. Their values are exact once every
member has received all changes.`,
});

export const counters: AgentFeature = {
  commands: [COUNTER_SPEC],
  agent: () => import("../agent/part.ts"),
  operations: async () => (await import("../operations.ts")).COUNTER_OPERATIONS,
};
