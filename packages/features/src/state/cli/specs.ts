/** Descriptions of the commands for replicated keys, counters and aggregates. Only Hearsay agents support them. */
import { RPC_FLAGS } from "@hearsay/agent/cli/client/rpc-connection";
import type { CommandSpec, FlagSpec } from "@hearsay/agent/cli/spec";
import { FORMAT, family } from "@hearsay/agent/cli/specs/shared";

const SHARED: FlagSpec = { name: "shared", help: "Use the keys that all members share, not those of one member." };
const SCOPE: FlagSpec = {
  name: "scope",
  value: "SCOPE",
  help: "zone (the default): the keys of the agent's pool. region, all: the shared keys of all zones in its region, or of all zones.",
};
const COUNTER_SCOPE: FlagSpec = {
  name: "scope",
  value: "SCOPE",
  help: "zone (the default): the counters of the agent's pool. region, all: those of all zones in its region, or of all zones.",
};
const PREFIX: FlagSpec = { name: "prefix", value: "TEXT", help: "Only keys with this prefix." };

const memberFlag = (byDefault: string): FlagSpec => ({
  name: "member",
  value: "NAME",
  help: `The keys of this member. Default: ${byDefault}.`,
});

const STATE_VERBS: readonly CommandSpec[] = [
  {
    name: "state get",
    args: "KEY",
    summary: "Prints the value of a key",
    about: `Prints the value of a key: text with a line end, bytes unchanged, all other values as JSON. The exit code is
1 if the key does not exist.`,
    flags: [SHARED, SCOPE, memberFlag("the agent itself"), FORMAT, ...RPC_FLAGS],
    load: async () => ({ run: (await import("./keys.ts")).get }),
  },
  {
    name: "state set",
    args: "KEY [VALUE]",
    flagsFirst: true,
    payloadArg: 1,
    summary: "Writes a key",
    about: `Writes one of the agent's own keys, or a shared key. All members receive it within moments. The value is
text, unless -json or -file is given. Flags must stand before the key: all text after it is the value, even
if it begins with a dash.`,
    flags: [
      SHARED,
      SCOPE,
      { name: "ttl", value: "DURATION", help: "Delete the key after this time, such as 30s. Default: never." },
      { name: "json", help: "VALUE is JSON." },
      {
        name: "file",
        value: "FILE",
        help: "Use the bytes of this file as the value. FILE - is standard input.",
      },
      ...RPC_FLAGS,
    ],
    load: async () => ({ run: (await import("./keys.ts")).set }),
  },
  {
    name: "state delete",
    args: "KEY",
    summary: "Deletes a key",
    about: "Deletes one of the agent's own keys, or a shared key. The exit code is 1 if the key does not exist.",
    flags: [SHARED, SCOPE, ...RPC_FLAGS],
    load: async () => ({ run: (await import("./keys.ts")).remove }),
  },
  {
    name: "state list",
    summary: "Lists keys and values",
    about: `Lists the keys that this agent knows. The columns are member, key and value. With -member they are key and
value; with -shared: key, time of the last write, writer and value. On a terminal, long values are cut.`,
    flags: [SHARED, SCOPE, memberFlag("all members"), PREFIX, FORMAT, ...RPC_FLAGS],
    load: async () => ({ run: (await import("./list.ts")).run }),
  },
  {
    name: "state watch",
    summary: "Shows changes of keys as they arrive",
    about: `Prints a line for each change of a key when this agent receives it: the time, the owner (or the writer of a
shared key), the key and its new value. Ctrl-C ends the command.`,
    flags: [
      SHARED,
      SCOPE,
      memberFlag("all members"),
      PREFIX,
      { name: "initial", help: "Show the existing entries first." },
      { ...FORMAT, help: "text (the default) or json: one object per line." },
      ...RPC_FLAGS,
    ],
    load: async () => ({ run: (await import("./watch.ts")).run }),
  },
];

const COUNTER_VERBS: readonly CommandSpec[] = [
  {
    name: "counter add",
    args: "NAME [N]",
    summary: "Raises or lowers a counter",
    about: `Adds N, a whole number, to a counter. Default 1. Prints the new value as this agent knows it: recent
additions of other members may be missing. Each addition is counted exactly once.`,
    flags: [
      COUNTER_SCOPE,
      {
        name: "ttl",
        value: "DURATION",
        help: "Delete the counter after this time, such as 1m. Only if this command creates it. Default: never.",
      },
      FORMAT,
      ...RPC_FLAGS,
    ],
    load: async () => ({ run: (await import("../../counters/cli/counter.ts")).add }),
  },
  {
    name: "counter get",
    args: "NAME",
    summary: "Prints a counter",
    about: "Prints the value of a counter as this agent knows it. A counter that does not exist is 0.",
    flags: [COUNTER_SCOPE, FORMAT, ...RPC_FLAGS],
    load: async () => ({ run: (await import("../../counters/cli/counter.ts")).get }),
  },
  {
    name: "counter delete",
    args: "NAME",
    summary: "Deletes a counter",
    about: `Deletes a counter in the whole pool. This includes additions that other members make before they receive the
deletion. The exit code is 1 if the counter does not exist, or while a member of an earlier version is
alive, which would keep the counter.`,
    flags: [COUNTER_SCOPE, ...RPC_FLAGS],
    load: async () => ({ run: (await import("../../counters/cli/counter.ts")).remove }),
  },
  {
    name: "counter list",
    summary: "Lists the counters",
    about: "Lists all counters that this agent knows: name, value, and this agent's own contribution.",
    flags: [COUNTER_SCOPE, FORMAT, ...RPC_FLAGS],
    load: async () => ({ run: (await import("../../counters/cli/counter.ts")).list }),
  },
];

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
    load: async () => ({ run: (await import("../../aggregates/cli/aggregate.ts")).set }),
  },
  {
    name: "aggregate unset",
    args: "NAME",
    summary: "Removes this agent's value from an aggregate",
    about: "Removes this agent's value from an aggregate. The agent then no longer takes part in it.",
    flags: RPC_FLAGS,
    load: async () => ({ run: (await import("../../aggregates/cli/aggregate.ts")).unset }),
  },
  {
    name: "aggregate get",
    args: "NAME",
    summary: "Prints the result of an aggregate",
    about: `Prints statistics over the values of all members that take part: count, sum, mean, minimum, maximum,
standard deviation and quantiles, each with its possible error, and the age of the result. This agent must
take part itself. The exit code is 1 while there is no result.`,
    flags: [FORMAT, ...RPC_FLAGS],
    load: async () => ({ run: (await import("../../aggregates/cli/aggregate.ts")).get }),
  },
  {
    name: "aggregate list",
    summary: "Lists the aggregates that this agent takes part in",
    about: `Lists the aggregates that this agent takes part in: name, this agent's value, the mean, and the number of
members.`,
    flags: [FORMAT, ...RPC_FLAGS],
    load: async () => ({ run: (await import("../../aggregates/cli/aggregate.ts")).list }),
  },
];

export const STATE_SPECS: readonly CommandSpec[] = [
  family("state", STATE_VERBS, {
    summary: "Reads and writes replicated keys",
    about: `Keys and values that are replicated to all Hearsay members of the pool. Each member has its own keys: only
this member writes them, all members can read them, and they are deleted when its process ends. Shared keys
(-shared) can be written by all members; the last write wins.`,
  }),
  family("counter", COUNTER_VERBS, {
    summary: "Reads and changes replicated counters",
    about: `Counters that all Hearsay members of the pool can change at the same time. Their values are exact once every
member has received all changes.`,
  }),
  family("aggregate", AGGREGATE_VERBS, {
    summary: "Computes statistics over a value of each member",
    about: `Statistics over one value of each participating Hearsay member, such as its load. The members compute them
by gossip: each of them knows the result, and no member collects the values.`,
  }),
];
