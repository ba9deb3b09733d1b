/** Tests how packets share buffers, with a socket that says how many packets wait in it. */
import type { Socket } from "node:dgram";
import { expect, test } from "vitest";
import { turns } from "../testing/fake-machine.ts";
import { MAX_QUEUED_PACKETS, SendPool } from "./packet-sender.ts";

type Done = (error: Error | null) => void;

class FakeSocket {
  /** Packets in the queue of the kernel. */
  waiting = 0;
  failure: Error | undefined;
  readonly sent: { readonly text: string; readonly to: string; readonly buffer: Uint8Array; readonly done: Done }[] =
    [];
  getSendQueueCount: (() => number) | undefined = () => this.waiting;

  send(buffer: Uint8Array, offset: number, length: number, port: number, address: string, done: Done): void {
    if (this.failure) throw this.failure;
    const text = Buffer.from(buffer.subarray(offset, offset + length)).toString();
    this.sent.push({ text, to: `${address} ${port}`, buffer, done });
  }
}

function stand() {
  const pool = new SendPool();
  const socket = new FakeSocket();
  const failures: string[] = [];
  const sink = {
    sendFailed: (to: object, error: Error) => void failures.push(`${JSON.stringify(to)} ${error.message}`),
  };
  const send = (text: string, address = "10.0.0.1", family: 4 | 6 = 4) => {
    pool.reserve(100);
    pool.packet.buffer.set(Buffer.from(text));
    pool.packet.length = text.length;
    pool.packet.to = { address, port: 7 };
    return pool.send(socket as unknown as Socket, family, sink);
  };
  return { failures, pool, send, socket };
}

test("packets of one turn have buffers of their own, of the largest reserved size", () => {
  const { pool, send, socket } = stand();
  expect([send("a"), send("b"), send("c", "10.0.0.1", 6), send("d", "::1", 6)]).toEqual([true, true, true, true]);
  expect(socket.sent.map(({ text, to }) => `${text} ${to}`)).toEqual([
    "a 10.0.0.1 7",
    "b 10.0.0.1 7",
    "c ::ffff:10.0.0.1 7",
    "d ::1 7",
  ]);
  expect(new Set(socket.sent.map(({ buffer }) => buffer)).size).toBe(4);
  const { buffer } = pool.packet;
  pool.reserve(50);
  expect(pool.packet.buffer).toBe(buffer);
  pool.reserve(200);
  expect(pool.packet.buffer).toHaveLength(200);
});

test("a packet keeps its buffer until the callback", () => {
  const { send, socket } = stand();
  for (const text of ["a", "b"]) send(text);
  const [first, second] = socket.sent;
  expect(first!.buffer).not.toBe(second!.buffer);
  expect(Buffer.from(first!.buffer.subarray(0, 1)).toString()).toBe("a");
  first!.done(null);
  for (const text of ["c", "d"]) send(text);
  expect([socket.sent[2]!.buffer === second!.buffer, socket.sent[3]!.buffer]).toEqual([false, first!.buffer]);
});

test("beyond 1,024 waiting packets further ones are dropped, also if the system does not count them", () => {
  const { send, socket } = stand();
  socket.waiting = MAX_QUEUED_PACKETS;
  expect([send("a"), socket.sent.length]).toEqual([false, 0]);
  socket.waiting--;
  expect(send("a")).toBe(true);
  const other = stand();
  other.socket.getSendQueueCount = undefined;
  for (let i = 0; i < 1024; i++) expect(other.send("a")).toBe(true);
  expect(other.send("a")).toBe(false);
  other.socket.sent[0]!.done(null);
  expect(other.send("a")).toBe(true);
});

test("refused packets are reported later", async () => {
  const { failures, send, socket } = stand();
  expect(send("a", "")).toBe(true);
  socket.failure = new Error("closed");
  expect([send("b"), failures]).toEqual([true, []]);
  await turns();
  socket.failure = undefined;
  send("c");
  socket.sent[0]!.done(new Error("no route"));
  expect(failures).toEqual([
    '{"address":"","port":7} the destination address is empty',
    '{"address":"10.0.0.1","port":7} closed',
    '{"address":"10.0.0.1","port":7} no route',
  ]);
});
