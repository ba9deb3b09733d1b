/** Reads and checks the setting `rpc_addr`, at the start and for `hearsay validate`. */
import { lookup } from "node:dns/promises";
import { parseRpcAddress } from "../cli/client/rpc-connection.ts";
import { type AgentConfig, ConfigError, MissingSecretError } from "../config/config.ts";
import { listenProblem } from "../listen-problem.ts";
import { isLoopback } from "../loopback.ts";

/**
 * The host and port at which the RPC server listens. The account's token does not suffice beyond loopback, because clients on other
 * machines would have to send it over the network.
 * @throws UsageError if the text is no address
 * @throws ConfigError if other machines could reach the server, and the agent has no token of its own
 */
export async function rpcEndpoint({
  rpcAddr,
  rpcAuth,
  insecure,
}: Pick<AgentConfig, "rpcAddr" | "rpcAuth" | "insecure">): Promise<{ readonly host: string; readonly port: number }> {
  const at = parseRpcAddress(rpcAddr);
  if (rpcAuth !== "" || insecure) return at;
  const ips = await lookup(at.host || "::", { all: true }).catch((cause: unknown): never => {
    throw new ConfigError(`-rpc-addr: ${listenProblem(cause, rpcAddr)}`, { cause });
  });
  if (ips.every(({ address }) => isLoopback(address))) return { ...at, host: ips[0]!.address };
  const remedies = 'set a token with "rpc_auth" or HEARSAY_RPC_AUTH, listen on 127.0.0.1, or set -insecure';
  throw new MissingSecretError(`-rpc-addr: other machines can reach ${rpcAddr}: ${remedies}`);
}
