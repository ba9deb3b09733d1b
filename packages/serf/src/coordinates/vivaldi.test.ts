import { Rng } from "@hearsay/core";
import { describe, expect, test } from "vitest";
import { type Coordinate, distanceMs, freshCoordinate, isSound } from "./coordinate.ts";
import { LatencyFilter, Vivaldi } from "./vivaldi.ts";

const maxExtent = 100;

/** A coordinate on the first axis. */
function at(x: number, height: number, error: number, adjustment = 0): Coordinate {
  return { vec: [x, 0, 0, 0, 0, 0, 0, 0], error, adjustment, height };
}

function length(vec: readonly number[]): number {
  return Math.hypot(...vec);
}

/** A new node after the given measurements, each to a different peer. */
function after(...measured: readonly [coordinate: Coordinate, rtt: number][]): Vivaldi {
  const vivaldi = new Vivaldi(new Rng(1));
  for (const [coordinate, rtt] of measured) expect(vivaldi.update(new LatencyFilter(), coordinate, rtt)).toBe(true);
  return vivaldi;
}

describe("one measurement, calculated by hand", () => {
  test("to a peer at the same point: moves in a random direction and keeps the height", () => {
    const { coordinate } = after([freshCoordinate(), 0.1]);
    // Distance 0.00002, relative error 0.9998, weight 0.5: 0.25 * 0.5 * 0.9998 + 1.5 * 0.875.
    expect(coordinate.error).toBeCloseTo(1.437475, 12);
    // (0.1 − (0.0124975 + 0.00002)) / 40.
    expect(coordinate.adjustment).toBeCloseTo(0.0021870625, 12);
    // 0.125 * (0.1 − 0.00002), less the pull of the origin: (0.014704562 / 150)².
    expect(length(coordinate.vec)).toBeCloseTo(0.0124975 - 9.60978e-9, 12);
    expect(coordinate.height).toBe(1e-5);
    expect(
      coordinate.vec.filter((x) => x !== 0),
      "any direction, not an axis",
    ).toHaveLength(8);
  });

  test("to a peer that seems too far: moves towards it, to the minimum height", () => {
    const { coordinate } = after([at(1, 0.01, 0.5), 0.2]);
    expect(coordinate.error, "1.978, but for the limit").toBe(1.5);
    // (0.2 − (0.848123125 + 0.01001)) / 40.
    expect(coordinate.adjustment).toBeCloseTo(-0.016453328125, 12);
    // 0.25 * 0.75 * (1.01001 − 0.2), less (0.135443546 / 150)².
    expect(coordinate.vec[0]).toBeCloseTo(0.151876875 - 8.153313e-7, 11);
    expect(coordinate.vec.slice(1)).toEqual([0, 0, 0, 0, 0, 0, 0]);
    expect(coordinate.height).toBe(1e-5);
  });

  test("to a peer that seems too near: moves away from it, and higher", () => {
    const { coordinate } = after([at(0.01, 0.02, 1.5), 0.2]);
    // 0.25 * 0.5 * (0.2 − 0.03001), away from a peer to the right.
    expect(coordinate.vec[0]).toBeCloseTo(-0.02124875, 6);
    // (0.00001 + 0.02) * 0.02124875 / 0.01 + 0.00001; the origin's pull takes 7e-8.
    expect(coordinate.height).toBeCloseTo(0.04252874875, 6);
    expect(coordinate.height).toBeLessThan(0.04252874875);
  });

  test("from a peer with a small error moves more than from one with a large error", () => {
    const sure = after([at(1, 0.01, 0.1), 0.2]).coordinate.vec[0]!;
    const unsure = after([at(1, 0.01, 1.5), 0.2]).coordinate.vec[0]!;
    expect(sure / unsure).toBeCloseTo(1.5 / 1.6 / 0.5, 4);
  });

  test("of 0 s counts as a microsecond", () => {
    const { coordinate } = after([at(0.001, 1e-5, 0.5), 0]);
    expect(isSound(coordinate)).toBe(true);
    // 0.25 * 0.75 * (0.001 + 0.00002 − 0.000001).
    expect(coordinate.vec[0]).toBeCloseTo(0.0001910625, 9);
  });
});

describe("a refused measurement has no effect", () => {
  test.each([-1e-9, 10.000_001, Number.NaN, Number.POSITIVE_INFINITY])("with a round-trip time of %d s", (rtt) => {
    const vivaldi = after([at(0.5, 0.1, 1), 0.1]);
    const before = vivaldi.coordinate;
    const latencies = new LatencyFilter();
    expect(vivaldi.update(latencies, at(1, 0.1, 1), rtt)).toBe(false);
    expect(vivaldi.coordinate).toEqual(before);
    expect(latencies.add(3), "it was not noted either").toBe(3);
  });

  test("with an invalid coordinate", () => {
    const vivaldi = after([at(0.5, 0.1, 1), 0.1]);
    const before = vivaldi.coordinate;
    for (const coordinate of [{ ...at(1, 1, 1), vec: [1] }, at(Number.NaN, 1, 1), at(0, 1e9, 1), at(0, 1, 9)]) {
      expect(vivaldi.update(new LatencyFilter(), coordinate, 0.1)).toBe(false);
    }
    expect(vivaldi.coordinate).toEqual(before);
  });

  test("except at the limits, which are accepted", () => {
    expect(after([at(0, 0.1, 1), 0], [at(0, 0.1, 1), 10]).resets).toBe(0);
  });
});

test("a returned coordinate does not change with later updates", () => {
  const vivaldi = after([at(0.5, 0.1, 1), 0.1]);
  const shown = vivaldi.coordinate;
  const copy = structuredClone(shown);
  expect(vivaldi.coordinate).toBe(shown);
  vivaldi.update(new LatencyFilter(), at(0.7, 0.1, 1), 0.1);
  expect(shown).toEqual(copy);
  expect(vivaldi.coordinate).not.toEqual(copy);
});

test("the latency filter returns the median of the last three times; of two, the larger", () => {
  const latencies = new LatencyFilter();
  expect([0.1, 0.3, 0.2, 0.9, 0.9, 0.1, 0.1].map((time) => latencies.add(time))).toEqual([
    0.1, 0.3, 0.2, 0.3, 0.9, 0.9, 0.1,
  ]);
});

test("the latency filter for all orders of up to six times", () => {
  const rng = new Rng(3);
  for (let round = 0; round < 500; round++) {
    const latencies = new LatencyFilter();
    const times: number[] = [];
    for (let i = 0; i < 6; i++) {
      times.push(rng.below(4));
      const last = times.slice(-3).sort((a, b) => a - b);
      expect(latencies.add(times.at(-1)!)).toBe(last[Math.floor(last.length / 2)]);
    }
  }
});

test("the adjustment covers the last twenty measurements", () => {
  // The peer's error is tiny, so the node hardly moves, and each measurement is twice the distance of the coordinates.
  const vivaldi = new Vivaldi(new Rng(1));
  const latencies = new LatencyFilter();
  const peer = at(0.05, 0.01, 1.5);
  const misses: number[] = [];
  for (let i = 0; i < 50; i++) {
    vivaldi.update(latencies, peer, 0.1);
    // Gravity is applied afterwards, but here it moves the node by less than a microsecond.
    misses.push(0.1 - rawOf(vivaldi.coordinate, peer));
    const expected = misses.slice(-20).reduce((a, b) => a + b, 0) / 40;
    expect(vivaldi.coordinate.adjustment).toBeCloseTo(expected, 5);
  }
});

function rawOf(a: Coordinate, b: Coordinate): number {
  return Math.hypot(...a.vec.map((x, i) => x - b.vec[i]!)) + a.height + b.height;
}

test("coordinates converge to the measured round-trip times", () => {
  const nodes = [0, 1, 2].map((i) => after([at(i + 1, 0.01, 1), 0.01]));
  const filters = nodes.map(() => nodes.map(() => new LatencyFilter()));
  // A triangle of 30, 40 and 50 ms.
  const rtts = [
    [0, 0.03, 0.04],
    [0.03, 0, 0.05],
    [0.04, 0.05, 0],
  ];
  for (let round = 0; round < 300; round++) {
    for (const [i, vivaldi] of nodes.entries()) {
      const j = (i + 1 + (round % 2)) % 3;
      vivaldi.update(filters[i]![j]!, nodes[j]!.coordinate, rtts[i]![j]!);
    }
  }
  for (const [i, j] of [
    [0, 1],
    [0, 2],
    [1, 2],
  ] as const) {
    const estimated = distanceMs(nodes[i]!.coordinate, nodes[j]!.coordinate);
    expect(Math.abs(estimated / (rtts[i]![j]! * 1000) - 1), `${i} to ${j}: ${estimated} ms`).toBeLessThan(0.02);
  }
});

test("a coordinate that leaves its range is reset, which is counted", () => {
  const vivaldi = after([at(1, 0.01, 1), 0.1]);
  const { vec } = vivaldi.coordinate;
  // The adjustment makes the peer seem close, and its height makes the node rise out of range when it is pushed away.
  const tower: Coordinate = {
    vec: vec.map((x, i) => x + (i === 0 ? 1e-5 : 0)),
    error: 0,
    adjustment: -95,
    height: 99,
  };
  expect(vivaldi.update(new LatencyFilter(), tower, 10)).toBe(true);
  expect(vivaldi.coordinate).toEqual(freshCoordinate());
  expect(vivaldi.resets).toBe(1);
  expect(vivaldi.update(new LatencyFilter(), at(1, 0.01, 1), 0.1)).toBe(true);
  expect(vivaldi.resets).toBe(1);
});

test("for any peer coordinates and any times, all numbers stay finite and in range", () => {
  const rng = new Rng(11);
  /** Mostly the limits of the ranges, and values beyond them. */
  const number = (): number => {
    const extremes = [
      0,
      -0,
      1e-320,
      1e-9,
      1e-5,
      1.5,
      maxExtent,
      -maxExtent,
      1e300,
      -1e300,
      Number.NaN,
      Number.POSITIVE_INFINITY,
    ];
    return rng.below(3) === 0 ? extremes[rng.below(extremes.length)]! : (rng.float() - 0.5) * 10 ** (rng.below(8) - 4);
  };
  let taken = 0;
  for (let round = 0; round < 300; round++) {
    const vivaldi = new Vivaldi(new Rng(round));
    const peers = Array.from({ length: 4 }, () => new LatencyFilter());
    for (let i = 0; i < 200; i++) {
      const height = Math.abs(number());
      const vec = Array.from({ length: 8 }, () =>
        rng.below(20) === 0 ? number() : (rng.float() - 0.5) * 2 * maxExtent,
      );
      const other = { vec, error: Math.abs(number()), adjustment: number(), height };
      if (vivaldi.update(peers[rng.below(4)]!, other, number() * 10)) {
        taken++;
        expect(isSound(vivaldi.coordinate)).toBe(true);
        expect(Number.isFinite(distanceMs(vivaldi.coordinate, other))).toBe(true);
      }
    }
  }
  expect(taken).toBeGreaterThan(3000);
});
