/** Descriptions of the commands for aggregates. Only Hearsay agents support them. */
import type { AgentFeature } from "@hearsay/agent/agent/feature";
import { RPC_FLAGS } from "@hearsay/agent/cli/client/rpc-connection";
import type { CommandSpec } from "@hearsay/agent/cli/spec";
import { FORMAT, family, scopeFlag } from "@hearsay/agent/cli/specs/shared";

const AGGREGATE_VERBS: readonly CommandSpec[] = [
  {
    name: "aggregate set",
    args: "NAME VALUE",
    summary: "Sets this agent's value for an aggregate",
    about: `Sets this agent's value for an aggregate. The value counts from the next epoch, until it is set again or
removed with "unset". All members that take part must use the same -round and -epoch.`,
    flags: [
      {
        name: "round",
        value: "DURATION",
        help: "Time between two exchanges with another member, 1ms to 1h. Default: unchanged, or 1s for a new aggregate.",
      },
      {
        name: "epoch",
        value: "N",
        help: "Rounds after which the members start again with their current values, 10 to 1000. Default: unchanged, or 50 for a new aggregate.",
      },
      ...RPC_FLAGS,
    ],
    load: async () => ({ run: (await import("./aggregate.ts")).set }),
  },
  {
    name: "aggregate unset",
    args: "NAME",
    summary: "Removes this agent's value from an aggregate",
    about: "Removes this agent's value from an aggregate. The agent then no longer takes part in it.",
    flags: RPC_FLAGS,
    load: async () => ({ run: (await import("./aggregate.ts")).unset }),
  },
  {
    name: "aggregate get",
    args: "NAME",
    summary: "Prints the result of an aggregate",
    about: `Prints statistics over the values of all members that take part: count, sum, mean, minimum, maximum,
standard deviation and quantiles, each with its possible error, and the age of the result. This agent needs
no value of its own. The exit code is 1 while there is no result.`,
    flags: [
      scopeFlag(
        "zone (the default): the values of the agent's pool. region, all: an aggregate that programs have opened with that scope.",
      ),
      FORMAT,
      ...RPC_FLAGS,
    ],
    load: async () => ({ run: (await import("./aggregate.ts")).get }),
  },
  {
    name: "aggregate list",
    summary: "Lists the aggregates that this agent takes part in",
    about: `Lists the aggregates that this agent takes part in: name, this agent's value, the mean, and the number of
members.`,
    flags: [FORMAT, ...RPC_FLAGS],
    load: async () => ({ run: (await import("./aggregate.ts")).list }),
  },
];

const AGGREGATE_SPEC = family("aggregate", AGGREGATE_VERBS, {
  summary: "Computes statistics over a value of each member",
  about: `Statistics over one value of each participating Hearsay member, such as its load. The members compute them
by gossip: each of them knows the result, and no member collects the values.`,
});

export const aggregates: AgentFeature = {
  commands: [AGGREGATE_SPEC],
  agent: () => import("../agent/part.ts"),
  operations: async () => (await import("../operations.ts")).AGGREGATE_OPERATIONS,
};
