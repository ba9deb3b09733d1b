/** Random fault scenarios of the simulator: some dozens of seeds, and those that once found a bug. */

import { describe, expect, it } from "vitest";
import { runSwarm, type SwarmOptions, type SwarmResult } from "../machine-swarm/swarm.ts";
import { type Fault, faultKinds } from "../machine-swarm/swarm-faults.ts";
import { fixedSeeds } from "../seeds.ts";
import { fullOnly, isFullTier } from "../tiers.ts";
import kept from "./swarm-seeds.json" with { type: "json" };

/** The violations of a run, as text. */
function told({ violations }: SwarmResult): string[] {
  return violations.map(({ checker, at, node, message, trace }) =>
    [`${checker} at ${(at / 1000).toFixed(1)} s on ${node}: ${message}`, ...trace].join("\n"),
  );
}

// The checkers hold the upper bounds, such as the time until all nodes agree.
describe("random seeds", () => {
  const small = { nodes: [5, 12] } as const;

  it.each(Array.from({ length: isFullTier ? 24 : 6 }, (_, i) => 1000 + i))("seed %i, up to 12 members", (seed) => {
    const result = runSwarm({ seed, ...small });
    expect(told(result)).toEqual([]);
    expect(result.agreedAfterMs).toBeGreaterThan(0);
  });

  it("seed 2003, up to 50 members", () => {
    expect(told(runSwarm({ seed: 2003, nodes: [30, 50] }))).toEqual([]);
  });

  it.each([1, ...fullOnly(2, 3, 4)])("seed %i, Hearsay nodes", (seed) => {
    const result = runSwarm({ seed, ...small, machines: "hearsay" });
    expect(told(result)).toEqual([]);
    expect(result.agreedAfterMs).toBeGreaterThan(0);
  });

  it.each([
    ["swim", []],
    ["hearsay", ["stop", "resets"]],
  ] as const)("generate every kind of fault: %s", (machines, more) => {
    const kinds = new Set<Fault["kind"]>();
    for (let seed = 1; seed <= 100 && kinds.size < faultKinds.length + more.length; seed++) {
      const { faults } = runSwarm({ seed, nodes: [5, 5], machines, settings: { breakMs: 0 } });
      for (const { kind } of faults) kinds.add(kind);
    }
    expect([...kinds].sort()).toEqual([...faultKinds, ...more].sort());
  });
});

describe("seeds that once found a bug", () => {
  fixedSeeds();

  it.each(kept)("seed $seed: $story", ({ seed, options }) => {
    expect(told(runSwarm({ seed, ...(options as Partial<SwarmOptions>) }))).toEqual([]);
  });
});

describe("a seed", () => {
  it("gives the same history each time, and another seed another one", () => {
    const runs = [6, 6, 7].map((seed) => runSwarm({ seed, nodes: [5, 9] }));
    expect(runs[1]).toEqual(runs[0]);
    expect(runs[2]!.digest).not.toBe(runs[0]!.digest);
  });

  it.each([6, 7])("gives the same history with both fidelities: %i", (seed) => {
    const [bytes, objects] = (["bytes", "objects"] as const).map((fidelity) =>
      runSwarm({ seed, nodes: [5, 9], fidelity }),
    );
    expect(objects!.digest).toBe(bytes!.digest);
    expect(objects!.events).toBe(bytes!.events);
    expect(objects!.agreedAfterMs).toBe(bytes!.agreedAfterMs);
  });
});
