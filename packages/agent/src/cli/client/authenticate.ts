/** Chooses the token that a command sends to its agent. It sends the account's token only to a loopback address. */
import { accountSecret, hasAccountSecret } from "@hearsay/node/keys/account-secret";
import type { RpcClient, RpcError } from "../../rpc/client/client.ts";

/**
 * Without a given token, the connection may stay unauthenticated. The agent then refuses the command.
 * @param given the token of a flag or variable. Empty: none. The account's token counts as none, because an event
 * handler has it in SERF_RPC_AUTH also when it calls another agent
 * @throws RpcError, or Error if the agent asks for a token and the account's secret file is unusable
 */
export async function authenticate(client: RpcClient, given: string): Promise<void> {
  if (given !== "" && !isAccountToken(given)) await client.authenticate(given);
  else if (client.isOnLoopback && !(await accepts(client, "")) && hasAccountSecret())
    await accepts(client, accountToken());
}

async function accepts(client: RpcClient, token: string): Promise<boolean> {
  try {
    await client.authenticate(token);
    return true;
  } catch (error) {
    if ((error as RpcError).refusal === "invalidAuthToken") return false;
    throw error;
  }
}

function accountToken(): string {
  try {
    return accountSecret("rpc");
  } catch (cause) {
    // The last remedy of the message is for an agent.
    const problem = (cause as Error).message.replace(/, or set an RPC token.*/, "");
    throw new Error(`${problem}, or set HEARSAY_RPC_AUTH to the agent's token`, { cause });
  }
}

function isAccountToken(token: string): boolean {
  try {
    return hasAccountSecret() && token === accountSecret("rpc");
  } catch {
    // An account without a usable secret has no token.
    return false;
  }
}
