/** `hearsay rtt`: estimates the round-trip time between two members from their network coordinates. */
import { type Coordinate, distanceMs } from "@hearsay/serf";
import type { RpcClient } from "../../rpc/client/client.ts";
import { ownName } from "../client/member-choice.ts";
import { withAgent } from "../client/rpc-connection.ts";
import { printable } from "../output.ts";
import { type Call, CommandError } from "../spec.ts";

export async function run(call: Call): Promise<number> {
  const { args, io } = call;
  const from = args[0]!;
  await withAgent(call, "Error getting coordinates", async (client) => {
    const to = args[1] ?? (await ownName(client, "specify both node names"));
    const a = await place(client, from);
    const b = await place(client, to);
    const ms = distanceMs(a, b);
    // Coordinates with different numbers of dimensions cannot be compared.
    if (!Number.isFinite(ms)) throw new CommandError(`The coordinates of "${from}" and "${to}" cannot be compared`);
    io.out(`Estimated ${printable(from)} <-> ${printable(to)} rtt: ${ms.toFixed(3)} ms\n`);
  });
  return 0;
}

/** The coordinate of a member. If there is none, the error says whether the agent knows the member at all. */
async function place(client: RpcClient, name: string): Promise<Coordinate> {
  const coordinate = await client.getCoordinate(name);
  if (coordinate !== undefined) return coordinate;
  const known = (await client.members()).some((member) => member.name === name);
  const why = known ? "the agent has not measured it yet" : "there is no such member";
  throw new CommandError(`Could not find a coordinate for node "${printable(name)}"; ${why}`);
}
