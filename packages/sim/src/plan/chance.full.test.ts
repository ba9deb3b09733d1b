import { describe, expect, test } from "vitest";
import { SwimPool } from "../pools/swim-pool.ts";
import { latencySigma, normalQuantile } from "../world/latency.ts";
import { chanceWithin, delayQuantileMs, normalShare, probeChances } from "./chance.ts";
import { health } from "./health.ts";
import { planInputs } from "./inputs.ts";

test("the normal distribution and its inverse agree", () => {
  for (const share of [0.001, 0.03, 0.5, 0.9, 0.999]) expect(normalShare(normalQuantile(share))).toBeCloseTo(share, 6);
});

test("round trips: chance and quantile agree, and a single delay matches the network's", () => {
  expect(chanceWithin(1, 0.5, 0.5)).toBeCloseTo(0.5, 6);
  expect(chanceWithin(2, delayQuantileMs(2, 40, 0.99), 40)).toBeCloseTo(0.99, 6);
  expect(chanceWithin(2, 0, 40)).toBe(0);
});

describe("a probe of a healthy member", () => {
  test("matches SWIM's formula when packets are either lost or in time", () => {
    const q = 0.9;
    const inputs = planInputs(100, { loss: 0.1, config: { streamPings: false } });
    const { suspected, packetsFail } = probeChances(inputs);
    expect(packetsFail).toBeCloseTo((1 - q ** 2) * (1 - q ** 4) ** 3, 9);
    expect(suspected).toBe(packetsFail);
  });

  test("never fails without loss; with loss, the ping on a stream helps most", () => {
    expect(probeChances(planInputs(100)).suspected).toBe(0);
    const { suspected, packetsFail, stream } = probeChances(planInputs(100, { loss: 0.02 }));
    // A lost SYN or its answer costs a second, which is more than remains; a lost ping or ack does not.
    expect(stream).toBeCloseTo(0.98 ** 2 * (1 - 0.02 ** 2) ** 2, 2);
    expect(suspected).toBeCloseTo(packetsFail * (1 - stream), 12);
  });

  test("late answers count as lost", () => {
    expect(probeChances(planInputs(100, { latencyMs: 300 })).direct).toBeLessThan(0.4);
    expect(probeChances(planInputs(100, { latencyMs: 300 })).suspected).toBeGreaterThan(0.1);
  });

  test.each([true, false])("fails as often as in the simulator, stream pings %s", (streamPings) => {
    // No health score extends the probes, and no suspicion causes some.
    const inputs = planInputs(40, { loss: 0.3, config: { streamPings, awarenessMaxMult: 1, buddy: false } });
    const pool = new SwimPool({
      seed: 7,
      size: 40,
      fidelity: "objects",
      // No member is declared dead in this time.
      config: { ...inputs.config, suspicionMult: 1000 },
      network: { loss: 0.3, latency: { kind: "lognormal", medianMs: inputs.latencyMs, sigma: latencySigma } },
    });
    pool.addConverged(40);
    pool.world.run(120_000);
    const chances = probeChances(inputs);
    const failed = pool.nodes.reduce((sum, { machine }) => sum + machine.counters.probesFailed, 0);
    const begun = pool.nodes.reduce((sum, { machine }) => sum + machine.counters.probes, 0);
    expect(begun / 40 / 120).toBeCloseTo(health(inputs).probes, 1);
    const expected = begun * chances.suspected;
    expect(Math.abs(failed - expected)).toBeLessThan(4 * Math.sqrt(expected) + 0.05 * expected);
  });
});
