/** `hearsay alive`: lists the alive members with certain tags, for example the backends of a load balancer. */
import { serving } from "@hearsay/node/selection/member-selector";
import { ownName } from "../client/member-choice.ts";
import { withAgent } from "../client/rpc-connection.ts";
import { parseFormat } from "../output.ts";
import type { Call } from "../spec.ts";
import { parseTags } from "../tags.ts";
import { byName, render } from "./members.ts";

export async function run(call: Call): Promise<number> {
  const { flags, io } = call;
  const format = parseFormat(flags.text("format"));
  const tags = parseTags(flags.texts("tag"));
  const alive = await withAgent(call, "Error retrieving members", async (client) => {
    const self = flags.on("self") ? undefined : await ownName(client, "add -self");
    const members = (await client.members()).map((member) => ({
      ...member,
      state: member.isSuspect ? "suspect" : "alive",
      stopping: member.isStopping,
      damped: member.isDamped,
      reservedTags: member.tags,
    }));
    return serving(members, tags, self);
  });
  io.out(render(alive.sort(byName), format, false));
  return 0;
}
