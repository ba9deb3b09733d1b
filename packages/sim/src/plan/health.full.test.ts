import { describe, expect, test } from "vitest";
import { SwimPool } from "../pools/swim-pool.ts";
import { latencySigma } from "../world/latency.ts";
import { bandwidth } from "./bandwidth.ts";
import { probeChances } from "./chance.ts";
import { health } from "./health.ts";
import { type PlanInputs, planInputs } from "./inputs.ts";
import { mistakes } from "./mistakes.ts";

const size = 60;

/** A pool with these inputs that has reached its steady state. */
function settled(inputs: PlanInputs, seed = 7): SwimPool {
  const { config, loss, latencyMs, nodes } = inputs;
  const latency = { kind: "lognormal", medianMs: latencyMs, sigma: latencySigma } as const;
  const pool = new SwimPool({
    seed,
    size: nodes,
    fidelity: "objects",
    config: { ...config, suspicionMult: 1000 },
    network: { loss, latency },
  });
  pool.addConverged(nodes);
  pool.world.run(60_000);
  return pool;
}

type Counter = "probes" | "probesFailed";
const sum = (pool: SwimPool, key: Counter) => pool.nodes.reduce((all, { machine }) => all + machine.counters[key], 0);

test("health scores stay at 0 without loss, or when 0 is the highest score", () => {
  expect(health(planInputs(100))).toEqual({ score: 0, probes: 1, suspicions: 0 });
  const inputs = planInputs(100, { loss: 0.3, config: { awarenessMaxMult: 1 } });
  const { packetsFail, suspected } = probeChances(inputs);
  const { score, probes, suspicions } = health(inputs);
  expect(score).toBe(0);
  expect(probes).toBeCloseTo(1 / (1 + packetsFail / 2), 12);
  expect(suspicions).toBeCloseTo(suspected * probes, 12);
});

/** Probes and failed probes of one member per second. Five runs are averaged, because single runs differ by about 10 %. */
function probeRates(inputs: PlanInputs) {
  const seeds = [7, 8, 9, 10, 11];
  const memberSeconds = size * 120 * seeds.length;
  const rates = { probes: 0, failed: 0 };
  for (const seed of seeds) {
    const pool = settled(inputs, seed);
    const before = { probes: sum(pool, "probes"), failed: sum(pool, "probesFailed") };
    pool.world.run(120_000);
    rates.probes += (sum(pool, "probes") - before.probes) / memberSeconds;
    rates.failed += (sum(pool, "probesFailed") - before.failed) / memberSeconds;
  }
  return rates;
}

describe.each([0.2, 0.3])("loss %d", (loss) => {
  test.each([true, false])("gives the simulator's rates of probes and suspicions, nacks %s", (nacks) => {
    const inputs = planInputs(size, { loss, config: { nacks, streamPings: false, buddy: false } });
    const { probes, failed } = probeRates(inputs);
    const predicted = health(inputs);
    expect(Math.abs(probes / predicted.probes - 1)).toBeLessThan(0.12);
    expect(Math.abs(failed / predicted.suspicions - 1)).toBeLessThan(0.12);
  });

  test("missing nacks slow probers down and reduce suspicions", () => {
    const of = (nacks: boolean) => health(planInputs(size, { loss, config: { nacks, streamPings: false } }));
    expect(of(true).score).toBeGreaterThan(1.5 * of(false).score);
    expect(of(true).probes).toBeLessThan(of(false).probes);
    expect(of(true).suspicions).toBeLessThan(of(false).suspicions);
  });
});

/** Packets that a member sends per second at 20 % loss. */
function packetRates(config: Partial<PlanInputs["config"]>, seconds: number) {
  const inputs = planInputs(size, { loss: 0.2, config: { ...config, buddy: false } });
  const pool = settled(inputs);
  const packets = () => pool.nodes.reduce((all, { traffic }) => all + traffic.packetsSent, 0);
  const before = packets();
  pool.world.run(1000 * seconds);
  return { measured: (packets() - before) / size / seconds, planned: bandwidth(inputs).packetsPerSecond };
}

test.each([true, false])("gives the simulator's packets, nacks %s", (nacks) => {
  const { measured, planned } = packetRates({ nacks }, 60);
  expect(Math.abs(measured / planned - 1)).toBeLessThan(0.2);
});

test("gives the packets that nacks add", () => {
  // At the default interval, gossip varies between seeds by several times the number of nacks. Rare gossip has a constant rate.
  const config = { gossipIntervalMs: 5000, awarenessMaxMult: 1 };
  const on = packetRates({ ...config, nacks: true }, 600);
  const off = packetRates({ ...config, nacks: false }, 600);
  expect(Math.abs((on.measured - off.measured) / (on.planned - off.planned) - 1)).toBeLessThan(0.4);
  const planned = [true, false].map((nacks) => bandwidth(planInputs(size, { loss: 0.2, config: { nacks } })));
  expect(planned[0]!.packetsPerSecond).toBeGreaterThan(planned[1]!.packetsPerSecond);
});

describe("the buddy system", () => {
  // Few transmissions, so that gossip alone often does not reach the suspect.
  const inputs = (buddy: boolean) =>
    planInputs(size, {
      loss: 0.3,
      config: { buddy, retransmitMult: 1, gossipNodes: 1, streamPings: false, awarenessMaxMult: 1 },
    });

  test("without its pings, the suspect learns of the suspicion only by gossip (Lifeguard, IV-C)", () => {
    // Two transmissions by each member, of which 70 % arrive.
    expect(mistakes(inputs(false)).unheard).toBeCloseTo(Math.exp(-0.7 * 2), 12);
    expect(mistakes(inputs(true)).unheard).toBeLessThan(mistakes(inputs(false)).unheard / 1000);
    expect(mistakes(inputs(true)).deathsPerMemberDay).toBeLessThan(mistakes(inputs(false)).deathsPerMemberDay);
    expect(mistakes(planInputs(size, { config: { buddy: false } })).deathsPerMemberDay).toBe(0);
  });

  test("makes fewer suspicions go unnoticed, also in the simulator", () => {
    const unheard = [true, false].map((buddy) => {
      // Long enough for pings to arrive, and no push/pull that could inform the suspect instead.
      const planned = inputs(buddy);
      const pool = settled({ ...planned, config: { ...planned.config, pushPullIntervalMs: 0 } });
      const refuted = pool.nodes.reduce((all, { machine }) => all + machine.counters.refutations, 0);
      return 1 - refuted / sum(pool, "probesFailed");
    });
    expect(unheard[0]!).toBeLessThan(unheard[1]!);
  });
});
