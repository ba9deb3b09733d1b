/** Starts the HTTP server by its settings. Without `http_token`, clients need the account's token. */
import { formatEndpoint } from "@hearsay/core";
import { accountToken } from "../config/account-token.ts";
import { ConfigError } from "../config/config.ts";
import { listenProblem } from "../listen-problem.ts";
import type { RpcHost } from "../operations/host.ts";
import { type HttpTokens, httpEndpoint } from "./address.ts";
import { HttpServer } from "./server.ts";

/** @throws ConfigError with one line for the user */
export async function startHttp(host: RpcHost, address: string, tokens: HttpTokens): Promise<HttpServer> {
  const at = await httpEndpoint(address, tokens);
  const token = tokens.httpToken || accountToken("http");
  try {
    return await HttpServer.listen(host, { ...at, token, metricsToken: tokens.httpMetricsToken });
  } catch (error) {
    throw new ConfigError(`-http-addr: ${listenProblem(error, formatEndpoint({ address: at.host, port: at.port }))}`, {
      cause: error,
    });
  }
}
