/** Descriptions of the commands about a single agent, and of those that need no agent. */
import type { Program } from "../../agent/feature.ts";
import { RPC_FLAGS } from "../client/rpc-connection.ts";
import type { CommandSpec } from "../spec.ts";
import { FORMAT } from "./shared.ts";

export const ownSpecs = (program: Program): readonly CommandSpec[] => [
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
The exit code is 0 if an agent would accept the configuration. A missing key or token, or another guard that a
flag of the agent may supply, is a warning. Reads the files that it names, and changes nothing.`,
    flags: [],
    load: async () => ({ run: async (call) => (await import("../commands/validate.ts")).run(call, program) }),
  },
  {
    name: "completion",
    args: "bash | zsh | fish",
    choices: ["bash", "zsh", "fish"],
    summary: "Prints a shell's completion script",
    about: `Prints a script that teaches a shell to complete commands, flags and values. To use it:

  bash   source <(hearsay completion bash)                                      in ~/.bashrc
  zsh    source <(hearsay completion zsh)                                       in ~/.zshrc, after compinit
  fish   hearsay completion fish > ~/.config/fish/completions/hearsay.fish      once`,
    flags: [],
    load: () => import("../commands/completion.ts"),
  },
  {
    name: "info",
    summary: "Shows an agent's counters and clocks",
    about: `Shows an agent's counters: members, logical clocks, queues, tags and runtime. -format=prometheus prints the
metrics in Prometheus' text format, for the textfile collector of node_exporter.`,
    flags: [
      {
        ...FORMAT,
        choices: ["text", "json", "prometheus"],
        help: "text (the default), json or prometheus.",
      },
      {
        name: "serf-names",
        help: "With -format=prometheus: add the metrics of Serf and memberlist, under their names.",
      },
      ...RPC_FLAGS,
    ],
    load: () => import("../commands/info.ts"),
  },
  {
    name: "keygen",
    summary: "Makes an encryption key",
    about: "Prints a new random key of 32 bytes in base64, for HEARSAY_ENCRYPT_KEY and for keys -install.",
    flags: [],
    load: () => import("../commands/keygen.ts"),
  },
  {
    name: "monitor",
    summary: "Shows an agent's log and events as they arrive",
    about: `Shows the latest lines of an agent's log, then new lines and events as they arrive. -log-level is
independent of the agent's own level: it can show debug lines of an agent that does not log them. Ctrl-C
ends the command.`,
    flags: [
      { name: "log-level", value: "LEVEL", help: "trace, debug, info (the default), warn or err." },
      ...RPC_FLAGS,
    ],
    load: () => import("../commands/monitor.ts"),
  },
  {
    name: "tags",
    summary: "Changes the tags of a running agent",
    about: `Changes the agent's tags and informs all members. A tag that is both deleted and set gets the new value. All
tags together may have 512 bytes.`,
    flags: [
      { name: "set", value: "KEY=VALUE", repeatable: true, help: "Add or change a tag. May be repeated." },
      { name: "delete", value: "KEY", repeatable: true, help: "Remove a tag, if it is there. May be repeated." },
      ...RPC_FLAGS,
    ],
    meantBy: (word) => (word.includes("=") ? `-set ${word}` : undefined),
    load: () => import("../commands/tags.ts"),
  },
  {
    name: "token",
    args: "rpc | http",
    choices: ["rpc", "http"],
    summary: "Prints the account's token for the RPC or the HTTP API",
    about: `Prints the token that this account's agents require unless they have rpc_auth or http_token. It follows from
the file ~/.hearsay/secret. Hearsay's commands and hearsay/client find it themselves. Other clients need it:

  dashboard   enter the output of: hearsay token http
  serf        export SERF_RPC_AUTH=$(hearsay token rpc)
  libraries   pass the output of "hearsay token rpc" as the RPC token; they do not read SERF_RPC_AUTH`,
    flags: [],
    load: () => import("../commands/token.ts"),
  },
  {
    name: "version",
    summary: "Prints the version",
    about: "Prints the version of this program and the Serf protocol versions it speaks.",
    flags: [],
    load: () => import("../commands/version.ts"),
  },
];
