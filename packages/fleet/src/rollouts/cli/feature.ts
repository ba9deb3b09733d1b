/** Descriptions of the commands for staged roll-outs. Only Hearsay agents support them. */
import type { AgentFeature } from "@hearsay/agent/agent/feature";
import { RPC_FLAGS } from "@hearsay/agent/cli/client/rpc-connection";
import type { CommandSpec } from "@hearsay/agent/cli/spec";
import { FORMAT, family } from "@hearsay/agent/cli/specs/shared";

const load = async () => import("./rollout.ts");

const change = (name: string, summary: string, about: string): CommandSpec => ({
  name: `rollout ${name}`,
  args: "NAME",
  summary,
  about,
  flags: RPC_FLAGS,
  load: async () => ({ run: (await load()).change }),
});

const ABOUT_BACK = "Ends a roll-out for good. All members roll back to the version that they had before it.";

const ROLLOUT_SPEC: CommandSpec = family(
  "rollout",
  [
    {
      name: "rollout start",
      args: "NAME VERSION",
      summary: "Starts the roll-out of a version",
      about: `Gives a new version to a small share of the members first, and to more of them while they stay healthy. If
too many are unhealthy, all members roll back to the version that they had. Members take part with agent
-rollout, or with the library.`,
      flags: [
        {
          name: "stages",
          value: "LIST",
          help: "Share of the members in each stage. Default 1%,10%,100%.",
        },
        {
          name: "healthy",
          value: "SHARE",
          help: "Share of a stage's members that must be healthy on the new version. Default 99%.",
        },
        {
          name: "for",
          value: "DURATION",
          help: "How long they must be healthy before the next stage begins. If too many are unhealthy for as long, all members roll back. Default 5m. With devices: six of their periods, and at least four.",
        },
        { name: "at-least", value: "N", help: "Fewest members of a stage. Default 1, with devices 3." },
        {
          name: "most",
          value: "AGGREGATE=NUMBER",
          help: "Also roll the version back if the mean of this aggregate is higher, such as error-rate=0.01.",
        },
        {
          name: "apply-timeout",
          value: "DURATION",
          help: "How long a member may fetch and apply the version. Its command is then ended, and it counts as unhealthy. Default 30m.",
        },
        {
          name: "require-files",
          help: "Refuse to start unless the new version and the versions of a rollback are published files. No member then applies a version without its file. On by default if the name has published files; use -require-files=false if members and devices keep their old version themselves.",
        },
        ...RPC_FLAGS,
      ],
      load: async () => ({ run: (await load()).start }),
    },
    {
      name: "rollout wait",
      args: "NAME",
      summary: "Follows a roll-out to its end",
      about: `Prints a line for each step of a roll-out, and its status at the end. After a rollback it also waits for the
members, at most for twice the time limit of the roll-out. The exit code is 0 if the roll-out is complete, 3
if it was rolled back, and 4 if it was stopped or replaced by another one.`,
      flags: RPC_FLAGS,
      load: async () => ({ run: (await load()).wait }),
    },
    {
      name: "rollout status",
      args: "[NAME]",
      summary: "Shows roll-outs",
      about: `Shows the stage of a roll-out, the versions of the members, and the members with problems. Without NAME:
all roll-outs, a line each. The exit code is 1 if NAME has no roll-out.`,
      flags: [FORMAT, ...RPC_FLAGS],
      load: async () => ({ run: (await load()).status }),
    },
    change("pause", "Pauses a roll-out", "No further member gets the new version until the roll-out is resumed."),
    change("resume", "Continues a paused roll-out", "Continues a paused roll-out in the stage that it had reached."),
    change(
      "stop",
      "Ends a roll-out",
      "Ends a roll-out for good. The members keep the version that they have. A new start is a new roll-out.",
    ),
    change("back", "Rolls back a roll-out", ABOUT_BACK),
    change("rollback", "The same as back", ABOUT_BACK),
    {
      name: "rollout key",
      summary: "Prints the key with which the agent signs",
      about: `Prints the public key with which the agent signs roll-outs and files: for -rollout-operator, -publisher
and files_publishers. The key outlasts a restart if the agent has -files-dir, or -identity-file with
signed claims.`,
      flags: RPC_FLAGS,
      load: async () => ({ run: (await load()).key }),
    },
  ],
  {
    summary: "Rolls out versions in stages",
    about: `Rolls out a version of a program, a configuration or a file in stages: to a few members first, and to the
others if those stay healthy.`,
  },
);

const DEVICE_SPEC: CommandSpec = {
  name: "device",
  summary: "Runs a device that sleeps most of the time",
  about: `Runs a device. Devices are not members of the pool: they wake up once in each period, report to a gateway,
fetch and install new versions, and sleep again. Gateways are the agents with -devices. On mains power, the
device also sends its files to other devices; on battery it opens no port. Ctrl-C stops the device at once.

With -once the command ends after one wake-up, for cron, systemd timers, and hardware that sleeps itself. The
exit code is then 1 if no gateway has answered.`,
  flags: [
    {
      name: "join",
      value: "ADDRESS",
      repeatable: true,
      help: "Address of a gateway. The device learns of the others. May be repeated.",
    },
    {
      name: "encrypt",
      value: "KEY",
      isSecret: true,
      help: "Encryption key of the pool, or several keys with commas between them, the newest first. Default: the environment variable HEARSAY_ENCRYPT_KEY, which other users cannot see.",
    },
    {
      name: "insecure",
      help: "Without a key, send everything unencrypted, for a pool that has no key. Default: HEARSAY_INSECURE.",
    },
    { name: "label", value: "TEXT", help: "Label of the pool." },
    { name: "name", value: "NAME", help: "Unique name of the device. Default: a random one, kept in -folder." },
    {
      name: "folder",
      value: "DIR",
      help: "Keep files, the name and the known gateways in this folder. Default: a temporary one that ends with the command.",
    },
    { name: "awake", value: "DURATION", help: "Longest time awake in each period. Default 1m." },
    { name: "period", value: "DURATION", help: "Time from one wake-up to the next. Default 10m." },
    {
      name: "power",
      value: "POWER",
      choices: ["mains", "battery"],
      help: "mains (the default) or battery: answer no other device, and sleep as soon as there is nothing to do.",
    },
    {
      name: "rollout",
      value: "NAME=COMMAND",
      repeatable: true,
      help: "Take part in the staged roll-outs of NAME: COMMAND installs and checks versions, see docs/fleets/rollouts.md. May be repeated.",
    },
    {
      name: "rollout-operator",
      value: "KEY",
      repeatable: true,
      help: "Obey only roll-outs that this public key has signed, see rollout key. May be repeated. The value any obeys every member. With an encryption key or -insecure, -rollout needs this flag.",
    },
    {
      name: "rollout-check-timeout",
      value: "DURATION",
      help: "Time limit for the commands of -rollout when they check a version or print it. Default 1m.",
    },
    { name: "once", help: "End after one wake-up. -period then says how often the command runs. Needs -folder." },
    {
      name: "publisher",
      value: "KEY",
      repeatable: true,
      help: "Public key of a member whose files this device accepts. May be repeated. Default: any member's.",
    },
    {
      name: "bind",
      value: "HOST[:PORT]",
      help: "On mains power: address for other devices. Default: all addresses, and a free port.",
    },
    { name: "log-level", value: "LEVEL", help: "trace, debug, info (the default), warn or err." },
    { name: "log-format", value: "FORMAT", choices: ["text", "json"], help: "text (the default) or json." },
  ],
  load: () => import("./device.ts"),
};

const DEVICES_SPEC: CommandSpec = {
  name: "devices",
  summary: "Counts the devices of the pool",
  about: `Shows how many devices report to the gateways of the pool, with which versions, and some of those with
problems. A device counts until it has missed three wake-ups.`,
  flags: [FORMAT, ...RPC_FLAGS],
  load: () => import("./devices.ts"),
};

export const rollouts: AgentFeature = {
  commands: [DEVICES_SPEC, ROLLOUT_SPEC, DEVICE_SPEC],
  agent: () => import("../agent/part.ts"),
  operations: async () => (await import("../operations.ts")).ROLLOUT_OPERATIONS,
};
