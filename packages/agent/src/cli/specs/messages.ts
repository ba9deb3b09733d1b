/** Descriptions of the commands that send messages to the pool. */
import { RPC_FLAGS } from "../client/rpc-connection.ts";
import type { CommandSpec } from "../spec.ts";
import { FORMAT, scopeFlag } from "./shared.ts";

export const MESSAGE_SPECS: readonly CommandSpec[] = [
  {
    name: "event",
    args: "NAME [PAYLOAD]",
    flagsFirst: true,
    payloadArg: 1,
    summary: "Sends an event to all members",
    about: `Sends a user event to all members. Events have no answers. Name and payload together may have about 480
bytes. Flags must stand before the name: all text after it is payload, even if it begins with a dash.`,
    flags: [
      {
        name: "coalesce",
        help:
          "Deliver only the last one if several events with this name arrive at about the same time. On by default; " +
          "-coalesce=false turns it off.",
      },
      scopeFlag(
        "zone (the default): the members of the agent's pool. region: the members of its region. all: the members of all zones. See -retry-join-wan and -region of the agent.",
      ),
      ...RPC_FLAGS,
    ],
    load: () => import("../commands/event.ts"),
  },
  {
    name: "keys",
    summary: "Changes and lists the encryption keys of the pool",
    about: `Changes the encryption keys of all members while they run. Members encrypt with the primary key and decrypt
with any installed key. To replace a key, -install the new key, -use it, then -remove the old key. Check
with -list before each next step that all members have followed. Each step can be repeated safely. The exit
code is 0 only if all live members have succeeded. With - as KEY, the command reads the key from standard
input, which keeps the key out of the process list: hearsay keys -install=- < new.key`,
    flags: [
      {
        name: "install",
        value: "KEY",
        isSecret: true,
        help: "Install a key: 16, 24 or 32 bytes in base64, see keygen.",
      },
      { name: "use", value: "KEY", isSecret: true, help: "Make an installed key the primary key." },
      { name: "remove", value: "KEY", isSecret: true, help: "Remove a key. The primary key cannot be removed." },
      { name: "force", help: "With -remove: remove the key although devices or other zones may need it." },
      { name: "list", help: "List the keys and the number of members that have each." },
      scopeFlag(
        "zone (the default): the members of the agent's pool. all: the members of all zones, one zone after another. Nothing is changed unless all zones are ready.",
      ),
      {
        name: "format",
        value: "FORMAT",
        help: "Output of -list: text (the default) or json. Only json shows the primary keys, and only from a Hearsay agent.",
      },
      ...RPC_FLAGS,
    ],
    load: () => import("../commands/keys.ts"),
  },
  {
    name: "query",
    args: "NAME [PAYLOAD]",
    flagsFirst: true,
    payloadArg: 1,
    summary: "Sends a query to all members and shows the answers",
    about: `Sends a query to all members, or to those that the filters select. Shows their acks and answers as they
arrive, until the timeout. An ack means that a member has received the query. Name and payload together may
have about 960 bytes. Flags must stand before the name: all text after it is payload, even if it begins with
a dash. Ctrl-C ends the query and keeps the answers received.`,
    flags: [
      { name: "node", value: "NAME", repeatable: true, help: "Ask only this member. May be repeated." },
      {
        name: "tag",
        value: "KEY=PATTERN",
        repeatable: true,
        help: "Ask only members with a matching tag. The pattern has RE2 syntax and may match any part of the value. May be repeated; all must match.",
      },
      {
        name: "timeout",
        value: "DURATION",
        help: "How long to wait for answers, such as 500ms or 15s. Default: by the size of the pool; 3.2s for a small one.",
      },
      {
        name: "end-early",
        help: "End when all members have answered. Serf agents ignore this flag and wait until the timeout.",
      },
      { name: "no-ack", help: "Do not request acks." },
      {
        name: "relay-factor",
        value: "N",
        help: "Number of other members that relay a copy of each answer, 0 to 255. Default 0.",
      },
      scopeFlag(
        "zone (the default): the members of the agent's pool. region: the members of its region. all: the members of all zones. Other zones answer as NAME.ZONE and send no acks.",
      ),
      FORMAT,
      ...RPC_FLAGS,
    ],
    load: () => import("../commands/query.ts"),
  },
];
