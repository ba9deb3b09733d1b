import fc from "fast-check";
import { expect, test } from "vitest";
import { Lateness, minStallMs } from "./lateness.ts";

// Gaps around the window of 10 s, so that stalls end on both sides of its edge.
const gapMs = fc.oneof(fc.nat(12_000), fc.constantFrom(0, 5000, 10_000, 70_000));
const history = fc.array(fc.record({ gapMs, ms: fc.integer({ min: minStallMs + 1, max: 5000 }), calmMs: gapMs }));

test("a stall counts for 10 s, also after a long calm, and only a second one makes it usual", () => {
  fc.assert(
    fc.property(history, (steps) => {
      const lateness = new Lateness();
      const stalls: { endedAt: number; ms: number }[] = [];
      let now = 0;
      for (const { gapMs, ms, calmMs } of steps) {
        now += gapMs + ms;
        lateness.noteWakeUp(ms, now);
        stalls.push({ endedAt: now, ms });
        now += calmMs;
        const recent = stalls.filter(({ endedAt }) => endedAt >= now - 10_000).map((stall) => stall.ms);
        const [longest = 0, second = 0] = recent.sort((a, b) => b - a);
        expect([lateness.ms(now), lateness.usualMs(now)]).toEqual([longest, second]);
      }
    }),
  );
});
