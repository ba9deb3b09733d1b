/** Connects commands that only Hearsay agents support. With a Serf agent, the error explains what is missing. */
import type { RpcClient } from "../../rpc/client/client.ts";
import type { Call } from "../spec.ts";
import { withAgent } from "./rpc-connection.ts";

/** Like `withAgent`. @param lacks what such an agent lacks, for the error: "keeps no evidence" */
export function withHearsayAgent<T>(
  call: Call,
  failing: string,
  lacks: string,
  use: (client: RpcClient) => Promise<T>,
): Promise<T> {
  return withAgent(call, failing, use, `this agent ${lacks}: it is running Serf; use a Hearsay agent in the same pool`);
}
