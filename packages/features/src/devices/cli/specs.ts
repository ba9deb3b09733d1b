/** Descriptions of the commands for devices. */
import { RPC_FLAGS } from "@hearsay/agent/cli/client/rpc-connection";
import type { CommandSpec } from "@hearsay/agent/cli/spec";
import { FORMAT } from "@hearsay/agent/cli/specs/shared";

export const DEVICE_SPECS: readonly CommandSpec[] = [
  {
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
        help: "Encryption key of the pool. Default: the environment variable HEARSAY_ENCRYPT_KEY, which other users cannot see.",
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
        help: "Take part in the staged roll-outs of NAME: COMMAND installs and checks versions, see docs/rollouts.md. May be repeated.",
      },
      {
        name: "rollout-operator",
        value: "KEY",
        repeatable: true,
        help: "Obey only roll-outs that this public key has signed, see rollout key. May be repeated. Default: obey any member.",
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
  },
  {
    name: "devices",
    summary: "Counts the devices of the pool",
    about: `Shows how many devices report to the gateways of the pool, with which versions, and some of those with
problems. A device counts until it has missed three wake-ups.`,
    flags: [FORMAT, ...RPC_FLAGS],
    load: () => import("./devices.ts"),
  },
];
