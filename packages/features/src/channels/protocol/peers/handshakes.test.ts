/** When members are greeted, and how long a channel waits for their answers. */
import { expect, test } from "vitest";
import { Handshakes } from "./handshakes.ts";

const all = () => true;

/** Members that are greeted up to a time, each time at the deadline. */
function greetedUntil(handshakes: Handshakes, end: number): Record<number, string> {
  const names: Record<number, string> = {};
  for (let at = handshakes.nextDeadline; at <= end; at = handshakes.nextDeadline) {
    names[at] = handshakes
      .take(all, at)
      .map(({ name }) => name)
      .join(" ");
  }
  return names;
}

test("members are greeted until they answer: often while the channel waits for them, then seldom", () => {
  const handshakes = new Handshakes();
  expect([handshakes.nextDeadline, handshakes.isWaiting(0)]).toEqual([Number.POSITIVE_INFINITY, false]);
  handshakes.addAll(["a", "b"], 1000);
  expect(greetedUntil(handshakes, 1300)).toEqual({ 1000: "a b", 1300: "a b" });
  handshakes.onAnswer("a");
  const times = [1600, 1900, 2200, 2500, 2800, 3100, 3400, 3700, 4000, 9000, 14_000];
  expect(greetedUntil(handshakes, 15_000)).toEqual(Object.fromEntries(times.map((at) => [at, "b"])));
  expect([handshakes.isWaiting(3999), handshakes.isWaiting(4000)]).toEqual([true, false]);
  handshakes.onAnswer("b");
  expect(greetedUntil(handshakes, 99_000)).toEqual({ 19000: "" });
  expect([handshakes.has("b"), handshakes.isDone]).toEqual([false, true]);
});

test("the channel waits three seconds for a new member, and not longer because others join meanwhile", () => {
  const handshakes = new Handshakes();
  handshakes.onPeer("a", 0);
  handshakes.onPeer("b", 2000);
  expect([handshakes.isWaiting(2999), handshakes.isWaiting(3000)]).toEqual([true, false]);
  handshakes.onPeer("c", 3000);
  expect([handshakes.isWaiting(5999), handshakes.isWaiting(6000)]).toEqual([true, false]);
});

test("members to be asked in addition are greeted with the others, or at once if there are none", () => {
  const handshakes = new Handshakes();
  handshakes.addMore(["a"], 0);
  expect(greetedUntil(handshakes, 0)).toEqual({ 0: "a" });
  handshakes.addMore(["b"], 100);
  expect(greetedUntil(handshakes, 300)).toEqual({ 300: "a b" });
  expect([handshakes.isWaiting(3099), handshakes.isWaiting(3100)]).toEqual([true, false]);
  handshakes.addMore(["c"], 3200);
  expect(handshakes.nextDeadline).toBe(3200);
});

test("a member is asked once for all senders, and its answer to an earlier greeting does not count", () => {
  const handshakes = new Handshakes();
  handshakes.add("a", 500);
  handshakes.add("a", 900);
  expect(handshakes.nextDeadline).toBe(500);
  handshakes.askForAll("a", 200);
  expect(handshakes.nextDeadline).toBe(200);
  handshakes.onAnswer("a");
  expect(handshakes.take(all, 200)).toEqual([{ name: "a", all: true }]);
  expect(handshakes.take(all, 5200)).toEqual([{ name: "a", all: false }]);
  handshakes.onAnswer("a");
  expect(handshakes.take(all, 10_200)).toEqual([]);
});

test("a member that has failed is not greeted any more, nor asked when it returns", () => {
  const handshakes = new Handshakes();
  handshakes.addAll(["a", "b"], 0);
  expect(handshakes.take((name) => name !== "a", 0)).toEqual([{ name: "b", all: false }]);
  expect(handshakes.has("a")).toBe(false);
  handshakes.askForAll("b", 100);
  handshakes.remove("b");
  expect(handshakes.isWaiting(100)).toBe(false);
  handshakes.onPeer("b", 200);
  expect(handshakes.take(all, 200)).toEqual([{ name: "b", all: false }]);
});
