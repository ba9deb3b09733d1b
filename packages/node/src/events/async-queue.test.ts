import { expect, test } from "vitest";
import { AsyncQueue } from "./async-queue.ts";

const newQueue = () => new AsyncQueue<string>((item) => item);
const item = (value: string) => ({ done: false, value });
const done = { done: true, value: undefined };

test("waiting readers get the items in order, and only buffered items have a size", async () => {
  const queue = newQueue();
  const waiting = [queue.next(), queue.next()];
  for (const letter of "abcd") queue.push(letter, 10);
  expect([queue.length, queue.bytes]).toEqual([2, 20]);
  expect(await Promise.all(waiting)).toEqual([item("a"), item("b")]);
  expect(queue.takeOldest()).toBe("c");
  expect(await queue.next()).toEqual(item("d"));
  expect([queue.length, queue.bytes]).toEqual([0, 0]);
});

test("a failure follows the buffered items, once", async () => {
  const queue = newQueue();
  queue.push("a");
  queue.end(new Error("first"));
  queue.end(new Error("second"));
  queue.push("late");
  expect(await queue.next()).toEqual(item("a"));
  await expect(queue.next()).rejects.toThrow("first");
  expect(await queue.next()).toEqual(done);
});

test("only the first of several waiting readers gets the failure", async () => {
  const queue = newQueue();
  const first = queue.next();
  const second = queue.next();
  queue.end(new Error("lost"));
  await expect(first).rejects.toThrow("lost");
  expect(await second).toEqual(done);
});

test("`clear` drops the items and the failure", async () => {
  const queue = newQueue();
  queue.push("a", 10);
  queue.end(new Error("lost"));
  queue.clear();
  expect(queue.bytes).toBe(0);
  expect(await queue.next()).toEqual(done);
});
