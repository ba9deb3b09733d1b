// @ts-check
/**
 * A Socket.IO server for `load.full.heavy.test.ts`. It keeps a third of 100,000 rooms, and connects up to 500 clients a second, each of
 * which joins a new room, gets a message, and disconnects 500 clients later. The clients' connections are in memory, because real ones
 * would take more CPU time than the servers. Prints its figures every 5,000 events. Arguments: name, gossip address, seeds.
 */
import { EventEmitter, once } from "node:events";
import { createServer } from "node:http";
import { performance } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { createNode } from "hearsay";
import { createAdapter } from "hearsay/socket.io";
import { Server } from "socket.io";

const CLIENTS_PER_ROUND = 25;
const SHORTEST_ROUND_MS = 50;
const EVENTS_PER_SAMPLE = 5000;
const OPEN_CLIENTS = 500;
const [name = "", bind = "", ...seeds] = process.argv.slice(2);
const node = await createNode({ name, bind, seeds, insecure: true });
const adapter = createAdapter(node, { routing: "rooms" });
const io = new Server(createServer(), {
  adapter,
  connectionStateRecovery: { maxDisconnectionDuration: 2000 },
  // Events are kept for at least this long, so their log reaches its limit in bytes at any rate.
  pingTimeout: 3_600_000,
});
io.of("/").adapter.on("error", (error) => console.error(error.message));
let joins = 0;
/** Events that the server has logged. */
let events = 0;

class Connection extends EventEmitter {
  protocol = 4;
  readyState = "open";
  transport = { writable: true };
  request = { headers: {}, connection: {} };
  write() {}
  close() {
    this.readyState = "closed";
    this.emit("close", "transport close");
  }
}

function connect() {
  const connection = new Connection();
  // biome-ignore lint/complexity/useLiteralKeys: the method is private in the declarations
  io["onconnection"](connection);
  connection.emit("data", "0");
  return connection;
}

io.once("connection", (socket) => socket.join(Array.from({ length: 33_334 }, (_, i) => `${name} kept ${i}`)));
connect();
while ((await io.of("/").adapter.serverCount()) < 3) await sleep(100);
await sleep(100);

const rounds = new EventEmitter();
io.on("connection", async (socket) => {
  await socket.join(`room of ${socket.id}`);
  io.to(`room of ${socket.id}`).emit("welcome", "x".repeat(4000));
  joins++;
  if (joins % CLIENTS_PER_ROUND === 0) rounds.emit("joined");
  if (!socket.connected) return;
  events++;
  if (events % EVENTS_PER_SAMPLE === 0) printSample();
});
const began = performance.now();
/** @type {Connection[]} */
const open = [];
// The load follows the machine: a join waits for the other servers, and the server rests at least as long as it has worked.
for (;;) {
  const roundBegan = performance.now();
  const before = performance.eventLoopUtilization();
  for (let i = 0; i < CLIENTS_PER_ROUND; i++) open.push(connect());
  for (const connection of open.splice(0, open.length - OPEN_CLIENTS)) connection.close();
  await once(rounds, "joined");
  const { active, idle } = performance.eventLoopUtilization(before);
  await sleep(Math.max(0, active - idle, roundBegan + SHORTEST_ROUND_MS - performance.now()));
}

function printSample() {
  globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  console.log(
    JSON.stringify({
      seconds: (performance.now() - began) / 1000,
      joins,
      events,
      MiB: (heapUsed + external) / 2 ** 20,
    }),
  );
}
