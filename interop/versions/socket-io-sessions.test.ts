/** Sessions of real Socket.IO clients move between servers of this version and of 0.4.0 to 0.6.0. */
import { once } from "node:events";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createNode } from "hearsay";
import { createAdapter } from "hearsay/socket.io";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";
import { expect, onTestFinished, test } from "vitest";
import { fifthRelease, fourthRelease, released, sixthRelease } from "../../scripts/released.mjs";
import { fullOnly } from "../../tests/tiers.ts";
import { mendedMs } from "../harness.ts";

const current = { createNode, createAdapter };
const releases: Record<string, string> = { "0.4.0": fourthRelease, "0.5.0": fifthRelease, "0.6.0": sixthRelease };
const poll = (read: () => unknown) => expect.poll(read, { timeout: mendedMs });

async function start(name: string, errors: Error[], seeds: string[] = []) {
  const load = releases[name] && createRequire(join(await released(releases[name]), "package.json"));
  const library: typeof current = load ? { ...load("hearsay"), ...load("hearsay/socket.io") } : current;
  const node = await library.createNode({ name, bind: "127.0.0.1:0", seeds });
  const http = createServer();
  const adapter = library.createAdapter(node, { routing: "rooms" });
  const io = new Server(http, { adapter, connectionStateRecovery: {} });
  onTestFinished(() => node.close().then(() => io.close()));
  io.of("/").adapter.on("error", (error) => errors.push(error));
  io.on("connection", async (socket) => {
    if (socket.recovered) return;
    await socket.join(socket.handshake.auth.room);
    socket.emit("said", "first");
  });
  await Promise.all([once(http.listen(0, "127.0.0.1"), "listening"), io.of("/").adapter.init()]);
  return { io, seed: `127.0.0.1:${node.port}`, uri: `http://127.0.0.1:${(http.address() as AddressInfo).port}` };
}

test.each([
  ["0.4.0", "current"],
  ["current", "0.4.0"],
  ...fullOnly(["0.5.0", "current"], ["current", "0.5.0"], ["0.6.0", "current"], ["current", "0.6.0"]),
])("sessions move from %s to %s and back with their clients, and again at a close", async (from, to) => {
  const errors: Error[] = [];
  const first = await start(from, errors);
  const second = await start(to, errors, [first.seed]);
  const clients = Array.from({ length: 20 }, (_, i) => {
    const room = `user${i}`;
    const socket = connect(first.uri, {
      transports: ["websocket"],
      forceNew: true,
      reconnection: false,
      auth: { room },
    });
    onTestFinished(() => void socket.close());
    const heard: string[] = [];
    socket.on("said", (text) => heard.push(text));
    return { room, socket, heard, expected: ["first"] };
  });
  const allHear = () => poll(() => clients.map(({ heard }) => heard)).toEqual(clients.map(({ expected }) => expected));
  await allHear();

  for (const [step, { uri }] of [second, first, second].entries()) {
    for (const { socket } of clients) socket.io.engine.close();
    await poll(() => clients.every(({ socket }) => socket.disconnected)).toBe(true);
    first.io.emit("said", `all ${step}`);
    for (const { room, expected } of clients) {
      first.io.to(room).emit("said", `${room} ${step}`);
      expected.push(`all ${step}`, `${room} ${step}`);
    }
    if (step === 2) await first.io.close();
    for (const { socket } of clients) {
      Object.assign(socket.io, { uri });
      socket.connect();
    }
    await allHear();
    expect(clients.every(({ socket }) => socket.recovered)).toBe(true);
  }
  expect(errors).toEqual([]);
});
