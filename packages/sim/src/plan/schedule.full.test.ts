import { describe, expect, test } from "vitest";
import { Schedule } from "./schedule.ts";
import { type SpreadInputs, spread } from "./spread.ts";

const lan: SpreadInputs = {
  n: 1000,
  gossipNodes: 3,
  gossipIntervalMs: 200,
  probeIntervalMs: 1000,
  transmitLimit: 16,
  loss: 0,
  latencyMs: 0.5,
};

const stepMs = 0.2;

function whole(inputs: SpreadInputs, step = stepMs): Schedule {
  const schedule = new Schedule(inputs, step);
  schedule.reach(Number.POSITIVE_INFINITY);
  return schedule;
}

describe("a schedule", () => {
  test("gives identical results whether ages are requested in steps or at once", () => {
    const slow = new Schedule(lan, stepMs);
    for (let age = 0; age < 8000; age++) {
      const before = slow.ages.length;
      slow.reach(age);
      // No packets may be added below an age that was already requested.
      if (before > 0 && slow.ages.length > before) expect(slow.ages[before]!).toBeGreaterThan(slow.ages[before - 1]!);
    }
    const all = whole(lan);
    expect(slow.ages).toEqual(all.ages);
    expect(slow.packets).toEqual(all.packets);
  });

  test.each([
    [lan, stepMs],
    [{ ...lan, transmitLimit: 7, gossipNodes: 1 }, stepMs],
    [{ ...lan, latencyMs: 3000 }, 3],
    [{ ...lan, transmitLimit: 400, gossipIntervalMs: 5, latencyMs: 700 }, 0.7],
  ])("every transmission arrives once: %j", (inputs, step) => {
    const sum = whole(inputs, step).packets.reduce((all, packets) => all + packets, 0);
    expect(sum / inputs.transmitLimit).toBeCloseTo(1, 1);
  });

  test("computes only the requested part of seven hundred transmissions", () => {
    const schedule = new Schedule({ ...lan, transmitLimit: 700, gossipNodes: 1 }, stepMs);
    schedule.reach(3000);
    expect(schedule.ages.at(-1)!).toBeLessThan(6000);
    expect(schedule.lifeMs).toBeGreaterThan(50_000);
  });
});

test("a retransmit multiplier of a hundred spreads like one of sixteen, and reaches all members", () => {
  const [some, many] = [112, 700].map((transmitLimit) => spread({ ...lan, n: 1_000_000, transmitLimit }));
  expect(many!.everyoneMs(0.5)).toBe(some!.everyoneMs(0.5));
  expect(many!.missed() * 1e6).toBeLessThan(1e-6);
});

test("with delays of seconds, each hop takes one delay, whatever the interval", () => {
  const half = [1, 200].map(
    (gossipIntervalMs) => spread({ ...lan, gossipIntervalMs, latencyMs: 10_000 }).shareMs(0.5)!,
  );
  for (const ms of half) {
    expect(ms).toBeGreaterThan(2 * 10_000);
    expect(ms).toBeLessThan(6 * 10_000);
  }
});

test("finer steps change little when delays are long", () => {
  const withSteps = (steps: number) => spread({ ...lan, latencyMs: 2000, steps });
  const [coarse, fine] = [withSteps(1000), withSteps(3000)];
  expect(coarse.shareMs(0.5)! / fine.shareMs(0.5)!).toBeCloseTo(1, 2);
  expect(coarse.meanEveryoneMs() / fine.meanEveryoneMs()).toBeCloseTo(1, 2);
});
