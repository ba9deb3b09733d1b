/** How many bytes may wait for a client, with a socket that the test fills. */
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { afterEach, expect, test, vi } from "vitest";
import { BackpressureWriter } from "./backpressure-writer.ts";

class FullSocket extends EventEmitter {
  writableLength = 0;
  destroyed = false;
  readonly written: string[] = [];
  cork(): void {
    this.written.push("(");
  }
  uncork(): void {
    this.written.push(")");
  }
  write(bytes: Uint8Array): void {
    this.written.push(Buffer.from(bytes).toString());
  }
}

afterEach(() => vi.useRealTimers());

function setUp() {
  const socket = new FullSocket();
  return { socket, writer: new BackpressureWriter(socket as unknown as Socket) };
}
const record = { header: Buffer.from("header"), body: Buffer.from("body") };

test("a record is written in one packet if at most 64 KiB are waiting; an answer, until the client disconnects", () => {
  const { socket, writer } = setUp();
  socket.writableLength = 64 * 1024 + 1;
  expect(writer.record(record)).toBe(false);
  writer.answer(Buffer.from("answer"));
  socket.writableLength--;
  expect(writer.record(record)).toBe(true);
  expect(socket.written).toEqual(["answer", "(", "header", "body", ")"]);
  socket.destroyed = true;
  writer.answer(Buffer.from("late"));
  expect([writer.record(record), socket.written.length]).toEqual([false, 5]);
});

test("the next request waits until at most 1 MiB of answers is unread", async () => {
  const { socket, writer } = setUp();
  let isReady = false;
  socket.writableLength = 1024 * 1024 + 1;
  const ready = writer.drained().then(() => (isReady = true));
  socket.emit("drain");
  await new Promise(setImmediate);
  expect(isReady).toBe(false);
  socket.writableLength--;
  socket.emit("drain");
  await ready;
  // Or until the client disconnects.
  socket.writableLength *= 2;
  const gone = writer.drained();
  socket.destroyed = true;
  socket.emit("close");
  await gone;
});

test("waiting for space ends after its time, however often the socket drains a little", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const { socket, writer } = setUp();
  socket.writableLength = 1024 * 1024;
  let result: boolean | undefined;
  void writer.waitForSpace(1000).then((hasSpace) => (result = hasSpace));
  for (let i = 0; i < 3; i++) {
    await vi.advanceTimersByTimeAsync(300);
    socket.emit("drain");
  }
  await vi.advanceTimersByTimeAsync(99);
  expect(result).toBeUndefined();
  await vi.advanceTimersByTimeAsync(1);
  expect([result, vi.getTimerCount()]).toEqual([false, 0]);
});
