/** Descriptions of the commands for replicated keys. Only Hearsay agents support them. */
import type { AgentFeature } from "@hearsay/agent/agent/feature";
import { RPC_FLAGS } from "@hearsay/agent/cli/client/rpc-connection";
import type { CommandSpec, FlagSpec } from "@hearsay/agent/cli/spec";
import { FORMAT, family, scopeFlag } from "@hearsay/agent/cli/specs/shared";

const SHARED: FlagSpec = { name: "shared", help: "Use the keys that all members share, not one member's own keys." };
const SCOPE = scopeFlag(
  "zone (the default): the keys of the agent's pool. region, all: the shared keys of all zones in its region, or of all zones.",
);
const PREFIX: FlagSpec = { name: "prefix", value: "TEXT", help: "Only keys with this prefix." };

export const WAIT_FLAGS: readonly FlagSpec[] = [
  { name: "wait", help: "End only when each live member has the change. Only in the scope zone." },
  {
    name: "timeout",
    value: "DURATION",
    help: "The limit of -wait. Default 5s. After it the command fails, although the change has taken effect.",
  },
];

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
      ...WAIT_FLAGS,
      ...RPC_FLAGS,
    ],
    load: async () => ({ run: (await import("./keys.ts")).set }),
  },
  {
    name: "state delete",
    args: "KEY",
    summary: "Deletes a key",
    about: `Deletes one of the agent's own keys, or a shared key. If the agent does not have the key, the exit code is 1.`,
    flags: [SHARED, SCOPE, ...WAIT_FLAGS, ...RPC_FLAGS],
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

const STATE_SPEC = family("state", STATE_VERBS, {
  summary: "Reads and writes replicated keys",
  about: `Keys and values that are replicated to all Hearsay members of the pool. Each member has its own keys: only
this member writes them, and all members can read them. They end when the member restarts, and are hidden
while it is failed or has left. Shared keys (-shared) can be written by all members; the last write wins.`,
});

export const state: AgentFeature = {
  commands: [STATE_SPEC],
  agent: () => import("../agent/part.ts"),
  operations: async () => (await import("../operations.ts")).STATE_OPERATIONS,
};
