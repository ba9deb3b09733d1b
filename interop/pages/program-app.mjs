// @ts-check
/**
 * An Express application with Socket.IO and the dashboard below `/admin/pool`, for `program.ts`. `POST /fault/MEMBER/KIND` starts a fault.
 *
 *   node program-app.mjs WORKERS TOKEN [isolate] [rooms] [round-robin]
 *
 * With 0 workers it is one process. Each process prints a line of JSON when it listens.
 */
import cluster from "node:cluster";
import { once } from "node:events";
import express from "express";
import { rateLimit } from "express-rate-limit";
import { createNode } from "hearsay";
import { schedule } from "hearsay/app";
import { createCache } from "hearsay/cache";
import { createDashboard } from "hearsay/dashboard";
import { expressStore } from "hearsay/rate-limit";
import { createAdapter } from "hearsay/socket.io";
import { Server } from "socket.io";

const [workers, token = "", ...flags] = process.argv.slice(2);
const isolate = flags.includes("isolate");

if (cluster.isPrimary && workers !== "0") {
  const [seed] = await once(cluster.fork({ NAME: "web-1" }), "message");
  for (let i = 2; i <= Number(workers); i++) cluster.fork({ NAME: `web-${i}`, SEED: seed });
} else {
  const { NAME: name = "web-1", SEED: seed } = process.env;
  const node = await createNode({ name, bind: "127.0.0.1:0", seeds: seed ? [seed] : [], isolate });
  const faults = new Set();
  const sleep = (/** @type {number} */ ms) => new Promise((resolve) => setTimeout(resolve, ms));
  node.handle("fault", (kind) => {
    faults.add(kind);
    // Blocks the main thread for good, after the reply.
    if (kind === "frozen") setTimeout(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 120_000), 100);
  });
  node.handle("price", async () => void (faults.has("slow-handler") && (await sleep(1500))));
  void (async () => {
    for await (const _ of node.channel("orders")) if (faults.has("slow-reader")) await sleep(1000);
  })();

  const users = createCache(node, { name: "users", maxBytes: 1e6 });
  schedule(node, "report", { everyMs: 2000 }, () => users.set("1", "secret-order").catch(() => {}));

  const app = express();
  app.use((_request, response, next) => {
    // The primary gives each new connection to the next worker.
    if (flags.includes("round-robin")) response.setHeader("connection", "close");
    next();
  });
  app.use(rateLimit({ windowMs: 60_000, limit: 100, store: expressStore(node) }));
  app.use("/admin/pool", createDashboard(node, { token }));
  app.post("/fault/:member/:kind", async ({ params }, response) => {
    await node.request(params.member, "fault", params.kind);
    response.end();
  });
  const server = app.listen(0, "127.0.0.1");
  const io = new Server(server, { adapter: createAdapter(node, flags.includes("rooms") ? { routing: "rooms" } : {}) });
  io.of("/").adapter.on("error", () => {});
  await once(server, "listening");
  setInterval(() => {
    io.emit("tick");
    users.get("1").catch(() => {});
    for (let i = 0; i < 20; i++)
      node
        .channel("orders")
        .publish("secret-order")
        .catch(() => {});
    for (const member of node.alive({}, { self: true })) node.request(member.name, "price", 1).catch(() => {});
  }, 500);
  process.send?.(`127.0.0.1:${node.port}`);
  console.log(JSON.stringify({ pid: process.pid, .../** @type {object} */ (server.address()) }));
}
