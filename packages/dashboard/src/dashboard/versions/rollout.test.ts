import { expect, test } from "vitest";
import { healthText, phaseText, type Rollout } from "./rollout.ts";

const none = { healthy: 0, unhealthy: 0, pending: 0, failed: 0 };

test.each([
  [0, "rolled back, stage 1 of 1 (100 %)", "0 still on 2"],
  [3, "rollback incomplete, stage 1 of 1 (100 %)", "3 still on 2"],
])("a rollback that leaves %i silent devices on the new version", (remaining, phase, health) => {
  const rollout: Rollout = {
    name: "firmware",
    version: "2",
    phase: "back",
    time: "",
    stages: [1],
    stage: 1,
    healthy: 0.99,
    forMs: 3_600_000,
    atLeast: 3,
    members: none,
    versions: [],
    devices: { ...none, versions: [], problems: [], isLearning: false, remaining },
  };
  expect([phaseText(rollout), healthText(rollout)]).toEqual([phase, health]);
});
