// A whole web application: Express, Socket.IO with recovery, a rate limit, a cache, a job and metrics. The same file runs on a laptop,
// under PM2, in Compose and in Kubernetes; docs/production/container-platforms.md lists its variables.
import { setTimeout as sleep } from "node:timers/promises";
import express from "express";
import { rateLimit } from "express-rate-limit";
import { createNode } from "hearsay";
import { optionsFromEnv, run, schedule } from "hearsay/app";
import { createCache } from "hearsay/cache";
import { expressStore } from "hearsay/rate-limit";
import { createAdapter } from "hearsay/socket.io";
import { Server } from "socket.io";

const { SEEDS, ADVERTISE, HOST, METRICS, READY_ALONE } = process.env;
const number = (name) => (process.env[name] ? Number(process.env[name]) : undefined);

// SEEDS and ADVERTISE are aliases for containers. The `hearsay` command reads only the HEARSAY_ names.
const aliases = { HEARSAY_SEEDS: SEEDS, HEARSAY_ADVERTISE: ADVERTISE, HEARSAY_BIND: SEEDS && "[::]:7946" };
const node = await createNode({
  ...optionsFromEnv({ ...aliases, ...process.env }),
  readyAlone: READY_ALONE !== "false",
});
for (const event of ["member-join", "member-leave", "member-failed"])
  node.on(event, ({ name }) => console.log(`${node.name}: ${event} ${name}`));

const app = express().set("trust proxy", number("PROXIES") ?? false);
app.get("/livez", (_, response) => response.sendStatus(node.health().live ? 200 : 503));
app.get("/readyz", (_, response) => {
  const { ready, reasons } = node.health();
  response.status(ready ? 200 : 503).json(reasons);
});
app.get("/", (_, response) => {
  response.json(node.members().map(({ name, address, status }) => ({ name, address, status })));
});

// PM2 and nginx send requests as soon as the port is open. These wait until the node knows the owners of counts and entries.
const joined = node.ready().catch(() => {});
app.use(["/jobs", "/reports"], (_request, _response, next) => joined.then(next));
const store = expressStore(node, { timeoutMs: number("COUNT_TIMEOUT_MS") });
app.use("/jobs", rateLimit({ windowMs: 15 * 60_000, limit: 20, store }));
app.post("/jobs/:id", async ({ params, query }, response) => {
  await sleep(Math.min(Number(query.ms) || 0, 5000)); // stands for the work
  io.to("jobs").emit("done", params.id);
  response.json({ server: node.name });
});

const reports = createCache(node, { name: "reports", maxBytes: 16 * 1024 * 1024 });
const loadReport = async (id) => ({ id, server: node.name, madeAt: Date.now() }); // stands for a query
app.get("/reports/:id", async ({ params }, response) => {
  response.json(await reports.fetch(params.id, loadReport, { ttl: 10 * 60_000 }));
});

// One member runs each tick. To watch them: hearsay channel listen heartbeats
schedule(node, "heartbeat", { everyMs: 5000 }, ({ time, signal }) =>
  node.channel("heartbeats").publish(time, { signal }),
);

// The server listens before the node is ready: some platforms list a container in DNS only after it has answered /livez.
const io = new Server(app.listen(number("PORT") ?? 8080, HOST), {
  adapter: createAdapter(node),
  connectionStateRecovery: {},
  transports: ["websocket"], // long-polling would need sticky sessions
});
io.on("connection", (socket) => {
  socket.join("jobs");
  socket.emit("welcome", node.name); // a client can recover only after its first event
});

await run(node, {
  servers: [io],
  probes: METRICS || "127.0.0.1:9464-9479",
  delayMs: number("STOP_DELAY_MS"),
  timeoutMs: number("STOP_TIMEOUT_MS"),
});
console.log(`${node.name}: ready`);
