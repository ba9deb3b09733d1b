/** An HTTP server for the health checks and the metrics of one process. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { BaseNode } from "@hearsay/node/api/api";
import { NodeError, systemCode } from "@hearsay/node/api/errors";
import { requireMembers } from "@hearsay/node/health/health";
import { METRICS_CONTENT_TYPE, metricsText } from "@hearsay/node/metrics/text";
import { checkBindRange } from "@hearsay/node/options/address-options";

/**
 * Listens on the first free port of the address.
 * @throws NodeError BAD_OPTION, ADDRESS_IN_USE, BIND_FAILED
 */
export async function serveProbes(node: BaseNode, address: string): Promise<void> {
  const { host, first, last } = checkBindRange("probes", address, 9464);
  const server = createServer((request, response) => {
    const [path, query] = request.url!.split("?");
    if (path === "/metrics")
      return response.writeHead(200, { "Content-Type": METRICS_CONTENT_TYPE }).end(metricsText(node.metrics()));
    if (path !== "/livez" && path !== "/readyz") return response.writeHead(404).end();
    const connected = (path === "/readyz" ? new URLSearchParams(query).get("connected") : null) ?? "false";
    if (connected !== "true" && connected !== "false")
      return response.writeHead(400, { "Content-Type": "text/plain" }).end("connected must be true or false\n");
    const { live, ready, reasons } = connected === "true" ? requireMembers(node.health()) : node.health();
    response.writeHead((path === "/livez" ? live : ready) ? 200 : 503, { "Content-Type": "application/json" });
    return response.end(JSON.stringify({ live, ready, reasons: reasons.map(({ code }) => code) }));
  }).unref();
  // Without a host, Node.js falls back to IPv4 on a kernel without IPv6.
  const place = host === "::" ? {} : { host };
  for (let port = first; !server.listening; port++) {
    // Without `exclusive`, the workers of node:cluster would share one port.
    await once(server.listen({ ...place, port, exclusive: true }), "listening").catch((cause: Error) => {
      const isInUse = systemCode(cause) === "EADDRINUSE";
      if (isInUse && port < last) return;
      const message = `probes: ${cause.message}; use a local address whose port range has two ports per worker`;
      throw new NodeError(isInUse ? "ADDRESS_IN_USE" : "BIND_FAILED", message, { cause, option: "probes" });
    });
  }
}
