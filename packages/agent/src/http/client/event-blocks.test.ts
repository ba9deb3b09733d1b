import { afterEach, expect, test, vi } from "vitest";
import { eventBlocks } from "./event-blocks.ts";

afterEach(() => vi.useRealTimers());

const text = 'id: r-1\n\nid: r-2\nevent: a\ndata: {"name":"é: x"}\n\n:\n\nevent: b\ndata: 1\n\nevent: cut\nda';
const blocks = [
  { id: "r-1", data: "" },
  { id: "r-2", event: "a", data: '{"name":"é: x"}' },
  { data: "" },
  { event: "b", data: "1" },
];

test.each([1, 2, 3, 7, 1000])("events in pieces of %d bytes", async (size) => {
  const bytes = new TextEncoder().encode(text);
  const body = new ReadableStream<Uint8Array>({
    start(stream) {
      for (let at = 0; at < bytes.length; at += size) stream.enqueue(bytes.subarray(at, at + size));
      stream.close();
    },
  });
  const found = [];
  for await (const block of eventBlocks(body)) found.push(block);
  expect(found).toEqual(blocks);
});

test("each piece restarts the 40 s limit for silence, which cancels the stream", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  let stream!: ReadableStreamDefaultController<Uint8Array>;
  let isCancelled = false;
  const body = new ReadableStream<Uint8Array>({
    start: (controller) => void (stream = controller),
    cancel: () => void (isCancelled = true),
  });
  const found = eventBlocks(body);
  const next = found.next();
  for (const piece of ["event: a\n", "data: 1\n"]) {
    await new Promise(setImmediate);
    vi.advanceTimersByTime(39_999);
    stream.enqueue(new TextEncoder().encode(piece));
  }
  await new Promise(setImmediate);
  vi.advanceTimersByTime(39_999);
  expect(isCancelled).toBe(false);
  vi.advanceTimersByTime(1);
  await expect(next).rejects.toThrow("no data received from the agent for 40 s");
  expect([isCancelled, vi.getTimerCount()]).toEqual([true, 0]);
});

test("a reader that stops cancels the stream", async () => {
  const cancel = vi.fn();
  const body = new ReadableStream({ start: (stream) => stream.enqueue(new TextEncoder().encode(text)), cancel });
  for await (const _ of eventBlocks(body)) break;
  expect(cancel).toHaveBeenCalledOnce();
});
