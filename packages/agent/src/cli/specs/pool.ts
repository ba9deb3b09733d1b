/** Descriptions of the commands about the pool and its members. */

import { RPC_FLAGS } from "../client/rpc-connection.ts";
import type { CommandSpec, FlagSpec } from "../spec.ts";
import { LISTED_STATUSES } from "../status-words.ts";
import { FORMAT } from "./shared.ts";

const EXACT_TAG: FlagSpec = {
  name: "tag",
  value: "KEY=VALUE",
  repeatable: true,
  help: "Only members with exactly this tag and value. May be repeated.",
};

function memberFilter(word: string): string {
  if (word.includes("=")) return `-tag ${word}`;
  return LISTED_STATUSES.includes(word) ? `-status=${word}` : `-name=${word}`;
}

export const POOL_SPECS: readonly CommandSpec[] = [
  {
    name: "alive",
    summary: "Lists the live members, filtered by tag",
    about: `Lists the live members, without the agent that answers: for example the backends of a load balancer. The
output has the form of "hearsay members". Members that are suspected to have failed, or have announced their
stop, are left out, except by Serf agents, which report neither. So are members that fail and return again
and again, unless all do.`,
    flags: [EXACT_TAG, { name: "self", help: "Include the agent that answers." }, FORMAT, ...RPC_FLAGS],
    meantBy: (word) => (word.includes("=") ? `-tag ${word}` : undefined),
    load: () => import("../commands/alive.ts"),
  },
  {
    name: "force-leave",
    args: "NODE",
    summary: "Marks a failed member as left",
    about: `Marks a failed member as left: all members stop trying to reach it. If the member is in fact alive, it
refutes this and is listed as alive again within seconds.

If a replacement has the failed member's address, use -prune. Otherwise event handlers get a member-leave
with that address, and a handler that deletes by address loses the replacement.`,
    flags: [{ name: "prune", help: "Also remove the member from all member lists." }, ...RPC_FLAGS],
    load: () => import("../commands/force-leave.ts"),
  },
  {
    name: "join",
    args: "ADDRESS...",
    summary: "Makes an agent join a pool",
    about: `Makes the agent exchange its state with the members at these addresses (HOST or HOST:PORT). The default port
is the agent's own gossip port. One answer is enough for success.`,
    flags: [{ name: "replay", help: "Also deliver all user events that the pool remembers." }, ...RPC_FLAGS],
    load: () => import("../commands/join.ts"),
  },
  {
    name: "leave",
    summary: "Makes an agent leave its pool and stop",
    about: "Makes the agent leave its pool gracefully and stop. The other members list it as left, not as failed.",
    flags: RPC_FLAGS,
    meantBy: (word) => `"force-leave ${word}", which marks a failed member as left`,
    load: () => import("../commands/leave.ts"),
  },
  {
    name: "members",
    summary: "Lists the members of the pool",
    about: `Lists the members as this agent sees them: name, address, status (alive, leaving, left, failed) and tags.
The patterns are regular expressions in RE2's syntax and must match the whole text.`,
    flags: [
      { name: "status", value: "PATTERN", help: "Only members whose status matches." },
      { name: "name", value: "PATTERN", help: "Only members whose name matches." },
      { name: "tag", value: "KEY=PATTERN", repeatable: true, help: "Only members whose tag matches. May be repeated." },
      { name: "role", value: "PATTERN", help: "Old form of -tag role=PATTERN." },
      { name: "detailed", help: "Show protocol versions as well (text only; json always has them)." },
      FORMAT,
      ...RPC_FLAGS,
    ],
    meantBy: memberFilter,
    load: () => import("../commands/members.ts"),
  },
  {
    name: "owner",
    args: "KEY",
    summary: "Finds the member that owns a key",
    about: `Finds the member that owns a key, by rendezvous hashing. All agents with the same member list give the same
answer, and so does "node.owner" in the library. When a member joins or leaves, only its own keys get
another owner.`,
    flags: [
      EXACT_TAG,
      { name: "count", value: "N", help: "Show the first N owners, for replicas. Default 1." },
      FORMAT,
      ...RPC_FLAGS,
    ],
    load: () => import("../commands/owner.ts"),
  },
  {
    name: "reachability",
    summary: "Tests whether every live member can be reached",
    about: `Sends a query that all members acknowledge, and compares the members that answer with those listed as alive.
Takes as long as a query: 3.2 seconds in a small pool. The exit code is 0 only if the two lists are the
same.`,
    flags: [{ name: "verbose", help: "Show each answer as it arrives, and the times." }, ...RPC_FLAGS],
    load: () => import("../commands/reachability.ts"),
  },
  {
    name: "rtt",
    args: "NODE [NODE]",
    summary: "Estimates the round-trip time between two members",
    about: `Estimates the round-trip time between two members from their network coordinates, without sending a packet.
Members compute their coordinates from the probes that they send anyway. Without a second name, the agent
itself is the second member. An agent knows the coordinates of members that it has probed recently.`,
    flags: RPC_FLAGS,
    load: () => import("../commands/rtt.ts"),
  },
  {
    name: "top",
    summary: "Shows the members live, with their latest changes",
    about: `Shows the members as this agent sees them, until q or Ctrl-C. Members that have failed or are suspected come
first. / filters the list, the arrow keys select a member, and Enter shows why it has its status. If the
output is not a terminal, it prints the members and then each change as a line.`,
    flags: RPC_FLAGS,
    load: () => import("../commands/top.ts"),
  },
  {
    name: "why",
    args: "NODE",
    summary: "Shows the evidence for a member's status",
    about: `Shows what the agent has observed about a member, oldest first: failed probes and their paths, the members
that suspected it or confirmed the suspicion, and when it was declared dead. Serf agents do not support this
command.`,
    flags: [FORMAT, ...RPC_FLAGS],
    load: () => import("../commands/why.ts"),
  },
];
