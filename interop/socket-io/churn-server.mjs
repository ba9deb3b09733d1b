// @ts-check
/**
 * A Socket.IO server for `load.full.test.ts`. It keeps a third of 100,000 rooms, and connects 1,000 clients a second, each of which
 * joins a new room, gets a message, and disconnects a second later. The clients' connections are in memory, because real ones would
 * take more CPU time than the servers. Prints its figures every five seconds. Arguments: name, gossip address, seeds.
 */
import { EventEmitter } from "node:events";
import { createNode } from "hearsay";
import { createAdapter } from "hearsay/socket.io";
import { Server } from "socket.io";

const PER_SECOND = 1000;
const [name = "", bind = "", ...seeds] = process.argv.slice(2);
const node = await createNode({ name, bind, seeds });
const adapter = createAdapter(node, { routing: "rooms" });
const io = new Server({ adapter, connectionStateRecovery: { maxDisconnectionDuration: 2000 } });
io.of("/").adapter.on("error", (error) => console.error(error.message));
let joins = 0;
/** Events that the server has logged. A client that has disconnected during a slow join gets no event. */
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
while ((await io.of("/").adapter.serverCount()) < 3) await new Promise((resolve) => setTimeout(resolve, 100));
await new Promise((resolve) => setTimeout(resolve, 100));

io.on("connection", async (socket) => {
  await socket.join(`room of ${socket.id}`);
  io.to(`room of ${socket.id}`).emit("welcome", "x".repeat(4000));
  joins++;
  if (socket.connected) events++;
});
const began = performance.now();
/** @type {Connection[]} */
const open = [];
let connects = 0;
setInterval(() => {
  for (; connects < ((performance.now() - began) / 1000) * PER_SECOND; connects++) open.push(connect());
  for (const connection of open.splice(0, open.length - PER_SECOND)) connection.close();
}, 10);
setInterval(() => {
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
}, 5000);
