import { expect, test } from "vitest";
import { RewritePause } from "./rewrite-pause.ts";

const update = (from: number) => ({ owner: "a", generation: 1, from });

test("the first write of a key is due at once, and its rewrites leave together after 100 ms", () => {
  const pause = new RewritePause(200);
  expect(pause.add(update(0), ["load"], 0)).toEqual([update(0)]);
  for (const version of [1, 2, 3]) expect(pause.add(update(version), ["load"], 10 * version)).toEqual([]);
  expect([pause.takeDue(109), pause.takeDue(110), pause.takeDue(500)]).toEqual([[], [update(1)], []]);
});

test("the write of another key takes the waiting rewrites along", () => {
  const pause = new RewritePause(200);
  pause.add(update(0), ["load"], 0);
  pause.add(update(1), ["load"], 10);
  expect(pause.add(update(2), ["other"], 20)).toEqual([update(1)]);
  expect(pause.deadline).toBe(Number.POSITIVE_INFINITY);
});
