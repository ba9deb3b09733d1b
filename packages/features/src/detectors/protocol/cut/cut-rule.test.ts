import { describe, expect, it } from "vitest";
import { CutRule } from "./cut-rule.ts";

const reportMs = 10_000;
const times = { reportMs, settleMs: 1500, answerMs: 1000, longestWaitMs: 5000 };
/** Observers of each subject: o0 … o9. `a` has `b` and o1 … o9, and `b` has `a` and o1 … o9. */
const observers = Array.from({ length: 10 }, (_, i) => `o${i}`);
const observersOf = (subject: string) => {
  if (subject === "a") return ["b", ...observers.slice(1)];
  if (subject === "b") return ["a", ...observers.slice(1)];
  return observers;
};

/** Reports by the first `count` observers that are no subjects. */
function report(rule: CutRule, subject: string, count: number, now = 0, incarnation = 1) {
  const able = observersOf(subject).filter((name) => name.startsWith("o"));
  for (const observer of able.slice(0, count)) rule.report(subject, incarnation, observer, now);
}

/** The removals up to `end`, with their times in ms. */
function removals(rule: CutRule, end: number): (readonly [at: number, ...names: string[]])[] {
  const found: (readonly [number, ...string[]])[] = [];
  while (rule.nextDeadline() <= end) {
    const at = rule.nextDeadline();
    const { removed } = rule.review(at);
    if (removed.length > 0) found.push([at, ...removed.map(({ subject }) => subject)]);
  }
  return found;
}

describe("the cut rule", () => {
  it.each([
    ["no report", {}, []],
    ["fewer than L reports", { x: 2 }, []],
    ["an unstable subject, with fewer than H reports", { x: 8 }, []],
    ["H reports", { x: 9 }, [[1510, "x"]]],
    ["two failed subjects: removed together", { x: 9, y: 10 }, [[1510, "x", "y"]]],
    ["a failed subject beside a trusted one", { x: 9, y: 2 }, [[1510, "x"]]],
    ["a failed subject beside an unstable one: it waits, but not forever", { x: 9, y: 3 }, [[5010, "x"]]],
    ["observers of each other that have both failed", { a: 8, b: 8 }, [[1510, "a", "b"]]],
    ["observers of each other, one of them trusted", { a: 8, b: 2 }, []],
  ])("%s", (_what, reports: Record<string, number>, expected) => {
    const rule = new CutRule(times, observersOf);
    for (const [subject, count] of Object.entries(reports)) report(rule, subject, count);
    expect(removals(rule, 60_000)).toEqual(expected);
    expect(rule.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
  });

  it("waits for subjects that are found later, but not for trusted ones", () => {
    const rule = new CutRule(times, observersOf);
    report(rule, "x", 9, 0);
    expect(removals(rule, 1000)).toEqual([]);
    report(rule, "y", 9, 1000);
    removals(rule, 2000);
    report(rule, "z", 1, 2000);
    expect(removals(rule, 60_000)).toEqual([[2510, "x", "y"]]);
  });

  it("waits anew after a pause of this process", () => {
    const rule = new CutRule(times, observersOf);
    report(rule, "x", 9, 0);
    expect(rule.review(10).removed).toEqual([]);
    expect(rule.review(4000).removed).toEqual([]);
    expect(removals(rule, 60_000)).toEqual([[5500, "x"]]);
  });

  it("does not add up reports of different times", () => {
    const rule = new CutRule(times, observersOf);
    report(rule, "x", 8, 0);
    removals(rule, reportMs);
    rule.report("x", 1, "o8", reportMs);
    expect(removals(rule, 60_000)).toEqual([]);
  });

  it("does not add up reports about different incarnations", () => {
    const rule = new CutRule(times, observersOf);
    report(rule, "x", 8, 0, 1);
    rule.report("x", 2, "o8", 0);
    report(rule, "x", 9, 0, 1);
    expect(removals(rule, 60_000)).toEqual([]);
  });

  it("removes the other failed members at once when another node has removed one", () => {
    const rule = new CutRule(times, observersOf);
    for (const subject of ["x", "y"]) report(rule, subject, 9);
    removals(rule, 100);
    rule.drop("x");
    rule.hurry(100);
    expect(removals(rule, 60_000)).toEqual([[100, "y"]]);
  });

  it("reports a subject as news when it becomes unstable, and when it has failed", () => {
    const rule = new CutRule(times, observersOf);
    const news = [];
    for (const [at, observer] of observers.entries()) {
      rule.report("x", 1, observer, 100 * at);
      news.push(rule.review(100 * at + 10).news.map((one) => one.observers.length));
    }
    expect(news).toEqual([[], [], [3], [], [], [], [], [], [9], []]);
  });

  it("implies no report of an observer that reaches the subject", () => {
    const rule = new CutRule(times, observersOf);
    for (const subject of ["a", "b"]) report(rule, subject, 8);
    removals(rule, 100);
    expect(rule.reached("a", "b", 100)).toBe(true);
    expect(rule.reached("a", "b", 100)).toBe(false);
    expect(rule.reached("a", "o1", 100)).toBe(false);
    expect(rule.reached("unknown", "b", 100)).toBe(false);
    expect(rule.reachedBy("a")).toEqual(["b"]);
    expect(removals(rule, 60_000)).toEqual([[5010, "b"]]);
  });

  it("counts only observers, and keeps a limited number of other statements", () => {
    const rule = new CutRule(times, observersOf);
    report(rule, "x", 2);
    for (let i = 0; i < 1000; i++) rule.reached("x", `reaches ${i}`, 0);
    expect(rule.reachedBy("x")).toHaveLength(40);
    for (let i = 0; i < 1000; i++) rule.report("x", 1, `forged ${i}`, 0);
    expect(removals(rule, 60_000)).toEqual([]);
  });

  it("scales with the number of observers", () => {
    const rule = new CutRule(times, () => observers.slice(0, 4));
    report(rule, "x", 3);
    expect(removals(rule, 60_000)).toEqual([[1510, "x"]]);
  });
});

it("a review names the removed members with their observers, and those whose reports have expired", () => {
  const rule = new CutRule(times, observersOf);
  report(rule, "x", 9, 0, 7);
  report(rule, "y", 1);
  rule.review(10);
  expect(rule.review(1510).removed).toEqual([{ subject: "x", incarnation: 7, observers: observers.slice(0, 9) }]);
  expect([rule.review(9999).cleared, rule.review(reportMs).cleared]).toEqual([[], ["y"]]);
});

it("an observer that reports a subject after all does not reach it", () => {
  const rule = new CutRule(times, observersOf);
  report(rule, "x", 3);
  rule.reached("x", "o8", 0);
  rule.reached("x", "o9", 0);
  rule.report("x", 1, "o8", 0);
  expect(rule.reachedBy("x")).toEqual(["o9"]);
});

it("reports about 4096 subjects are kept at most", () => {
  const rule = new CutRule(times, observersOf);
  const subjects = Array.from({ length: 5000 }, (_, i) => `s${i}`);
  for (const subject of subjects) {
    rule.report(subject, 1, "o0", 0);
    rule.reached(subject, "o1", 0);
  }
  expect(subjects.filter((subject) => rule.reachedBy(subject).length > 0)).toHaveLength(4096);
  // Expired reports make place for others.
  rule.review(reportMs);
  rule.report("new", 1, "o0", reportMs);
  rule.reached("new", "o1", reportMs);
  expect(rule.reachedBy("new")).toEqual(["o1"]);
});

it("reports that are only implied count after a second, in which observers can say that they reach the subject", () => {
  const rule = new CutRule(times, observersOf);
  for (const [subject, count] of [
    ["a", 7],
    ["b", 8],
  ] as const)
    report(rule, subject, count);
  expect(removals(rule, 1000)).toEqual([]);
  report(rule, "a", 8, 1000);
  expect(removals(rule, 60_000)).toEqual([[2010, "a", "b"]]);
});
