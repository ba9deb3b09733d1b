import { expect, test } from "vitest";
import { RecordStream } from "./record-stream.ts";
import { RpcError } from "./rpc-error.ts";

test("reading many buffered records takes linear time", async () => {
  let held = 0;
  const stream = new RecordStream<number>({ signal: undefined, onHeld: (bytes) => (held += bytes), onStop: () => {} });
  const count = 150_000;
  for (let i = 0; i < count; i++) stream.push(i, 10);
  expect(held).toBe(count * 74);
  const began = process.cpuUsage();
  let wrong = 0;
  for (let i = 0; i < count; i++) if ((await stream.next()).value !== i) wrong++;
  expect(process.cpuUsage(began).user / 1000).toBeLessThan(5000);
  expect(wrong).toBe(0);
  expect(held).toBe(0);
  stream.push(1, 10);
  stream.push(2, 10);
  await stream.next();
  // The remaining records are freed when the reader stops.
  await stream.return();
  expect(held).toBe(0);
});

test("a failure is reported once, after the records before it, and never to a reader that has left", async () => {
  const failed = () => {
    const stream = new RecordStream<number>({ signal: undefined, onHeld: () => {}, onStop: () => {} });
    stream.push(1, 10);
    stream.end(new RpcError("CLOSED", "gone"));
    stream.push(2, 10);
    return stream;
  };
  const done = { done: true, value: undefined };
  const read = failed();
  expect(await read.next()).toEqual({ done: false, value: 1 });
  await expect(read.next()).rejects.toThrow("gone");
  expect(await read.next()).toEqual(done);
  const left = failed();
  await left.return();
  expect(await left.next()).toEqual(done);
});
