/** A program that serves the metrics of requests, rate limits and Socket.IO, which agents lack. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { createNode, METRICS_CONTENT_TYPE, metricsText } from "hearsay";
import { expressStore } from "hearsay/rate-limit";
import { createAdapter } from "hearsay/socket.io";
import { Server } from "socket.io";

export async function startProgram() {
  const node = await createNode({ name: "program", bind: "127.0.0.1:0" });
  node.handle("echo", (value) => value);
  expressStore(node);
  // Each scrape makes a request, so that the histogram rises between any two.
  const server = createServer(async (_request, response) => {
    await node.request(node.name, "echo", 1);
    response.writeHead(200, { "content-type": METRICS_CONTENT_TYPE }).end(metricsText(node.metrics()));
  });
  const io = new Server(server, { adapter: createAdapter(node) });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    async close() {
      await io.close();
      await node.close();
    },
  };
}
