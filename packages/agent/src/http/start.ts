/** Starts the HTTP server by the settings `http_addr` and `http_token`. */
import { formatEndpoint } from "@hearsay/core";
import { ConfigError } from "../config/config.ts";
import { listenProblem } from "../listen-problem.ts";
import type { RpcHost } from "../operations/host.ts";
import { httpEndpoint } from "./address.ts";
import { HttpServer } from "./server.ts";

/** @throws ConfigError with one line for the user */
export async function startHttp(host: RpcHost, address: string, token: string): Promise<HttpServer> {
  const at = await httpEndpoint(address, token);
  try {
    return await HttpServer.listen(host, { ...at, token });
  } catch (error) {
    throw new ConfigError(`-http-addr: ${listenProblem(error, formatEndpoint({ address: at.host, port: at.port }))}`, {
      cause: error,
    });
  }
}
