import { expect, test } from "vitest";
import { remembersAttempts } from "./attempt.ts";
import { countMembers } from "./departures.ts";
import type { Plan } from "./plan.ts";

const plan: Plan = { id: "a", version: "2", stages: [1], gate: { healthy: 0.99, forMs: 300_000, atLeast: 1 } };
const marks = { stage: 0, cutoff: 1, isComplete: false, isPaused: false };
const report = { version: "2", health: "healthy", rollout: plan.id } as const;

test.each([100, 1000, 4000])("the last stage of %i members tolerates the departure of less than half", (members) => {
  const names = Array.from({ length: members }, (_, i) => `member-${i}`);
  const hasLost = (share: number) => {
    const departed = names.slice(0, share * members).filter((name) => remembersAttempts(plan, name, members));
    const staying = names.slice(share * members).map((name) => ({ name, isReachable: true, report }));
    const turnover = { stage: 0, members, departed: 0, othersLeft: 0 };
    return countMembers(plan, marks, staying, departed.length, turnover).left > 0;
  };
  expect([0.45, 0.5].map(hasLost)).toEqual([false, true]);
});
