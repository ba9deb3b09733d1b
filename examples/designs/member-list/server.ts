// A web server's list of active servers. Every server has the whole list.
// Guides: docs/guides/members.md, and docs/guides/service-registry.md for health and a balancer
import { once } from "node:events";
import { createServer } from "node:http";
import { createNode } from "hearsay";
import { optionsFromEnv, run } from "hearsay/app";

// Across machines, set HTTP_HOST to an address of this machine that the other servers can reach.
const { HTTP_HOST = "127.0.0.1", HTTP_PORT = "3000" } = process.env;

const server = createServer((_request, response) => response.end("Hello\n"));
await once(server.listen(Number(HTTP_PORT), HTTP_HOST), "listening");

// A member's own `port` is for gossip, so a tag tells the other servers where to send HTTP requests.
const http = `http://${HTTP_HOST.includes(":") ? `[${HTTP_HOST}]` : HTTP_HOST}:${HTTP_PORT}`;
const node = await createNode({ ...optionsFromEnv(), tags: { role: "web", http } });

process.on("SIGHUP", () => process.emit("SIGTERM")); // also leave when the terminal closes
// Waits until the node has joined. On SIGINT or SIGTERM, the node leaves the pool and the process exits.
await run(node, { servers: [server] });
console.log("ready");

// A silent server drops out of the list as a suspect, and returns if it answers again.
for await (const servers of node.watchAlive({ role: "web" }, { self: true })) {
  console.log(`active: ${servers.map(({ tags }) => tags.http).join(", ") || "none"}`);
}
