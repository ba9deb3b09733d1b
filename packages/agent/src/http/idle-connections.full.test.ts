/** A closing server tells a stalled client from a client that has read or written while the server's process was busy. */
import { once } from "node:events";
import { readSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { closeIdleConnections } from "./idle-connections.ts";

/** A closing server, and both ends of a connection whose answer exceeds the kernel's buffers. */
function closingServer() {
  const answer = Buffer.concat([Buffer.alloc(64 * 1024 * 1024), Buffer.from("end")]);
  const server = createServer((_, response) => response.end(answer));
  return closeDuring(server, "GET / HTTP/1.1\r\nhost: x\r\n\r\n");
}

async function closeDuring(server: Server, request: string) {
  closeIdleConnections(server, 10, () => {});
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1")
    .setNoDelay()
    .pause();
  onTestFinished(() => void client.destroy());
  client.write(request);
  const [{ socket }] = await once(server, "request");
  await nextTurn();
  server.close();
  return { client, socket };
}

/** The client empties the kernel's buffers and the server's timeout expires, both before the server can write again. */
async function readDuringPause(client: Socket, socket: Socket) {
  const { fd } = Reflect.get(client, "_handle");
  const scratch = Buffer.alloc(1024 * 1024);
  const buffered = socket.bytesWritten - Reflect.get(socket, "_handle").writeQueueSize;
  for (let read = client.bytesRead; read < buffered; ) {
    try {
      read += readSync(fd, scratch);
    } catch (error) {
      expect(error).toMatchObject({ code: "EAGAIN" });
    }
  }
  socket.setTimeout(0).emit("timeout");
  await nextTurn();
}

test("a client that has read during a pause of the server gets the rest", async () => {
  const { client, socket } = await closingServer();
  await readDuringPause(client, socket);
  // A real pause would stop this client too, because it runs in the server's process.
  socket.setTimeout(0);
  expect(String((await buffer(client)).subarray(-3))).toBe("end");
});

test("a client that has sent a part of its body during a pause of the server gets its answer", async () => {
  const server = createServer((request, response) => request.resume().on("end", () => response.end("end")));
  const { client, socket } = await closeDuring(server, "POST / HTTP/1.1\r\nhost: x\r\ncontent-length: 2\r\n\r\n");
  client.write("a");
  socket.setTimeout(0).emit("timeout");
  await nextTurn();
  socket.setTimeout(0);
  client.write("b");
  expect(String(await buffer(client))).toMatch(/end$/);
});

test("a client that stops reading after a pause of the server is disconnected", async () => {
  const { client, socket } = await closingServer();
  await readDuringPause(client, socket);
  expect([socket.destroyed, socket.timeout]).toEqual([false, 1000]);
  await once(socket, "close");
});
