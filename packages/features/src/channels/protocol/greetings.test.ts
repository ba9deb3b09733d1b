/** When members are greeted, and how long a channel waits for their answers. */
import { expect, test } from "vitest";
import { Greetings } from "./greetings.ts";

const all = () => true;

/** Members that are greeted up to a time, each time at the deadline. */
function greetedUntil(greetings: Greetings, end: number): Record<number, string> {
  const names: Record<number, string> = {};
  for (let at = greetings.nextDeadline; at <= end; at = greetings.nextDeadline) {
    names[at] = greetings
      .take(all, at)
      .map(({ name }) => name)
      .join(" ");
  }
  return names;
}

test("members are greeted until they answer: often while the channel waits for them, then seldom", () => {
  const greetings = new Greetings();
  expect([greetings.nextDeadline, greetings.isWaiting(0)]).toEqual([Number.POSITIVE_INFINITY, false]);
  greetings.addAll(["a", "b"], 1000);
  expect(greetedUntil(greetings, 1300)).toEqual({ 1000: "a b", 1300: "a b" });
  greetings.onAnswer("a", 1400);
  const times = [1600, 1900, 2200, 2500, 2800, 3100, 3400, 3700, 4000, 9000, 14_000];
  expect(greetedUntil(greetings, 15_000)).toEqual(Object.fromEntries(times.map((at) => [at, "b"])));
  expect([greetings.isWaiting(3999), greetings.isWaiting(4000)]).toEqual([true, false]);
  expect([greetings.answeredAt(3999), greetings.answeredAt(4000)]).toEqual([Number.POSITIVE_INFINITY, 1400]);
  greetings.onAnswer("b", 15_000);
  expect(greetedUntil(greetings, 99_000)).toEqual({ 19000: "" });
  expect([greetings.has("b"), greetings.answeredAt(15_000)]).toEqual([false, 15_000]);
});

test("the channel waits three seconds for a new member, and not longer because others join meanwhile", () => {
  const greetings = new Greetings();
  greetings.onPeer("a", 0);
  greetings.onPeer("b", 2000);
  expect([greetings.isWaiting(2999), greetings.isWaiting(3000)]).toEqual([true, false]);
  greetings.onPeer("c", 3000);
  expect([greetings.isWaiting(5999), greetings.isWaiting(6000)]).toEqual([true, false]);
});

test("members to be asked in addition are greeted with the others, or at once if there are none", () => {
  const greetings = new Greetings();
  greetings.addMore(["a"], 0);
  expect(greetedUntil(greetings, 0)).toEqual({ 0: "a" });
  greetings.addMore(["b"], 100);
  expect(greetedUntil(greetings, 300)).toEqual({ 300: "a b" });
  expect([greetings.isWaiting(3099), greetings.isWaiting(3100)]).toEqual([true, false]);
  greetings.addMore(["c"], 3200);
  expect(greetings.nextDeadline).toBe(3200);
});

test("a member is asked once for all senders, and its answer to an earlier greeting does not count", () => {
  const greetings = new Greetings();
  greetings.add("a", 500);
  greetings.add("a", 900);
  expect(greetings.nextDeadline).toBe(500);
  greetings.askForAll("a", 200);
  expect(greetings.nextDeadline).toBe(200);
  greetings.onAnswer("a", 200);
  expect(greetings.take(all, 200)).toEqual([{ name: "a", all: true }]);
  expect(greetings.take(all, 5200)).toEqual([{ name: "a", all: false }]);
  greetings.onAnswer("a", 5201);
  expect(greetings.take(all, 10_200)).toEqual([]);
});

test("a member that has failed is not greeted any more, nor asked when it returns", () => {
  const greetings = new Greetings();
  greetings.addAll(["a", "b"], 0);
  expect(greetings.take((name) => name !== "a", 0)).toEqual([{ name: "b", all: false }]);
  expect(greetings.has("a")).toBe(false);
  greetings.askForAll("b", 100);
  greetings.remove("b");
  expect(greetings.isWaiting(100)).toBe(false);
  greetings.onPeer("b", 200);
  expect(greetings.take(all, 200)).toEqual([{ name: "b", all: false }]);
});
