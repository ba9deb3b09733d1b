import { expect, test } from "vitest";
import { recordingLogger } from "../testing/recording-logger.ts";
import { ConditionLog } from "./condition-log.ts";

test("a condition is repeated once a minute for each subject", () => {
  let now = 0;
  const { logger, lines } = recordingLogger();
  const log = new ConditionLog(logger, () => now);
  for (; now < 150_000; now += 1000) {
    log.warn("udp-blocked", "a", { member: "a" }, "a: blocked");
    if (now === 30_000) log.warn("udp-blocked", "b", { member: "b" }, "b: blocked");
  }
  expect(lines.map(({ level, message }) => `${level} ${message}`)).toEqual([
    "warn a: blocked",
    "warn b: blocked",
    "warn a: blocked",
    "warn a: blocked",
  ]);
  expect(lines[0]!.fields).toEqual({ condition: "udp-blocked", member: "a" });
});

test("for a condition of many members, a few are named and the others counted", () => {
  let now = 0;
  const { logger, lines } = recordingLogger();
  const log = new ConditionLog(logger, () => now);
  for (let i = 0; i < 100; i++) log.warn("udp-blocked", `m${i}`, {}, `m${i}: blocked`);
  log.warn("clock", "m0", {}, "m0: clock");
  const warnings = () => lines.filter(({ level }) => level === "warn").map(({ message }) => message);
  expect(warnings()).toEqual(["m0: blocked", "m1: blocked", "m2: blocked", "m3: blocked", "m4: blocked", "m0: clock"]);
  now = 60_000;
  log.warn("udp-blocked", "m7", {}, "m7: blocked");
  log.warn("udp-blocked", "m8", {}, "m8: blocked");
  expect(warnings().slice(6)).toEqual([
    "m7: blocked (95 similar warnings were suppressed since the last one)",
    "m8: blocked",
  ]);
});
