/** `hearsay members`: lists all members in Serf's format, sorted by name. */

import { formatEndpoint } from "@hearsay/core";
import type { MemberRecord } from "../../rpc/messages/messages.ts";
import { withAgent } from "../client/rpc-connection.ts";
import { enumeration, type Format, json, parseFormat, printable, sorted, table } from "../output.ts";
import { type Call, CommandError } from "../spec.ts";
import { LISTED_STATUSES } from "../status-words.ts";
import { parseTags } from "../tags.ts";

export async function run(call: Call): Promise<number> {
  const { flags, io } = call;
  const format = parseFormat(flags.text("format"));
  const role = flags.text("role");
  const tags = { ...(role === undefined ? {} : { role }), ...parseTags(flags.texts("tag")) };
  const filter = { name: flags.text("name") ?? "", status: flags.text("status") ?? "", tags };
  const members = await withAgent(call, "Error retrieving members", async (client) => {
    try {
      return await client.membersFiltered(filter);
    } catch (error) {
      if ((error as { code?: string }).code !== "CLOSED") throw error;
      // An agent closes the connection when a pattern is invalid.
      throw new CommandError(
        "Error retrieving members: the agent closed the connection; is one of the patterns invalid?",
      );
    }
  });
  io.out(render([...members].sort(byName), format, flags.on("detailed")));
  if (members.length === 0 && !(await canMatchStatus(filter.status))) {
    io.err(
      `-status=${printable(filter.status)} matches no status; a member is ${enumeration(LISTED_STATUSES, "or")}\n`,
    );
  }
  return 0;
}

/** Matches as the agent does. An empty pattern is no filter. */
async function canMatchStatus(pattern: string): Promise<boolean> {
  if (pattern === "") return true;
  const { Pattern } = await import("@hearsay/serf");
  const compiled = Pattern.compile(`^${pattern}$`);
  // A Serf agent may have accepted a pattern that Hearsay cannot compile.
  return compiled === undefined || LISTED_STATUSES.some((status) => compiled.test(status));
}

export function byName(a: MemberRecord, b: MemberRecord): number {
  return a.name < b.name ? -1 : a.name > b.name ? 1 : 0;
}

/** Formats members as a table or as JSON, both as Serf does. */
export function render(members: readonly MemberRecord[], format: Format, detailed: boolean): string {
  if (format === "json") {
    // Go encodes an empty list as null, and clients expect that.
    return json({ members: members.length === 0 ? null : members.map(jsonMember) });
  }
  return table(
    members.map((member) => {
      const tags = Object.entries(sorted(member.tags)).map(([key, value]) => `${key}=${value}`);
      const row = [member.name, formatEndpoint(member), member.status, tags.join(",")];
      if (!detailed) return row;
      const range = `Available Protocol Range: [${member.delegateMin}, ${member.delegateMax}]`;
      return [...row, `Protocol Version: ${member.delegateCur}`, range];
    }),
  );
}

function jsonMember(member: MemberRecord): unknown {
  return {
    name: member.name,
    addr: formatEndpoint(member),
    port: member.port,
    tags: sorted(member.tags),
    status: member.status,
    protocol: { max: member.delegateMax, min: member.delegateMin, version: member.delegateCur },
    // Not in Serf.
    ...(member.isDamped ? { damped: true } : {}),
  };
}
