/** Helpers for commands that select members on the client side, so that they work with every agent. */
import type { RpcClient } from "../../rpc/client/client.ts";
import { CommandError } from "../spec.ts";

/** The name of the agent at the other end. @param instead advice if the agent does not report it */
export async function ownName(client: RpcClient, instead: string): Promise<string> {
  const { agent } = await client.stats();
  if (agent?.name === undefined) throw new CommandError(`The agent did not report its own name; ${instead}`);
  return agent.name;
}
