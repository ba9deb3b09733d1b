/** The monotonic clock omits a suspension of the machine, so the uptime has to show it. */
import { Lateness } from "@hearsay/core";
import { expect, test } from "vitest";
import { LongAbsences } from "./long-absences.ts";

test("only a suspension beyond the retention counts, and it counts once", () => {
  let suspendedMs = 90_000;
  const absences = new LongAbsences(60_000, () => suspendedMs);
  const results = [0, 59_000, 59_000, 61_000, 0].map((ms, i) => {
    suspendedMs += ms;
    return absences.takePause(new Lateness(), 1000 * i);
  });
  expect(results).toEqual([false, false, false, true, false]);
});
