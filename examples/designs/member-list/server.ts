// A web server's list of active servers. Every server has the whole list, so the pool needs no registry.
// Guide: docs/guides/members.md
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

/** The URLs of the servers that can take work. Reading the list sends no message, so call this function for each request. */
function activeServers(): string[] {
  return node.alive({ role: "web" }, { self: true }).map(({ tags }) => tags.http);
}

function report(change: string): void {
  console.log(`${change}; active: ${activeServers().join(", ")}`);
}

process.on("SIGHUP", () => process.emit("SIGTERM")); // also leave when the terminal closes
// Waits until the node has joined. On SIGINT or SIGTERM, the node leaves the pool and the process exits.
await run(node, { servers: [server] });
report("ready");

node.on("member-join", ({ name }) => report(`${name} has joined`));
node.on("member-leave", ({ name }) => report(`${name} has left`));

// A silent server drops out of the list as a suspect. It then refutes the suspicion, or is declared dead.
node.on("member-suspect", ({ name }) => report(`${name} is suspected`));
node.on("member-refuted", ({ name }) => report(`${name} answers again`));
node.on("member-failed", ({ name }) => report(`${name} has failed`));
