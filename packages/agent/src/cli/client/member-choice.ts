/** Helpers for commands that select members on the client side, so that they work with every agent. */
import type { RpcClient } from "../../rpc/client/client.ts";
import type { MemberRecord } from "../../rpc/messages/messages.ts";
import { CommandError } from "../spec.ts";

/** Compares exact values, unlike `hearsay members`, which matches patterns. */
export function hasTags(member: MemberRecord, wanted: Readonly<Record<string, string>>): boolean {
  return Object.entries(wanted).every(([key, value]) => Object.hasOwn(member.tags, key) && member.tags[key] === value);
}

/** The name of the agent at the other end. @param instead advice if the agent does not report it */
export async function ownName(client: RpcClient, instead: string): Promise<string> {
  const { agent } = await client.stats();
  if (agent?.name === undefined) throw new CommandError(`The agent did not report its own name; ${instead}`);
  return agent.name;
}
