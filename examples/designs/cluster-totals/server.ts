// A web server that knows the total of requests and the mean load of all servers, without a database.
// Guide: docs/guides/counters.md
import { mkdir } from "node:fs/promises";
import { createServer } from "node:http";
import { createNode } from "hearsay";
import { optionsFromEnv, run } from "hearsay/app";

const { DATA_DIR = "data", HTTP_HOST = "127.0.0.1", HTTP_PORT = "3000" } = process.env;

// Each server needs its own state file, so give copies in one folder different values of DATA_DIR.
// After a crash, the file restores the additions that no peer has received.
await mkdir(DATA_DIR, { recursive: true });
const node = await createNode({ ...optionsFromEnv(), stateFile: `${DATA_DIR}/state` });

// A counter is exact: each addition counts once, through restarts and partitions.
const requests = node.counter("requests");

// An aggregate is an estimate over the living servers. These short epochs of 4 s suit a small pool.
let openRequests = 0;
const load = node.aggregate("load", () => openRequests, { roundMs: 200, epochRounds: 20 });

const server = createServer((request, response) => {
  requests.add().catch(console.error);
  openRequests++;
  response.on("close", () => openRequests--);
  request.resume().on("end", () => response.end("Thank you\n"));
});
server.listen(Number(HTTP_PORT), HTTP_HOST);
process.on("SIGHUP", () => process.emit("SIGTERM")); // also leave when the terminal closes
await run(node, { servers: [server] });

// Both reads are local, and send no message.
const reports = setInterval(() => {
  // An estimate states its own error, which is large while a new server knows only its own load.
  const reading = load.read();
  const mean = reading && reading.meanError < 0.05 ? reading.mean.toFixed(1) : "unknown";
  console.log(`requests: ${requests.value()}, mean load: ${mean}`);
}, 1000);
server.on("close", () => clearInterval(reports));
