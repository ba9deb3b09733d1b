/** Descriptions of the commands that check an agent and its configuration. */
import type { Program } from "../../agent/feature.ts";
import { RPC_FLAGS } from "../client/rpc-connection.ts";
import type { CommandSpec } from "../spec.ts";
import { FORMAT } from "./shared.ts";

export const diagnosisSpecs = (program: Program): readonly CommandSpec[] => [
  {
    name: "debug",
    summary: "Writes an archive for a bug report",
    about: `Writes a .tar.gz archive with what a bug report about an agent needs: versions, configuration, health,
counters, members, the evidence for members that are not alive, the latest log lines, and the delay of the
event loop. Keys, tokens, the values of tags, and the commands of event handlers with their output are
removed; replicated data is never part of it.`,
    flags: [
      {
        name: "out",
        value: "FILE",
        help: "Name of the new file, or - for standard output. Default: hearsay-debug-TIME.tar.gz in this directory.",
      },
      ...RPC_FLAGS,
    ],
    load: () => import("../commands/debug.ts"),
  },
  {
    name: "health",
    summary: "Checks whether an agent is ready for requests",
    about: `Checks an agent, for container checks and scripts. The exit code is 0 if the agent is ready, 3 if it is not
ready for requests, 4 if only a restart helps, 5 if no agent can be reached, and 1 for any other error. The
output has the reasons. An agent that has joined its pool stays ready when it loses all other members, since
a partition concerns all members at the same time.`,
    flags: [
      { name: "live", help: "The exit code is also 0 if the agent is live but not ready: for liveness checks." },
      { name: "connected", help: "An agent that has lost all other members is not ready." },
      FORMAT,
      ...RPC_FLAGS,
    ],
    load: () => import("../commands/health.ts"),
  },
  {
    name: "validate",
    args: "PATH...",
    summary: "Checks configuration files without starting an agent",
    about: `Checks configuration files, and the *.json files of directories. Together they are one configuration, as with
-config-file and -config-dir of the agent. Prints a line for each problem, with its file, line and column.
The exit code is 0 if an agent would accept the configuration. Reads the files that it names, and changes
nothing.`,
    flags: [],
    load: async () => ({ run: async (call) => (await import("../commands/validate.ts")).run(call, program) }),
  },
];
