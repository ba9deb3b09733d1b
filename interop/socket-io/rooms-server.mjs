// @ts-check
/**
 * A Socket.IO server for `recovery.full.heavy.test.ts`. From the line "speak" on its input until "rest", it sends numbered messages to the
 * rooms in turn. Arguments: name, number of rooms, ms between messages, gossip address, seeds.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import { createNode } from "hearsay";
import { createAdapter } from "hearsay/socket.io";
import { Server } from "socket.io";

const [name = "", rooms, intervalMs, bind = "", ...seeds] = process.argv.slice(2);
const node = await createNode({ name, bind, seeds, insecure: true });
const http = createServer();
const io = new Server(http, { adapter: createAdapter(node, { routing: "rooms" }), connectionStateRecovery: {} });
/** @type {import("node:net").Socket[]} */
const connections = [];
http.on("connection", (connection) => connections.push(connection));
let sent = 0;
/** @type {NodeJS.Timeout | undefined} */
let timer;

function say() {
  io.to(`room${sent % Number(rooms)}`).emit("said", process.pid, sent);
  sent++;
}

function rest() {
  clearInterval(timer);
  console.log(sent);
}

io.of("/").adapter.on("error", (error) => console.error(error.message));
io.on("connection", async (socket) => {
  if (!socket.recovered) {
    socket.data.room = socket.handshake.auth.room;
    await socket.join(socket.data.room);
  }
  socket.emit("welcome", socket.data.room);
});
const commands = createInterface(process.stdin).on("line", (line) => {
  if (line === "speak") timer = setInterval(say, Number(intervalMs));
  else rest();
});
process.on("SIGTERM", async () => {
  rest();
  commands.close();
  process.stdin.destroy();
  const closing = io.close();
  // A WebSocket whose client is gone would hold up the close for 30 s.
  await io.of("/").adapter.close();
  for (const connection of connections) connection.destroy();
  await closing;
  await node.leave();
});
await Promise.all([once(http.listen(0, "127.0.0.1"), "listening"), io.of("/").adapter.init()]);
console.log(/** @type {import("node:net").AddressInfo} */ (http.address()).port);
