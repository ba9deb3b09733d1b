import { expect, onTestFinished, test, vi } from "vitest";
import { systemTime } from "../time/scheduler.ts";
import { warnOfLastingReasons } from "./lasting-reasons.ts";

test.each([
  { quietMs: 0, warnings: 0 },
  { quietMs: 300_000, warnings: 1 },
])("a reason that begins $quietMs ms after its only own warning gets $warnings more", ({ quietMs, warnings }) => {
  using emitted = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const time = { ...systemTime, now: () => Date.now() };
  const warnedAt = time.now();
  const reason = { code: "snapshot", severity: "warning", message: "the disk is full" } as const;
  const reasons = () => (time.now() >= warnedAt + quietMs ? [reason] : []);
  warnOfLastingReasons(
    { name: "a", time, logger: undefined, reasons, ownWarnings: () => 1 },
    new AbortController().signal,
  );
  vi.advanceTimersByTime(600_000);
  expect(emitted).toHaveBeenCalledTimes(warnings);
});
