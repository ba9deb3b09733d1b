// @ts-check
/**
 * One server of the web application: cached logins, a rate limit, Socket.IO with recovery, and a job. Its argument is the URL of a module
 * that exports a `Backend`. The parent process is its database.
 */
import express from "express";
import { rateLimit } from "express-rate-limit";
import { Server } from "socket.io";
import { callsOver } from "./calls.mjs";

/**
 * @typedef {object} Backend The parts of the application that the servers share.
 * @property {import("express-rate-limit").Store} store
 * @property {import("socket.io").ServerOptions["adapter"]} adapter
 * @property {Logins} logins
 * @property {(everyMs: number, job: (tick: number) => Promise<unknown>) => void} schedule
 * @property {(io: Server) => Promise<unknown>} run Handles SIGTERM.
 * @property {(servers: number) => boolean} isConnected Whether this server shares its state with all others.
 * @property {(token: string) => boolean} owns Whether the cache keeps this key in this process.
 *
 * @typedef {object} Logins
 * @property {(token: string, load: (token: string) => Promise<unknown>, options: { ttl: number }) => Promise<unknown>} fetch
 * @property {(token: string) => Promise<unknown>} get
 * @property {(token: string) => Promise<unknown>} delete
 */

/** @type {{ backend: Backend }} */
const { backend } = await import(String(process.argv[2]));
const { store, adapter, logins } = backend;

const callParent = callsOver(process, {
  isConnected: backend.isConnected,
  owned: (/** @type {string[]} */ tokens) => tokens.filter(backend.owns),
  load: (/** @type {string[]} */ tokens) => Promise.all(tokens.map(userOf)),
  async uncached(/** @type {string[]} */ tokens) {
    const users = await Promise.all(tokens.map((token) => logins.get(token)));
    return tokens.filter((_, i) => !users[i]);
  },
});

const tokenOf = (/** @type {express.Request} */ request) => String(request.headers.authorization);

/** @param {string} token */
function userOf(token) {
  return logins.fetch(token, () => callParent("findLogin", token), { ttl: 600_000 });
}

const app = express();
app.use(rateLimit({ windowMs: 60_000, limit: 100, store, keyGenerator: tokenOf }));
app.use(async (request, response, next) => {
  response.locals.user = await userOf(tokenOf(request));
  if (response.locals.user) next();
  else response.sendStatus(401);
});
app.get("/profile", (_, response) => response.json(response.locals.user));
app.post("/news/:id", ({ params }, response) => {
  io.to("news").emit("news", Number(params.id));
  response.sendStatus(200);
});
app.post("/logout", async (request, response) => {
  await callParent("deleteLogin", tokenOf(request));
  try {
    await logins.delete(tokenOf(request));
    response.sendStatus(200);
  } catch {
    response.sendStatus(503);
  }
});

backend.schedule(1000, (tick) => callParent("runTick", tick));

const server = app.listen(3000);
// Behind a load balancer, the server must not be the first to close an idle connection.
server.keepAliveTimeout = 600_000;
const io = new Server(server, { adapter, connectionStateRecovery: {} });
io.on("connection", async (socket) => {
  if (socket.recovered) return;
  await socket.join("news");
  socket.emit("welcome");
});
await backend.run(io);
await callParent("started");
