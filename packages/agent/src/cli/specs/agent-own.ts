/** Descriptions of the commands about a single agent, and of those that need no agent. */
import { RPC_FLAGS } from "../client/rpc-connection.ts";
import type { CommandSpec } from "../spec.ts";
import { FORMAT } from "./shared.ts";

export const OWN_SPECS: readonly CommandSpec[] = [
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
    about: "Prints a new random key of 32 bytes in base64, for -encrypt and for keys -install.",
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
    load: () => import("../commands/tags.ts"),
  },
  {
    name: "version",
    summary: "Prints the version",
    about: "Prints the version of this program and the Serf protocol versions it speaks.",
    flags: [],
    load: () => import("../commands/version.ts"),
  },
];
