/** Tests what reaches the program's logger and its warnings. */
import { afterEach, expect, test, vi } from "vitest";
import type { Logger } from "../api/api.ts";
import { recordingLogger } from "../testing/recording-logger.ts";
import { MAX_WARNINGS, warnOfTakenName } from "./process-warning.ts";
import { quietLogger } from "./quiet-logger.ts";

afterEach(() => vi.restoreAllMocks());

const levels = ["trace", "debug", "info", "warn", "error"] as const;

test("a logger gets each line at its level", () => {
  const { logger, lines } = recordingLogger();
  const quiet = quietLogger(logger)!;
  for (const level of levels) quiet[level]({ level }, `a ${level}`);
  expect(lines).toEqual(levels.map((level) => ({ level, fields: { level }, message: `a ${level}` })));
});

/** The process warnings from now on, as `CODE message`. */
function recordWarnings(): string[] {
  const warnings: string[] = [];
  vi.spyOn(process, "emitWarning").mockImplementation((message, options) => {
    warnings.push(`${(options as { code?: string }).code} ${message}`);
  });
  return warnings;
}

test.each([undefined, null, false])("the logger %s is off, without a warning", (option) => {
  const warnings = recordWarnings();
  expect([quietLogger(option), warnings]).toEqual([undefined, []]);
});

test.each([
  [true, "true"],
  ["info", '"info"'],
  [console.log, "a function"],
  [{ level: "info", token: "secret" }, "an object without logging methods"],
])("the logger %o is ignored with one warning", (option, received) => {
  const warnings = recordWarnings();
  expect([quietLogger(option), quietLogger(option)]).toEqual([undefined, undefined]);
  expect(warnings).toEqual([
    "HEARSAY_LOGGER logger must be console, or an object with methods such as warn(fields, message), " +
      `received ${received}; the option is ignored`,
  ]);
});

const fail = () => {
  throw new Error("the pipe is closed");
};

test.each([
  ["throws", fail, "has failed (the pipe is closed)"],
  ["rejects", async () => fail(), "has failed (the pipe is closed)"],
  ["lacks them", undefined, "is not a function"],
])("warnings and errors become process warnings, once each, if the logger %s", async (_, method, problem) => {
  const warnings = recordWarnings();
  const info = vi.fn();
  const quiet = quietLogger({ trace: method, debug: method, info, warn: method, error: method })!;
  for (const level of [...levels, ...levels]) quiet[level]({}, `text of ${level}`);
  await Promise.resolve();
  expect(info.mock.calls).toEqual(new Array(2).fill([{}, "text of info"]));
  expect(warnings).toEqual(
    ["warn", "error"].map((at) => `HEARSAY_LOGGER logger.${at} ${problem}, so this line was not logged: text of ${at}`),
  );
});

test("a failing logger causes a bounded number of process warnings", () => {
  const warnings = recordWarnings();
  const quiet = quietLogger({ warn: fail })!;
  for (let i = 0; i < 2 * MAX_WARNINGS; i++) quiet.warn({}, `line ${i}`);
  expect(warnings).toHaveLength(MAX_WARNINGS);
});

test.each<[string, (warn: Logger["warn"]) => object]>([
  ["only warn", (warn) => ({ warn })],
  ["transports", (warn) => ({ warn, error: warn, transports: [] })],
  ["NestJS's methods beside pino's", (warn) => ({ warn, info: warn, log: fail, verbose: fail })],
  ["a function as its object", (warn) => Object.assign(() => {}, { warn })],
  ["a method for every name", (warn) => new Proxy({}, { get: () => warn })],
  ["an error for other names", (warn) => new Proxy({}, { get: (_, name) => (name === "warn" ? warn : fail()) })],
])("a logger with %s gets the fields first, as the receiver of the call", (_, make) => {
  const warn = vi.fn();
  const logger = make(warn);
  quietLogger(logger)!.warn({ n: 1 }, "text");
  expect(warn.mock.calls).toEqual([[{ n: 1 }, "text"]]);
  expect(warn.mock.contexts[0] === logger).toBe(true);
});

test("a taken name is a process warning, once, unless the program learns of it otherwise", () => {
  const warned = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  const conflict = { name: "quiet", own: true, held: "10.0.0.1:1", claimed: "10.0.0.2:1" };
  const node = (listeners: number) => ({ listenerCount: () => listeners });
  warnOfTakenName(node(1), undefined, conflict);
  warnOfTakenName(node(0), recordingLogger().logger, conflict);
  warnOfTakenName(node(0), undefined, { ...conflict, own: false });
  expect(warned).not.toHaveBeenCalled();
  for (let i = 0; i < 2; i++) warnOfTakenName(node(0), undefined, conflict);
  expect(warned.mock.calls).toEqual([
    [
      'two nodes are named "quiet", at 10.0.0.1:1 and at 10.0.0.2:1, and only one can be a member; ' +
        "give each node a unique name: createNode({ name })",
      { type: "HearsayWarning", code: "HEARSAY_NAME_TAKEN" },
    ],
  ]);
});
