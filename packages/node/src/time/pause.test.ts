import { expect, test, vi } from "vitest";
import { FakeTime } from "../testing/fake-time.ts";
import { pause } from "./pause.ts";

test("many waits for one signal cause no warning about a leak, and leave no timer", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  const time = new FakeTime();
  const abort = new AbortController();
  const waits = Array.from({ length: 20 }, () => pause(time, 1000, abort.signal));
  abort.abort();
  await Promise.all(waits);
  expect([time.timers, warn.mock.calls]).toEqual([[], []]);
  warn.mockRestore();
});
