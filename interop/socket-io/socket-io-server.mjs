// @ts-check
/**
 * A Socket.IO server for `socket-io-faults.ts`: broadcasts ten numbered ticks a second to a room. Arguments: the folder of a built
 * checkout, the adapter's options as JSON, name, gossip address, seeds.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { pathToFileURL } from "node:url";
import { Server } from "socket.io";

const [checkout, options = "", name = "", bind = "", ...seeds] = process.argv.slice(2);
/** @type {[typeof import("hearsay"), typeof import("hearsay/socket.io")]} */
const [{ createNode }, { createAdapter }] = [
  await import(pathToFileURL(`${checkout}/dist/index.js`).href),
  await import(pathToFileURL(`${checkout}/dist/socket.io.js`).href),
];
const node = await createNode({ name, bind, seeds, keys: [Buffer.alloc(32, 1)] });
const http = createServer();
const io = new Server(http, { adapter: createAdapter(node, JSON.parse(options)), pingTimeout: 300_000 });
let ticks = 0;
/** @type {NodeJS.Timeout | undefined} */
let timer;

io.of("/").adapter.on("error", (error) => console.error(error.message));
const tick = () => io.to("room").emit("tick", process.pid, ++ticks);
io.use(async (socket, next) => {
  await socket.join("room");
  next();
});
io.on("connection", (socket) => {
  timer ??= setInterval(tick, 100);
  // A join during another server's pause causes a replay. With routing, the local call is a gap for the other servers.
  const joining = setInterval(() => {
    void socket.join(`${name} ${ticks}`);
    io.to(socket.id).emit("joined");
  }, 100);
  socket.on("disconnect", () => clearInterval(joining));
  socket.on("fetch", async (done) => done(await io.fetchSockets().then(({ length }) => length, String)));
});
process.on("SIGTERM", async () => {
  clearInterval(timer);
  tick();
  await io.close();
  await node.leave();
  console.log(ticks);
});
await once(http.listen(0, "127.0.0.1"), "listening");
console.log(/** @type {import("node:net").AddressInfo} */ (http.address()).port);
