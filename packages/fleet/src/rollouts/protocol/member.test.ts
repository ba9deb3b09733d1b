import { expect, test } from "vitest";
import { countStage, type Report, readReport, wantedVersion } from "./member.ts";
import { type Marks, type Plan, readPlan } from "./plan.ts";
import { shareOf } from "./share.ts";

const gate = { healthy: 1, forMs: 0, atLeast: 1 };
const plan: Plan = { id: "b", version: "2", from: "1", revoked: ["1.9"], stages: [0.1, 1], gate };
const running: Marks = { stage: 0, cutoff: 0.1, isComplete: false, isPaused: false };
const phases = {
  running,
  paused: { ...running, isPaused: true },
  complete: { ...running, isComplete: true },
  stopped: { ...running, isPaused: true, stopped: "" },
  back: { ...running, isComplete: true, stopped: "", takenBack: "" },
};
const has = (version: string, more: Partial<Report> = {}): Report => ({ version, health: "healthy", ...more });

test.each([
  // A member of the stage, one outside it, and the version that each should have in every phase.
  ["has the old version", has("1"), { running: "2", complete: "2" }, {}],
  [
    "has the new one",
    has("2", { rollout: "b", before: "1.1" }),
    { running: "2", complete: "2", back: "1.1" },
    { back: "1.1" },
  ],
  [
    "has the new one from an earlier roll-out",
    has("2", { rollout: "a", before: "1.1" }),
    { running: "2", complete: "2", back: "1.1" },
    { back: "1.1" },
  ],
  ["has started with the new one", has("2"), { running: "2", complete: "2", back: "1" }, { back: "1" }],
  [
    "has failed to apply it",
    has("1.1", { target: "2", health: "unhealthy", rollout: "b", before: "1.1" }),
    { running: "2", complete: "2", back: "1.1" },
    { back: "1.1" },
  ],
  [
    "was away when an earlier one was rolled back",
    has("1.9", { rollout: "a", before: "1.8" }),
    { running: "2", paused: "1.8", complete: "2", back: "1.8" },
    { running: "1.8", paused: "1.8", complete: "1.8", back: "1.8" },
  ],
  [
    "has the new one in place of one that was rolled back",
    has("2", { rollout: "b", before: "1.9" }),
    { running: "2", complete: "2", back: "1" },
    { back: "1" },
  ],
  ["has gone back", has("1", { rollout: "b", before: "1" }), { running: "2", complete: "2", back: "1" }, { back: "1" }],
])("a member that %s", (_, own, inStage, outside) => {
  const wanted = (position: number) =>
    Object.fromEntries(
      Object.entries(phases).flatMap(([phase, marks]) => {
        const version = wantedVersion(plan, marks, position, own);
        return version === undefined ? [] : [[phase, version]];
      }),
    );
  expect(wanted(0.05)).toEqual(inStage);
  expect(wanted(0.5)).toEqual(outside);
});

test("each member of a stage is counted once", () => {
  const names = Array.from({ length: 50 }, (_, index) => `n${index}`).sort((a, b) => shareOf("b", a) - shareOf("b", b));
  const cutoff = shareOf("b", names[7]!) + 1e-9;
  const reports: [boolean, Report][] = [
    [true, has("2")],
    [true, has("2", { health: "unhealthy" })],
    [true, has("1", { target: "2", health: "unhealthy" })],
    [true, has("1", { target: "2", health: "applying" })],
    [true, has("1")],
    [false, has("1", { target: "2", health: "applying" })],
    [false, has("1")],
    [false, has("2", { rollout: "a", before: "1" })],
  ];
  const participants = names.map((name, index) => {
    const [isReachable, report] = reports[index] ?? [index % 2 === 0, has("1")];
    return { name, isReachable, report };
  });
  const others = names.slice(8).filter((_, index) => (index + 8) % 2 === 0).length;
  expect(countStage(plan, cutoff, participants)).toEqual({
    healthy: 1,
    unhealthy: 2,
    pending: 2,
    lost: 1,
    away: 2,
    others,
    othersAway: 42 - others,
  });
});

test("reports and plans of peers are checked", () => {
  expect(readReport({ version: "1", health: "healthy", target: 5, extra: 1 })).toEqual(has("1"));
  for (const wrong of [null, 1, {}, { version: "", health: "healthy" }, { version: "1", health: "good" }])
    expect(readReport(wrong)).toBeUndefined();
  const aggregate = { name: "errors", most: 0.1 };
  for (const sound of [plan, { ...plan, isFile: true }, { ...plan, gate: { ...gate, aggregate } }])
    expect(readPlan(JSON.parse(JSON.stringify(sound)))).toEqual(sound);
  for (const wrong of [
    { id: "a/b" },
    { version: 2 },
    { from: "" },
    { stages: [] },
    { stages: [0.5, 0.5] },
    { stages: [1.1] },
    { gate: null },
    { gate: { ...gate, healthy: 0 } },
    { gate: { ...gate, aggregate: { name: "errors" } } },
  ])
    expect(readPlan({ ...plan, ...wrong }), JSON.stringify(wrong)).toBeUndefined();
});
