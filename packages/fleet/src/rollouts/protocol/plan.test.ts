/** What a node accepts as the plan of a roll-out, and the sizes of its stages. */
import { expect, test } from "vitest";
import { readAttempt, remembersAttempts } from "./attempt.ts";
import { neededVersions } from "./member.ts";
import { applyTimeoutOf, isStages, type Marks, type Plan, phaseOf, readPlan } from "./plan.ts";
import { shareOf } from "./share.ts";
import { cutoffOf, cutoffOver } from "./stage.ts";

const gate = { healthy: 1, forMs: 0, atLeast: 1 };
const plan: Plan = { id: "a", version: "2", stages: [1], gate };
const marks: Marks = { stage: 0, cutoff: 1, isComplete: false, isPaused: false };
const read = (changes: object) => readPlan({ ...plan, ...changes });

test("the limits of a plan", () => {
  const stages = (count: number) => Array.from({ length: count }, (_, i) => (i + 1) / count);
  for (const sound of [
    { id: "A-z_0".padEnd(32, "x") },
    { version: "v".repeat(255) },
    { stages: stages(20) },
    { applyTimeoutMs: 2 ** 31 - 1 },
    { gate: { ...gate, healthy: 0.001, atLeast: 1e6, forMs: 1e9 } },
  ])
    expect(read(sound)).toEqual({ ...plan, ...sound });
  for (const wrong of [
    { id: "" },
    { id: "x".repeat(33) },
    { version: "v".repeat(256) },
    { version: "" },
    { from: 1 },
    { stages: stages(21) },
    { stages: [0, 1] },
    { stages: [0.5, 0.4] },
    { stages: [Number.NaN] },
    { stages: "1" },
    ...[{ healthy: 1.1 }, { forMs: -1 }, { forMs: 0.5 }, { atLeast: 0 }, { aggregate: null }].map((one) => ({
      gate: { ...gate, ...one },
    })),
    { gate: { ...gate, aggregate: { name: 1, most: 1 } } },
  ])
    expect(read(wrong), JSON.stringify(wrong)).toBeUndefined();
  expect([readPlan(null), readPlan("plan"), isStages([])]).toEqual([undefined, undefined, false]);
  // What is left out has no effect.
  for (const ignored of [{ applyTimeoutMs: 2 ** 31 }, { applyTimeoutMs: 0 }, { isFile: 1 }, { revoked: "1" }])
    expect(read(ignored)).toEqual(plan);
  const revoked = Array.from({ length: 20 }, (_, i) => `${i}`);
  expect(read({ revoked: [5, "", ...revoked] })).toEqual({ ...plan, revoked: revoked.slice(0, 16) });
});

test("a member has half an hour for a version, unless the plan says otherwise", () => {
  expect([applyTimeoutOf({}), applyTimeoutOf({ applyTimeoutMs: 5 })]).toEqual([30 * 60_000, 5]);
});

test("of several marks, the one that changes most decides", () => {
  const phases = [
    {},
    { isPaused: true },
    { isPaused: true, isComplete: true },
    { isComplete: true, stopped: "" },
    { isComplete: true, stopped: "", takenBack: "" },
  ].map((more) => phaseOf({ ...marks, ...more }));
  expect(phases).toEqual(["running", "paused", "complete", "stopped", "back"]);
});

test("the versions that are still needed do not contain one that was rolled back", () => {
  const [whole, own] = [{ ...plan, from: "1" }, { version: "1.1", before: "1.0", health: "healthy" } as const];
  expect([...neededVersions(whole, marks, own)].sort()).toEqual(["1", "1.0", "1.1", "2"]);
  expect([...neededVersions(whole, { ...marks, takenBack: "" }, own)].sort()).toEqual(["1", "1.0", "1.1"]);
});

test("a stage has its share of the members, rounded up, at least the fewest, and all of the stage before", () => {
  const positions = Array.from({ length: 10 }, (_, i) => (i + 0.5) / 10);
  const sizes = [
    [0.01, 1, 0],
    [0.01, 3, 0],
    [0.5, 3, 0],
    [0.51, 3, 0],
    [0.1, 1, 0.45],
    [0.1, 99, 0],
    [1, 1, 0],
  ].map(([share, atLeast, before]) => {
    // In another order: the positions are those of members by name.
    const cutoff = cutoffOf(positions.toReversed(), share!, { ...gate, atLeast: atLeast! }, before!);
    return positions.filter((position) => position < cutoff).length;
  });
  expect(sizes).toEqual([1, 3, 5, 6, 4, 10, 10]);
  expect(cutoffOf([], 0.1, gate, 0)).toBeGreaterThanOrEqual(0.1);
  // Members that join the last stage later belong to it, too.
  expect([cutoffOf(positions, 1, gate, 0), cutoffOver(positions, [], 1, gate, 0)]).toEqual([1, 1]);
  expect(cutoffOver(positions, [], 0.1, { ...gate, atLeast: 10 }, 0)).toBe(1);
});

test("of a gateway that lists only some devices, the others come after those", () => {
  const count = { devices: 1000, positions: [0.01, 0.02, 0.03] };
  const members = [0.005, 0.025, 0.5];
  const cutoffs = [0.003, 0.004, 0.005].map((share) => cutoffOver(members, [count], share, gate, 0));
  // Of 0.005, 0.01, 0.02, 0.025 and 0.03, the first four; the fifth may be followed closely by a device that is not listed.
  expect(cutoffs).toEqual([0.0275, 5 / 1003, 6 / 1003]);
  expect(cutoffOver([0.5], [{ devices: 9, positions: [] }], 0.2, gate, 0)).toBe(0.2);
  // Another gateway, which lists all of its devices, changes nothing about that.
  const small = { devices: 1, positions: [0.9] };
  expect(cutoffOver(members, [small, count], 0.005, gate, 0)).toBe(6 / 1004);
});

test("members and devices are in one order", () => {
  const count = { devices: 2, positions: [0.1, 0.3] };
  const inStage = (cutoff: number) => [0.1, 0.2, 0.3, 0.4].filter((position) => position < cutoff).length;
  const sizes = [0.25, 0.5, 0.75, 1].map((share) => inStage(cutoffOver([0.4, 0.2], [count], share, gate, 0)));
  expect(sizes).toEqual([1, 2, 3, 4]);
});

test("of a large pool, about 256 members remember their attempts, the canaries among them", () => {
  const names = Array.from({ length: 5000 }, (_, i) => `n${i}`);
  const remembering = names.filter((name) => remembersAttempts(plan, name, names.length));
  expect(Math.abs(remembering.length - 256)).toBeLessThan(40);
  const others = names.filter((name) => !remembering.includes(name)).map((name) => shareOf(plan.id, name));
  expect(Math.max(...remembering.map((name) => shareOf(plan.id, name)))).toBeLessThan(Math.min(...others));
  expect(names.every((name) => remembersAttempts(plan, name, 256))).toBe(true);
});

test("a remembered attempt of a peer is checked", () => {
  const attempt = { version: "2", before: "1", failures: 3 };
  expect(readAttempt({ ...attempt, more: 1 })).toEqual(attempt);
  expect(readAttempt({ ...attempt, failures: 0 })?.failures).toBe(0);
  for (const wrong of [{ version: "" }, { before: 1 }, { failures: -1 }, { failures: 0.5 }])
    expect(readAttempt({ ...attempt, ...wrong })).toBeUndefined();
  expect([readAttempt(null), readAttempt("x")]).toEqual([undefined, undefined]);
});
