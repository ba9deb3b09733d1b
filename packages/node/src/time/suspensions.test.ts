import os from "node:os";
import { afterEach, expect, test, vi } from "vitest";
import { measureSuspensions } from "./suspensions.ts";

afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

test("only a suspension counts: no running time, no step of the wall clock, and no rounding of the uptime", () => {
  vi.useFakeTimers();
  let sleptMs = 0;
  vi.spyOn(os, "uptime").mockImplementation(() => Math.floor((900 + performance.now() + sleptMs) / 1000));
  const suspendedMs = measureSuspensions();
  vi.advanceTimersByTime(60_100);
  vi.setSystemTime(Date.now() + 3_600_000);
  expect(suspendedMs()).toBe(0);
  sleptMs = 30_000;
  expect(Math.abs(suspendedMs() - sleptMs)).toBeLessThan(1000);
});

test("a hidden uptime is no suspension", () => {
  vi.spyOn(os, "uptime").mockImplementation(() => {
    throw new Error("EACCES");
  });
  expect(measureSuspensions()()).toBe(0);
});
