/** Descriptions of the commands for files. Only Hearsay agents support them. */
import type { AgentFeature } from "@hearsay/agent/agent/feature";
import { RPC_FLAGS } from "@hearsay/agent/cli/client/rpc-connection";
import type { CommandSpec } from "@hearsay/agent/cli/spec";
import { FORMAT } from "@hearsay/agent/cli/specs/shared";

const FILE_SPECS: readonly CommandSpec[] = [
  {
    name: "publish",
    args: "FILE",
    summary: "Makes a file available to all members",
    about: `Sends a file to the agent and announces it to the pool. Any Hearsay member can then fetch it: in parts, from
all members that have some, each part checked. The agent keeps the file until it is removed. FILE - is
standard input.`,
    flags: [
      { name: "name", value: "NAME", help: "Name in the pool. Default: the name of the file without its folder." },
      { name: "version", value: "VERSION", help: "Version of the file. Default: the beginning of its hash." },
      { name: "scope", value: "SCOPE", help: "all: members of all zones can fetch the file. Default: zone." },
      ...RPC_FLAGS,
    ],
    load: () => import("./publish.ts"),
  },
  {
    name: "fetch",
    args: "NAME",
    summary: "Fetches a published file from the members that have it",
    about: `Makes the agent fetch a file, and waits until it is complete and checked. Prints where the agent keeps it,
or writes it to the file given by -o. After Ctrl-C the agent continues; the same command waits again.`,
    flags: [
      { name: "o", value: "FILE", help: "Write the content to this file, or into this folder; - is standard output." },
      { name: "version", value: "VERSION", help: "Default: the version that was published last." },
      { name: "pin", help: "Keep the file in the agent's folder until it is removed." },
      ...RPC_FLAGS,
    ],
    load: () => import("./fetch.ts"),
  },
  {
    name: "files",
    summary: "Lists the published files, or removes one",
    about: `Lists the files of the pool: name, version, size, when and by which member each was published, and how much
of it this agent has. Pinned files are kept until they are removed.`,
    flags: [
      { name: "remove", value: "NAME", help: "Delete the agent's copy of this file." },
      { name: "withdraw", value: "NAME", help: "The same, and let no member begin to fetch the file any more." },
      { name: "version", value: "VERSION", help: "With -remove or -withdraw: only this version. Default: all." },
      FORMAT,
      ...RPC_FLAGS,
    ],
    load: () => import("./files.ts"),
  },
];

export const files: AgentFeature = {
  commands: FILE_SPECS,
  agent: () => import("../agent/part.ts"),
  operations: async () => (await import("../operations.ts")).FILE_OPERATIONS,
};
