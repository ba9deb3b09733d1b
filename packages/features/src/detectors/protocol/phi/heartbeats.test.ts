import { expect, test } from "vitest";
import { heartbeatDefaults, phiOf, usesPhiFromStart } from "./heartbeats.ts";

test("the defaults of each failure detector, and what a setting changes", () => {
  const rare = { heartbeatIntervalMs: 1000 };
  expect([heartbeatDefaults("swim"), heartbeatDefaults("cut"), heartbeatDefaults("phi")]).toEqual([
    rare,
    rare,
    {
      ...rare,
      gossipIntervalMs: 200,
      gossipNodes: 3,
      heartbeatSpread: "gossip",
      heartbeatMult: 2,
      heartbeatBudgetPerSecond: 64,
    },
  ]);
  const phi = { model: "exponential", acceptablePauseMs: 0, suspectPhi: 2, maxSuspectPhi: 4, raisePhi: 0.5 };
  expect([phiOf("swim"), phiOf("swim", { suspectPhi: 3 }), phiOf("phi")]).toEqual([{}, { suspectPhi: 3 }, phi]);
  expect(phiOf("phi", { suspectPhi: 8, raisePhi: 1 })).toEqual({
    ...phi,
    suspectPhi: 8,
    maxSuspectPhi: 16,
    raisePhi: 1,
  });
});

test("phi accrual is used from the start if it decides, or if a setting says so", () => {
  const uses = [{}, { detector: "phi" }, { detector: "cut" }, { usesPhi: true }, { detector: "phi", usesPhi: false }];
  expect(uses.map((settings) => usesPhiFromStart(settings as object))).toEqual([false, true, false, true, false]);
});
