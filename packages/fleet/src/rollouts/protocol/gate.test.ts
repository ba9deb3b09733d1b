import { expect, test } from "vitest";
import { GateWatch, judge, type StageCount } from "./gate.ts";

const gate = { healthy: 0.9, forMs: 10_000, atLeast: 2 };
const nobody: StageCount = { healthy: 0, unhealthy: 0, pending: 0, lost: 0, away: 0, others: 90, othersAway: 0 };
const stage = (numbers: Partial<StageCount>): StageCount => ({ ...nobody, ...numbers });

test.each([
  ["all are healthy", { healthy: 10 }, "good"],
  ["just enough are healthy", { healthy: 9, unhealthy: 1 }, "good"],
  ["too many are unhealthy", { healthy: 8, unhealthy: 2 }, "bad"],
  ["the rest can still make it good", { healthy: 1, unhealthy: 1, pending: 8 }, undefined],
  ["the rest cannot make it good", { healthy: 1, unhealthy: 2, pending: 7 }, "bad"],
  ["members have failed with the version", { healthy: 8, lost: 2 }, "bad"],
  ["others have failed, too", { healthy: 8, lost: 2, others: 60, othersAway: 30 }, undefined],
  ["most of the stage is out of reach", { healthy: 4, away: 6 }, undefined],
  ["a few are out of reach", { healthy: 6, away: 4 }, "good"],
  ["half of the stage is out of reach", { healthy: 5, away: 5 }, "good"],
  ["the stage is too small", { healthy: 1, away: 1 }, "small"],
  ["a lost member is no reason for others to follow it", { healthy: 1, lost: 1 }, "bad"],
  ["this side of a partition is the smaller one", { healthy: 10, others: 30, othersAway: 60 }, undefined],
  ["as many members are out of reach as not", { healthy: 5, lost: 3, away: 2, others: 40, othersAway: 40 }, undefined],
  ["a quarter of the others is out of reach", { healthy: 8, lost: 2, others: 60, othersAway: 20 }, "bad"],
  ["neither side of a partition is larger", { healthy: 10, others: 40, othersAway: 50 }, undefined],
  ["the pool has fewer members than a stage needs", { healthy: 1, others: 0 }, "good"],
  ["an isolated node", { unhealthy: 1, others: 0, othersAway: 99 }, undefined],
] as const)("%s", (_, numbers, expected) => {
  expect(judge(gate, stage(numbers))).toBe(expected);
});

test("an aggregate that is too high counts as soon as a member has the version", () => {
  expect(judge(gate, stage({ healthy: 10 }), true)).toBe("bad");
  expect(judge(gate, stage({ healthy: 1, pending: 9 }), true)).toBe("bad");
  expect(judge(gate, stage({ pending: 10 }), true)).toBe(undefined);
  expect(judge(gate, stage({ pending: 10, unhealthy: 1, lost: 1 }), true)).toBe("bad");
  expect(judge(gate, stage({ pending: 10, lost: 1 }), true)).toBe("bad");
  expect(judge(gate, stage({ healthy: 10, others: 0, othersAway: 20 }), true)).toBe(undefined);
});

/** The verdicts of one watch for `[time, numbers]`. */
function verdicts(steps: readonly (readonly [seconds: number, numbers: Partial<StageCount>])[]): string[] {
  const watch = new GateWatch(gate);
  return steps.map(([seconds, numbers]) => watch.observe(stage(numbers), seconds * 1000));
}

const good = { healthy: 10 };
const bad = { unhealthy: 10 };

test("good time must be without interruption", () => {
  expect(verdicts([0, 5, 10].map((at) => [at, good]))).toEqual(["wait", "wait", "pass"]);
  expect(
    verdicts([
      [0, good],
      [8, good],
      [9, bad],
      [10, good],
      [18, good],
      [20, good],
    ]),
  ).toEqual(["wait", "wait", "wait", "wait", "wait", "pass"]);
});

test("bad time adds up, until the stage has been good for long enough", () => {
  const flapping = [0, 4, 5, 6, 10, 11, 12, 16].map((at, index) => [at, index % 3 === 2 ? good : bad] as const);
  expect(verdicts(flapping)).toEqual(["wait", "wait", "wait", "wait", "wait", "wait", "wait", "fail"]);
  expect(
    verdicts([
      [0, bad],
      [8, bad],
      [9, good],
      [19, good],
      [20, bad],
      [28, bad],
    ]),
  ).toEqual(["wait", "wait", "wait", "pass", "wait", "wait"]);
});

test("the time in which this process was paused proves nothing", () => {
  expect(
    verdicts([
      [0, good],
      [3600, good],
      [3605, good],
      [3610, good],
    ]),
  ).toEqual(["wait", "wait", "wait", "pass"]);
  const afterPause = (seconds: number, numbers: Partial<StageCount>) =>
    verdicts([
      [0, numbers],
      [seconds, numbers],
    ])[1];
  expect([afterPause(3600, bad), afterPause(61, good), afterPause(60, good)]).toEqual(["wait", "wait", "pass"]);
});

test("a stage gets further members only if it stays too small", () => {
  const small = { away: 2 };
  expect(verdicts([0, 29, 30].map((at) => [at, small]))).toEqual(["wait", "wait", "widen"]);
  const returning = [small, good, small, small].map((numbers, index) => [20 * index, numbers] as const);
  expect(verdicts(returning)).toEqual(["wait", "wait", "wait", "wait"]);
});
