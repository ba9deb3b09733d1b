/** Slices, fairness and bounds of the time budget. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { FakeTime } from "../testing/fake-time.ts";
import { MAX_BACKLOG_BYTES, ReceiverQueue } from "./receiver-queue.ts";
import { Scheduler } from "./scheduler.ts";
import { TurnBudget } from "./turn-budget.ts";

function setUp() {
  const time = new FakeTime();
  const budget = new TurnBudget(time);
  const done: string[] = [];
  /** A receiver with one item of 5 ms for each letter. */
  const receive = (letters: string, bytes = 0) => {
    const backlog = new ReceiverQueue(budget);
    for (const letter of letters) backlog.add({ bytes, run: () => done.push(letter) && (time.time += 5) });
  };
  const turn = () => {
    for (const callback of time.turns.splice(0)) callback();
    return done.splice(0).join("");
  };
  return { time, receive, turn };
}

test("backlogs take turns, keep their order, and leave nothing scheduled", () => {
  const { time, receive, turn } = setUp();
  receive("abc");
  receive("12");
  expect(Array.from({ length: 5 }, turn)).toEqual(["a", "b", "1", "c", "2"]);
  expect(time.turns).toEqual([]);
});

test("new work does not wait for a backlog", () => {
  const { receive, turn } = setUp();
  receive("abc");
  turn();
  receive("1");
  expect(turn()).toBe("1b");
});

test("a program with long turns does not starve a backlog", () => {
  const { time, receive, turn } = setUp();
  receive("x".repeat(100));
  turn();
  time.time += 200;
  expect(turn()).toHaveLength(40);
  expect(turn()).toHaveLength(1);
});

test("a full backlog runs its oldest items at once", () => {
  const { receive, turn } = setUp();
  receive("abcde", MAX_BACKLOG_BYTES / 3);
  expect([turn(), turn(), turn()]).toEqual(["abc", "d", "e"]);
});

test("in virtual time, even a paused node is admitted, and nothing is scheduled", () => {
  const time = Object.assign(new FakeTime(), { isWorkInstant: true });
  const budget = new TurnBudget(time);
  for (; time.time < 5000; time.time += 1000)
    expect(budget.admits(() => {}) && budget.admitsReader(() => {})).toBe(true);
  expect(time.turns).toEqual([]);
});

test("fake timers that never run stop no backlog", async () => {
  vi.useFakeTimers({ toFake: ["setImmediate"] });
  onTestFinished(() => void vi.useRealTimers());
  const backlog = new ReceiverQueue(new Scheduler().budget);
  const run = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 6);
  for (let i = 0; i < 3; i++) backlog.add({ bytes: 0, run });
  expect(backlog.items.length).toBe(2);
  vi.useRealTimers();
  while (backlog.items.length > 0) await nextTurn();
});
