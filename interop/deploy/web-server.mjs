// A web server under `run`. Arguments: the name, the address, a seed, the key, and `delayMs`.
import { once } from "node:events";
import { createServer } from "node:http";
import { createNode } from "hearsay";
import { run } from "hearsay/app";

const [name, address, seed, key, delayMs] = process.argv.slice(2);

// The port is open before peers can choose this member.
const server = createServer((request, response) => {
  setTimeout(() => response.end(String(process.pid)), request.url === "/slow" ? 2500 : 0);
}).listen(0, address);
await once(server, "listening");
const tags = { role: "web", http: String(server.address().port) };
const isolate = name.includes("isolated");
const node = await createNode({ name, bind: `${address}:7946`, seeds: [seed], keys: [key], tags, isolate });
await run(node, { servers: [server], delayMs: Number(delayMs), timeoutMs: 2 * Number(delayMs) + 9000 });
console.log("ready");
