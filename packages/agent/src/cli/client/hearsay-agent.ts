/** Connects commands that only Hearsay agents support. With a Serf agent, or an earlier version, the error explains what is missing. */
import type { RpcClient } from "../../rpc/client/client.ts";
import { RPC_ERRORS } from "../../rpc/errors.ts";
import { type Call, CommandError } from "../spec.ts";
import { withAgent } from "./rpc-connection.ts";

/** Like `withAgent`. @param lacks what such an agent lacks, for the error: "keeps no evidence" */
export function withHearsayAgent<T>(
  call: Call,
  failing: string,
  lacks: string,
  use: (client: RpcClient) => Promise<T>,
): Promise<T> {
  return withAgent(call, failing, async (client) => {
    try {
      return await use(client);
    } catch (error) {
      if ((error as Error).message !== RPC_ERRORS.unsupportedCommand) throw error;
      const reason = `this agent ${lacks}: it runs Serf or an earlier version of Hearsay`;
      throw new CommandError(`${failing}: ${reason}; ask an up-to-date agent of the same pool`);
    }
  });
}
