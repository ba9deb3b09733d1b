import { Swim, type SwimOptions } from "@hearsay/core";
import { expect, test } from "vitest";
import { runSwarm, type SwarmOptions } from "./swarm.ts";
import type { Fault } from "./swarm-faults.ts";
import { minimiseSwarm } from "./swarm-minimise.ts";

/** One node builds packets that are too large, once it has much to send. */
function broken(options: SwimOptions): Swim {
  const isBroken = options.name === "node-03";
  return new Swim(isBroken ? { ...options, config: { ...options.config, maxPacketBytes: 4000 } } : options);
}

const cause: Fault = { kind: "broadcast", at: 1500, node: 3, count: 20, bytes: 300 };
const faults: readonly Fault[] = [
  { kind: "meta", at: 500, node: 6, bytes: 40 },
  { kind: "partition", at: 1000, until: 1200, groups: [[7], [0, 1]] },
  cause,
  { kind: "one-way", at: 1600, until: 1700, from: 1, to: 7 },
];
const settings = {
  nodes: 8,
  profile: "local",
  config: {},
  fidelity: "objects",
  converged: true,
  breakMs: 2500,
} as const;
const options: SwarmOptions = { seed: 1, machine: broken, faults, settings };

test("leaves the one fault that causes a violation, in the smallest pool that has its member", () => {
  const failed = runSwarm(options);
  const { result, runs } = minimiseSwarm(options, failed, 50);
  expect(result.faults).toEqual([cause]);
  expect(result.settings).toEqual({ ...failed.settings, nodes: 5 });
  expect(result.violations[0]!.checker).toBe("packet-sizes");
  expect(runs).toBeLessThan(12);
  // Broken off early, it still returns a run that fails.
  const early = minimiseSwarm(options, failed, 4);
  expect(early).toMatchObject({ runs: 4, result: { faults: [cause], settings: { nodes: 8 } } });
  expect(early.result.violations[0]!.checker).toBe("packet-sizes");
});

test("has nothing to do for a run without a violation", () => {
  const { machine: _, ...sound } = options;
  const passed = runSwarm({ ...sound, settings: { ...settings, machines: "swim" } });
  expect(minimiseSwarm(sound, passed, 50)).toEqual({ result: passed, runs: 0 });
});
