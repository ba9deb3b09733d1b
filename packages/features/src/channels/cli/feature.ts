/** Description of the command for channels. Only Hearsay agents support it. */
import type { AgentFeature } from "@hearsay/agent/agent/feature";
import { RPC_FLAGS } from "@hearsay/agent/cli/client/rpc-connection";
import type { CommandSpec } from "@hearsay/agent/cli/spec";
import { FORMAT, family, scopeFlag } from "@hearsay/agent/cli/specs/shared";

const SCOPE = scopeFlag(
  "zone (the default): a channel of the agent's pool. region: one of all zones in its region. all: one of all zones. See -retry-join-wan and -region of the agent.",
);

const CHANNEL_SPEC: CommandSpec = family(
  "channel",
  [
    {
      name: "channel publish",
      args: "NAME [VALUE]",
      flagsFirst: true,
      payloadArg: 1,
      summary: "Sends a message to all subscribers",
      about: `Sends a message to all subscribers of a channel. Returns when one of them has it, or at once if there is
none. The message is text, unless -json is given. VALUE - is standard input; without VALUE the message is
empty. Flags must stand before the name: all text after it is the message, even if it begins with a dash.`,
      flags: [{ name: "json", help: "VALUE is JSON." }, SCOPE, ...RPC_FLAGS],
      load: async () => ({ run: (await import("./publish.ts")).run }),
    },
    {
      name: "channel listen",
      args: "NAME",
      summary: "Shows the messages of a channel as they arrive",
      about: `Prints a line for each message of a channel: the sender and the message. Standard error reports messages that
were missed, and senders that have restarted. Ctrl-C ends the command.`,
      flags: [
        {
          name: "position",
          value: "FILE",
          help: "Continue after the last message that an earlier command with this file has printed, and keep the file up to date. A missing file is created.",
        },
        { ...FORMAT, help: "text (the default) or json: one object per line." },
        SCOPE,
        ...RPC_FLAGS,
      ],
      load: async () => ({ run: (await import("./listen.ts")).run }),
    },
  ],
  {
    summary: "Sends and receives messages that arrive once, in order",
    about: `Messages to all Hearsay members that subscribe to a channel. Each message arrives once and in the order of its
sender, also after a network failure.`,
  },
);

export const channels: AgentFeature = {
  commands: [CHANNEL_SPEC],
  operations: async () => (await import("../operations.ts")).CHANNEL_OPERATIONS,
};
