import { expect, test } from "vitest";
import { stateDefaults } from "./config/config.ts";
import { PacedPushes } from "./paced-pushes.ts";

const first = 256 * 1024;
const least = stateDefaults.maxValueBytes + 1024;

test.each([
  { push: "a quick push", bytes: first, ms: 750, next: 2 * first, progress: [first] },
  { push: "a slow push", bytes: first, ms: 3000, next: first / 2, progress: [first] },
  { push: "an instant push", bytes: first, ms: 0, next: stateDefaults.maxStreamBytes, progress: [first] },
  { push: "a short last push", bytes: 100, ms: 3000, next: first, progress: [] },
  { push: "a timeout", bytes: first, ms: 10_000, failure: "timeout" as const, next: least, progress: [] },
])("after $push, the next push has up to $next bytes", ({ bytes, ms, failure, next, progress }) => {
  const reported: number[] = [];
  const pushes = new PacedPushes("peer", stateDefaults, (count) => reported.push(count));
  const { onEnd } = pushes.track(bytes, 1000);
  expect(pushes.isOpen).toBe(true);
  onEnd!(undefined, 1000 + ms, failure);
  expect([pushes.isOpen, pushes.maxBytes, reported]).toEqual([false, next, progress]);
});
