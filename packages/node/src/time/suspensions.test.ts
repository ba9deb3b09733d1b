import os from "node:os";
import { afterEach, expect, test, vi } from "vitest";
import { measureSuspensions } from "./suspensions.ts";

afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

test("only a suspension counts: no running time, no step of the wall clock, and no rounding of the uptime", () => {
  vi.useFakeTimers();
  let [ranMs, sleptMs] = [0, 0];
  vi.spyOn(process, "uptime").mockImplementation(() => ranMs / 1000);
  vi.spyOn(os, "uptime").mockImplementation(() => Math.floor((900 + ranMs + sleptMs) / 1000));
  const suspendedMs = measureSuspensions();
  ranMs = 60_100;
  vi.setSystemTime(Date.now() + 3_600_000);
  expect(suspendedMs()).toBe(0);
  sleptMs = 30_000;
  vi.setSystemTime(Date.now() + sleptMs);
  expect(Math.abs(suspendedMs() - sleptMs)).toBeLessThan(1000);
});

test("the uptime is read once a second, also after the wall clock was set back", () => {
  vi.useFakeTimers();
  const suspendedMs = measureSuspensions();
  const uptime = vi.spyOn(os, "uptime");
  for (let ms = 0; ms < 4000; ms += 10) {
    vi.setSystemTime(Date.now() + (ms === 2000 ? -3_600_000 : 10));
    suspendedMs();
  }
  expect(uptime).toHaveBeenCalledTimes(4);
});

test("a test that installs fake timers, whose monotonic clock begins at 0, causes no suspension", () => {
  vi.spyOn(performance, "now").mockReturnValue(60_000);
  vi.spyOn(process, "uptime").mockReturnValue(60);
  vi.spyOn(os, "uptime").mockReturnValue(100);
  const suspendedMs = measureSuspensions();
  vi.useFakeTimers();
  expect(suspendedMs()).toBe(0);
});

test("a hidden uptime is no suspension", () => {
  vi.spyOn(os, "uptime").mockImplementation(() => {
    throw new Error("EACCES");
  });
  expect(measureSuspensions()()).toBe(0);
});
