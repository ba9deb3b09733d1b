import { Rng } from "@hearsay/core";
import fc from "fast-check";
import { describe, expect, it, test } from "vitest";
import { PhiDetector } from "./phi.ts";
import { phiDefaults } from "./phi-config.ts";
import { deviationsForPhi, phiOfExponential, phiOfNormal } from "./phi-tail.ts";
import { IntervalWindows } from "./phi-window.ts";

describe("the normal tail", () => {
  // Reference values of -log10(erfc(z / sqrt 2) / 2), from the complementary distribution in 40 digits.
  it.each([
    [0, 0.3010299956639812],
    [1, 0.7995455414919705],
    [2, 1.643016080140937],
    [3, 2.869699035929369],
    [6, 9.005864327476704],
    [10, 23.118053405486076],
    [20, 88.56009534307559],
    [38, 315.5397897039625],
    [50, 544.9663358619966],
  ])("is correct at %d deviations", (z, phi) => {
    expect(phiOfNormal(z) / phi).toBeCloseTo(1, 12);
  });

  it("keeps its precision where the tail is close to 1", () => {
    // P(Z > -8) = 1 - 6.22096e-16.
    expect(phiOfNormal(-8) * Math.LN10).toBeCloseTo(6.22096057427e-16, 24);
  });

  it("grows continuously, far beyond the underflow of the tail", () => {
    let before = phiOfNormal(-10);
    for (let z = -9.99; z < 60; z += 0.01) {
      const phi = phiOfNormal(z);
      expect(phi).toBeGreaterThanOrEqual(before);
      expect(phi - before).toBeLessThan(0.3);
      before = phi;
    }
    expect(phiOfNormal(1e4)).toBeGreaterThan(2e7);
  });

  it("reaches the published values at 1.28, 3.09, 4.26 and 5.61 deviations", () => {
    const wanted = [1.2816, 3.0902, 4.2649, 5.612];
    [1, 3, 5, 8].forEach((phi, i) => {
      expect(deviationsForPhi(phi)).toBeCloseTo(wanted[i]!, 3);
    });
    expect(phiOfExponential(18.42)).toBeCloseTo(8, 2);
  });

  it("is reversed by its inverse", () => {
    fc.assert(
      fc.property(fc.double({ min: 0.01, max: 900, noNaN: true }), (phi) => {
        expect(phiOfNormal(deviationsForPhi(phi)) / phi).toBeCloseTo(1, 9);
      }),
    );
  });
});

describe("the window", () => {
  it("has the exact mean and deviation of its latest intervals, after any number", () => {
    fc.assert(
      fc.property(
        fc.integer({ min: 2, max: 12 }),
        fc.array(fc.integer({ min: 0, max: 4_000_000 }), { minLength: 1, maxLength: 200 }),
        (length, eighths) => {
          const windows = new IntervalWindows(length);
          windows.grow(2);
          for (const interval of eighths) windows.push(1, interval / 8);
          const kept = eighths.slice(-length);
          const mean = kept.reduce((sum, x) => sum + x, 0) / kept.length;
          const square = kept.reduce((sum, x) => sum + x * x, 0) / kept.length;
          expect(windows.mean(1)).toBe(mean / 8);
          expect(windows.deviation(1)).toBe(Math.sqrt(Math.max(0, square - mean * mean)) / 8);
          expect(windows.count(0)).toBe(0);
        },
      ),
    );
  });
});

describe("a member's phi", () => {
  it("is low while heartbeats are regular, and passes the threshold at the predicted time after the last one", () => {
    const detector = new PhiDetector();
    const now = heartbeats(detector, "a", 200, 1_000);
    expect(detector.suspected("a", now + 1_000)).toBe(false);
    const at = detector.suspectAt("a");
    // The initial samples have left the window: the mean is 1,000, the deviation its lower bound.
    expect(at - now).toBeCloseTo(1_000 + 100 * 5.612, 0);
    expect(detector.suspected("a", at - 1)).toBe(false);
    expect(detector.suspected("a", at)).toBe(true);
    expect(detector.suspectAt("a")).toBe(Number.POSITIVE_INFINITY);
  });

  it("can lead to suspicion after a single heartbeat", () => {
    const detector = new PhiDetector();
    detector.heartbeat("a", 0);
    const at = detector.suspectAt("a");
    // With initial samples of 750 and 1,250 the mean is 1,000 and the deviation 250.
    expect(at).toBeCloseTo(1_000 + 250 * 5.612, 0);
    expect(detector.suspected("a", at)).toBe(true);
  });

  it("tolerates the acceptable pause", () => {
    const detector = new PhiDetector({ acceptablePauseMs: 3_000 });
    const now = heartbeats(detector, "a", 200, 1_000);
    expect(detector.suspectAt("a") - now).toBeCloseTo(4_000 + 561.2, 0);
  });

  it("takes 18.4 means with the exponential model", () => {
    const detector = new PhiDetector({ model: "exponential" });
    const now = heartbeats(detector, "a", 200, 1_000);
    expect(detector.suspectAt("a") - now).toBeCloseTo(18_420, -1);
    expect(detector.suspected("a", detector.suspectAt("a"))).toBe(true);
  });

  it("does not learn the interval that ends an outage", () => {
    const detector = new PhiDetector();
    const now = heartbeats(detector, "a", 200, 1_000);
    expect(detector.heartbeat("a", now + 30_000)).toBe("outage");
    expect(detector.inspect("a", now)?.meanMs).toBe(1_000);
    expect(detector.heartbeat("a", now + 31_000)).toBe("learnt");
  });

  it("adapts to a new interval after some outages in a row", () => {
    const detector = new PhiDetector({ relearnAfter: 3 });
    const now = heartbeats(detector, "a", 200, 1_000);
    const outcomes = [1, 2, 3, 4].map((i) => detector.heartbeat("a", now + i * 20_000));
    expect(outcomes).toEqual(["outage", "outage", "relearnt", "learnt"]);
    expect(detector.inspect("a", now)?.meanMs).toBe(20_000);
    // The window begins with two samples, and further outages are counted anew.
    const again = [1, 2, 3].map((i) => detector.heartbeat("a", now + 80_000 + i * 59_000));
    expect(again).toEqual(["outage", "outage", "relearnt"]);
    expect(detector.inspect("a", now)).toMatchObject({ samples: 2, meanMs: 59_000, deviationMs: 59_000 / 4 });
  });

  it("never learns intervals above the limit, even regular ones", () => {
    const detector = new PhiDetector({ maxIntervalMs: 5_000, relearnAfter: 2 });
    heartbeats(detector, "a", 50, 60_000);
    expect(detector.inspect("a", 0)?.meanMs).toBeLessThanOrEqual(5_000);
  });

  it("has a higher threshold after a wrong suspicion, and a lower one after a full window", () => {
    const detector = new PhiDetector({ windowSamples: 10 });
    let now = heartbeats(detector, "a", 30, 1_000);
    expect(detector.sweep(now + 5_000)).toMatchObject([{ name: "a", suspected: true }]);
    // Hysteresis: it stays suspected, however often it is queried.
    expect(detector.sweep(now + 5_001)).toEqual([]);
    now += 5_500;
    detector.heartbeat("a", now);
    expect(detector.inspect("a", now)).toMatchObject({ suspected: false, suspectPhi: 9 });
    for (let i = 0; i < 10; i++) detector.heartbeat("a", (now += 1_000));
    expect(detector.inspect("a", now)?.suspectPhi).toBe(8);
  });
});

describe("several members", () => {
  it("have separate windows and thresholds, also after others were removed and many were added", () => {
    const detector = new PhiDetector({ windowSamples: 4 });
    const now = heartbeats(detector, "a", 9, 1_000);
    heartbeats(detector, "b", 9, 1_000);
    detector.sweep(now + 9_000);
    expect(detector.forget("a")).toBe(true);
    expect([detector.forget("a"), detector.inspect("a", now)]).toEqual([false, undefined]);
    for (let i = 0; i < 20; i++) detector.heartbeat(`new ${i}`, now + 9_000);
    expect(detector.inspect("b", now + 9_000)).toMatchObject({ suspected: true, samples: 4, silentMs: 9_000 });
    for (let i = 0; i < 20; i++) {
      const fresh = { suspected: false, suspectPhi: 8, samples: 2, silentMs: 0 };
      expect(detector.inspect(`new ${i}`, now + 9_000)).toMatchObject(fresh);
    }
    expect(detector.size).toBe(21);
    // The new member in the place of the removed one has none of its outages.
    expect(detector.heartbeat("new 0", now + 60_000)).toBe("outage");
  });
});

describe("a suspicion", () => {
  it("ends without a heartbeat if the silence was a pause of this process", () => {
    const detector = new PhiDetector({ pauseMs: 60_000 });
    const now = heartbeats(detector, "a", 100, 1_000);
    expect(detector.sweep(now + 5_000)).toMatchObject([{ name: "a", suspected: true }]);
    detector.localPause(4_500, now + 5_000);
    expect(detector.sweep(now + 5_000)).toMatchObject([{ name: "a", suspected: false }]);
  });

  it("raises the threshold for exactly as many heartbeats as a window holds", () => {
    const detector = new PhiDetector({ windowSamples: 5, maxSuspectPhi: 9.5 });
    let now = heartbeats(detector, "a", 20, 1_000);
    const suspect = () => {
      detector.sweep(now + 20_000);
      now += 20_000;
      detector.heartbeat("a", now);
      return detector.inspect("a", now)!.suspectPhi;
    };
    expect([suspect(), suspect()]).toEqual([9, 9.5]);
    const thresholds = Array.from({ length: 11 }, () => {
      now += 1_000;
      detector.heartbeat("a", now);
      return detector.inspect("a", now)!.suspectPhi;
    });
    expect(thresholds).toEqual([9.5, 9.5, 9.5, 9.5, 8.5, 8.5, 8.5, 8.5, 8.5, 8, 8]);
  });
});

describe("an outage", () => {
  it("does not count together with those before the last learnt interval", () => {
    const detector = new PhiDetector({ relearnAfter: 3 });
    let now = heartbeats(detector, "a", 200, 1_000);
    const after = (ms: number) => detector.heartbeat("a", (now += ms));
    expect([20_000, 20_000, 1_000, 20_000, 20_000, 20_000].map(after)).toEqual([
      "outage",
      "outage",
      "learnt",
      "outage",
      "outage",
      "relearnt",
    ]);
  });

  it("is not assumed after a short pause of this process, whose heartbeats are learnt", () => {
    const detector = new PhiDetector();
    const now = heartbeats(detector, "a", 100, 1_000);
    detector.localPause(999, now + 1_000);
    expect(detector.heartbeat("a", now + 1_000)).toBe("learnt");
    detector.localPause(1_000, now + 2_000);
    expect([detector.heartbeat("a", now + 3_999), detector.heartbeat("a", now + 4_000)]).toEqual([
      "settling",
      "learnt",
    ]);
  });
});

test("in the exponential model, phi grows with the silence in mean intervals", () => {
  const detector = new PhiDetector({ model: "exponential", acceptablePauseMs: 1_000 });
  const now = heartbeats(detector, "a", 200, 1_000);
  expect(detector.phi("a", now + 2_000 * Math.LN10)).toBeCloseTo(1, 9);
});

describe("a change of the expected interval", () => {
  it("to a longer one is not taken for silence, and suspected members stay suspected", () => {
    const detector = new PhiDetector();
    const now = heartbeats(detector, "a", 100, 1_000);
    heartbeats(detector, "b", 50, 1_000);
    expect(detector.sweep(now)).toMatchObject([{ name: "b", suspected: true }]);
    detector.expect(10_000, 0);
    expect(detector.sweep(now + 15_000)).toEqual([]);
    expect(detector.inspect("a", now)).toMatchObject({ meanMs: 10_000, samples: 2 });
    expect(detector.inspect("b", now)).toMatchObject({ meanMs: 1_000, suspected: true });
    // The interval has grown only a little: the windows are kept.
    for (let i = 1; i <= 4; i++) detector.heartbeat("a", now + 10_000 * i);
    detector.expect(12_000, 5_000);
    expect(detector.inspect("a", now)?.samples).toBe(6);
    detector.heartbeat("c", now);
    expect(detector.suspectAt("c") - now).toBeCloseTo(5_000 + 12_000 + 3_000 * 5.612, -1);
  });

  it("to a shorter one is learnt; small increases add up until the windows are started again", () => {
    const detector = new PhiDetector();
    const now = heartbeats(detector, "a", 100, 1_000);
    detector.expect(500, 0);
    expect(detector.inspect("a", now)).toMatchObject({ meanMs: 1_000, samples: 100 });
    for (const intervalMs of [550, 600]) detector.expect(intervalMs, 0);
    expect(detector.inspect("a", now)?.samples).toBe(100);
    detector.expect(650, 0);
    expect(detector.inspect("a", now)).toMatchObject({ samples: 2, meanMs: 650 });
  });

  it("may exceed the default range of learnt intervals, and is refused out of range without effect", () => {
    const detector = new PhiDetector();
    detector.expect(100_000, 0);
    const now = heartbeats(detector, "a", 10, 120_000);
    expect(detector.inspect("a", now)?.samples).toBe(12);
    for (const [intervalMs, pauseMs] of [
      [0, 0],
      [Number.NaN, 0],
      [1_000, -1],
    ] as const)
      expect(() => detector.expect(intervalMs, pauseMs)).toThrow(RangeError);
    expect(detector.inspect("a", now)?.samples).toBe(12);
    detector.expect(1e9, 0);
    expect(detector.inspect("a", now)?.meanMs).toBe(400_000);
  });
});

describe("a pause of this process", () => {
  it("leads to no suspicion", () => {
    const detector = new PhiDetector();
    for (const name of ["a", "b", "c"]) heartbeats(detector, name, 100, 1_000);
    const now = 100_000;
    detector.localPause(20_000, now + 20_000);
    expect(detector.sweep(now + 20_500)).toEqual([]);
    // Heartbeats queued during the pause arrive at once and are not learnt.
    for (let i = 0; i < 20; i++) expect(detector.heartbeat("a", now + 20_001)).toBe("settling");
    expect(detector.inspect("a", now)?.meanMs).toBe(1_000);
    // A member that has really crashed is detected after the settling time.
    expect(detector.suspected("c", now + 22_000)).toBe(true);
  });

  it("does not extend the deadline of a member that was heard during it", () => {
    const detector = new PhiDetector();
    const now = heartbeats(detector, "a", 100, 1_000);
    detector.localPause(500, now + 100);
    expect(detector.inspect("a", now + 300)?.silentMs).toBe(300);
  });
});

describe("the detector", () => {
  it("uses few bytes for each member, and reuses the rows of removed ones", () => {
    const detector = new PhiDetector({ maxMembers: 2 });
    expect(detector.memberBytes).toBeLessThan(450);
    expect(detector.heartbeat("a", 0)).toBe("first");
    heartbeats(detector, "b", 50, 100);
    expect(detector.heartbeat("c", 0)).toBe("refused");
    expect(detector.phi("c", 1e6)).toBe(0);
    expect(detector.forget("b")).toBe(true);
    expect(detector.heartbeat("c", 9_000)).toBe("first");
    expect(detector.inspect("c", 9_000)).toMatchObject({ samples: 2, meanMs: 1_000, silentMs: 0 });
  });

  it("is seldom wrong about normally distributed intervals", () => {
    const rng = new Rng(7);
    const detector = new PhiDetector({ suspectPhi: 3, maxSuspectPhi: 3, minDeviationMs: 1 });
    let now = 0;
    let wrong = 0;
    const beatsInAll = 200_000;
    for (let i = 0; i < beatsInAll; i++) {
      now += 1_000 + 50 * gaussian(rng);
      if (detector.suspected("a", now)) wrong++;
      detector.heartbeat("a", now);
    }
    // By the model it is one in a thousand. The deviation is estimated from a hundred samples, which makes it slightly
    // more.
    expect(wrong / beatsInAll).toBeGreaterThan(0.0003);
    expect(wrong / beatsInAll).toBeLessThan(0.003);
  });

  it.each([
    [{ windowSamples: 1 }, "windowSamples must be an integer from 2 to 512, received 1"],
    [{ trustPhi: 9 }, "trustPhi must be a number from 0.31 to 8, received 9"],
    [{ minDeviationMs: Number.NaN }, /minDeviationMs must be .*, received NaN/],
  ])("refuses settings out of range: %o", (settings, message) => {
    expect(() => new PhiDetector(settings)).toThrow(message);
  });

  it.each(Object.keys(phiDefaults))("checks the range of %s", (key) => {
    for (const value of [-1, Number.NaN, 1e12])
      expect(() => new PhiDetector({ [key]: value })).toThrow(`${key} must be `);
  });
});

/** Reports `count` heartbeats from time 0 on. Returns the time of the last one. */
function heartbeats(detector: PhiDetector, name: string, count: number, everyMs: number): number {
  for (let i = 0; i <= count; i++) detector.heartbeat(name, i * everyMs);
  return count * everyMs;
}

function gaussian(rng: Rng): number {
  return Math.sqrt(-2 * Math.log(1 - rng.float())) * Math.cos(2 * Math.PI * rng.float());
}
