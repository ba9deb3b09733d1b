/** When the client stops reading from its agent, with a socket that the test controls. */
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { expect, test } from "vitest";
import { encode } from "../messages/messages.ts";
import { RpcConnection } from "./connection.ts";

class AgentSocket extends EventEmitter {
  #isPaused = false;
  isPaused = () => this.#isPaused;
  pause = () => void (this.#isPaused = true);
  resume = () => void (this.#isPaused = false);
  write(): void {}
  destroy(): void {}
}

const MiB = 1024 * 1024;
const header = (Seq: number) => encode({ Error: "", Seq });
/** A record that counts as half a MiB: 5 bytes of it are the length, 64 are added for the memory of a record. */
const half = encode({ Error: "", Seq: 0 }, new Uint8Array(MiB / 2 - 69));

test("1 MiB of unread records, or 64 MiB during a call", async () => {
  const socket = new AgentSocket();
  const connection = new RpcConnection(socket as unknown as Socket, 10_000);
  const opening = connection.open({ command: "stream" }, (bytes) => bytes.length);
  socket.emit("data", header(0));
  const stream = await opening;
  const receive = (count: number) => {
    for (let i = 0; i < count; i++) socket.emit("data", half);
    return socket.isPaused();
  };
  expect([receive(2), receive(1)]).toEqual([false, true]);
  const calling = connection.call({ command: "stop" });
  expect([socket.isPaused(), receive(125), receive(1)]).toEqual([false, false, true]);
  for (let i = 0; i < 2; i++) await stream.next();
  expect(socket.isPaused()).toBe(false);
  socket.emit("data", header(1));
  await calling;
  expect(socket.isPaused()).toBe(true);
  for (let i = 0; i < 124; i++) await stream.next();
  expect(socket.isPaused()).toBe(true);
  await stream.next();
  expect(socket.isPaused()).toBe(false);
  connection.close();
});
