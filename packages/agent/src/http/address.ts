/** Reads and checks the settings of the HTTP server. `hearsay validate` uses it too, without loading the server. */

import type { LookupAddress } from "node:dns";
import { lookup } from "node:dns/promises";
import { isIPv6 } from "node:net";
import { listenAddress } from "@hearsay/node/network/sockets";
import { barePortRule, isBarePort } from "@hearsay/node/network/target";
import { type AgentConfig, ConfigError, MissingSecretError } from "../config/config.ts";
import { isLoopback } from "../loopback.ts";

const DEFAULT_PORT = 7374;

export type HttpTokens = Pick<AgentConfig, "httpToken" | "httpMetricsToken">;

/**
 * The IP address and port at which the server listens.
 * @throws ConfigError if the text is no address, if a token is invalid, or if other machines could reach the server and the agent has
 * no token of its own
 */
export async function httpEndpoint(
  address: string,
  tokens: HttpTokens,
  resolve = (host: string): Promise<readonly LookupAddress[]> => lookup(host, { all: true }),
): Promise<{ readonly host: string; readonly port: number }> {
  const at = parseHttpAddress(address);
  checkTokens(tokens);
  const ips = await resolve(at.host).catch((cause): never => {
    throw new ConfigError(`-http-addr: cannot resolve the host "${at.host}"`, { cause });
  });
  if (tokens.httpToken === "" && !ips.every((ip) => isLoopback(ip.address))) {
    const problem = `other machines can reach ${address}: set a token with "http_token", or listen on 127.0.0.1`;
    throw new MissingSecretError(`-http-addr: ${problem}`);
  }
  return { ...at, host: await listenAddress(ips[0]!.address) };
}

/** @throws ConfigError */
function checkTokens({ httpToken, httpMetricsToken }: HttpTokens): void {
  for (const [name, token] of Object.entries({ "-http-token": httpToken, http_metrics_token: httpMetricsToken })) {
    if (!/^[!-~]*$/.test(token))
      throw new ConfigError(`${name} must contain only printable ASCII characters without spaces`);
  }
  if (httpMetricsToken !== "" && httpMetricsToken === httpToken)
    throw new ConfigError("http_metrics_token must differ from http_token, which gives full control of the agent");
}

/** Accepts `host`, `host:port`, `v6`, `[v6]` and `[v6]:port`. */
function parseHttpAddress(text: string): { readonly host: string; readonly port: number } {
  if (isBarePort(text)) throw new ConfigError(`-http-addr ${barePortRule(text, "127.0.0.1")}, received "${text}"`);
  if (isIPv6(text)) return { host: text, port: DEFAULT_PORT };
  const [, bracketed, plain, portText] = /^(?:\[([^\]]+)\]|([^:[\]]+))(?::(\d{1,5}))?$/.exec(text) ?? [];
  const host = bracketed ?? plain;
  const port = portText === undefined ? DEFAULT_PORT : Number(portText);
  if (host === undefined || port > 65535) {
    throw new ConfigError(`-http-addr must be HOST:PORT, such as 127.0.0.1:${DEFAULT_PORT}, received "${text}"`);
  }
  return { host, port };
}
