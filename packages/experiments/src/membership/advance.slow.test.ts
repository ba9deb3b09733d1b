import { advance, advanceUntil, type Steppable } from "@hearsay/sim/report/experiment";
import { expect, test } from "vitest";

/** A clock at times where adding the remaining time gives the same time again, because of rounding. */
function clock(now: number): Steppable & { now: number } {
  return {
    now,
    nodes: { length: 30 },
    run(ms: number) {
      this.now += ms;
    },
  };
}

test("reaches a time that rounding never quite reaches", () => {
  for (let i = 0; i < 2000; i++) {
    const ms = 100 + i * 0.7310585786300049;
    const world = clock(1e5 / 3 + i * 17.77);
    const start = world.now;
    let steps = 0;
    for (const _ of advance(world, ms)) expect(++steps).toBeLessThan(10);
    expect(world.now - start).toBeCloseTo(ms, 5);
    steps = 0;
    for (const _ of advanceUntil(world, () => false, ms, 77.7)) expect(++steps).toBeLessThan(30);
  }
});
