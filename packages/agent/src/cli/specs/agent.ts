/** The command description of `hearsay agent`. Its flags are those of the settings, and two for configuration files. */
import { isRepeatable, settingEntries } from "../../config/settings.ts";
import type { Groups } from "../groups.ts";
import type { CommandSpec, FlagSpec } from "../spec.ts";

const settingFlags = settingEntries.flatMap(([, setting]): FlagSpec[] => {
  if (setting.flag === undefined) return [];
  const [name, value] = setting.flag;
  return [{ name, value, repeatable: isRepeatable(setting), choices: setting.choices, help: setting.help }];
});

const fileFlags: readonly FlagSpec[] = [
  {
    name: "config-file",
    value: "FILE",
    repeatable: true,
    help: "JSON file with settings. May be repeated; later files take precedence.",
  },
  {
    name: "config-dir",
    value: "DIR",
    repeatable: true,
    help: "Directory with settings: all its *.json files, in the order of their names. May be repeated.",
  },
];
/** The sections of docs/agent.md with their flags. */
const FLAG_GROUPS: Groups = {
  "Name, address and tags": ["node", "bind", "advertise", "iface", "tag", "role", "tags-file"],
  Joining: [
    ...["join", "retry-join", "retry-interval", "retry-max", "replay", "discover", "mdns-iface"],
    ...["mdns-disable-ipv4", "mdns-disable-ipv6", "cidrs-allowed"],
  ],
  Events: ["event-handler", "rollout", "rollout-operator", "rollout-check-timeout"],
  Snapshot: ["snapshot", "rejoin"],
  "Other zones": ["retry-join-wan", "bind-wan", "advertise-wan", "bridges", "region"],
  Encryption: ["encrypt", "keyring-file", "encrypt-verify-incoming", "encrypt-verify-outgoing"],
  "Signed claims": ["signed-claims", "identity-file"],
  "RPC and HTTP": ["rpc-addr", "rpc-auth", "http-addr", "http-token"],
  "Timing and protocol": [
    ...["profile", "detector", "crash-grace", "flap-damping", "beacon-interval", "protocol", "disable-compression"],
    ...["broadcast-timeout", "label", "isolate"],
  ],
  "Replicated state": ["state", "state-file"],
  Files: ["files-dir", "files-upload-rate", "files-download-rate", "devices"],
  Log: ["log-level", "log-format", "syslog"],
  "Configuration files": ["config-file", "config-dir"],
};

/** The flags for files stand before those of the log. */
const logFlags = settingFlags.findIndex(({ name }) => name === "log-level");

export const AGENT_SPEC: CommandSpec = {
  name: "agent",
  summary: "Runs an agent",
  about: `Runs a member of the pool until it is stopped. Ctrl-C leaves the pool gracefully; a second Ctrl-C stops the
agent at once. On SIGHUP the agent reads its files again and applies changes of the log level, event
handlers, tags and leave switches. Every setting can also be in a configuration file. Flags take precedence.

An event handler is [FILTER=]COMMAND. For each event, /bin/sh runs the command. Its environment contains
SERF_EVENT, SERF_SELF_NAME, SERF_TAG_... and more. Its input is the list of members or the payload. Its
output is the answer to a query.

FILTER is a comma-separated list of member-join, member-leave, member-failed, member-update, member-reap,
user, user:NAME, query, query:NAME and *. The default is *, all events. FILTER ends at the first "=". A
member event can be limited to members with certain tags, by regular expressions that match the whole value:
'member-join[role=web][dc=eu-.*]=COMMAND'.`,
  flags: settingFlags.toSpliced(logFlags, 0, ...fileFlags),
  flagGroups: FLAG_GROUPS,
  load: () => import("../commands/agent.ts"),
};
