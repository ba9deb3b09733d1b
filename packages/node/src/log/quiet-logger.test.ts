/** Tests what reaches the program's logger and its warnings. */
import { afterEach, expect, test, vi } from "vitest";
import type { Logger } from "../api/api.ts";
import { recordingLogger } from "../testing/recording-logger.ts";
import { warnOfTakenName } from "./process-warning.ts";
import { quietLogger } from "./quiet-logger.ts";

afterEach(() => vi.restoreAllMocks());

const levels = ["trace", "debug", "info", "warn", "error"] as const;

test("a logger gets each line at its level, and may fail", () => {
  const { logger, lines } = recordingLogger();
  const quiet = quietLogger(logger)!;
  for (const level of levels) quiet[level]({ level }, `a ${level}`);
  expect(lines).toEqual(levels.map((level) => ({ level, fields: { level }, message: `a ${level}` })));
  const fail = () => {
    throw new Error("the pipe is closed");
  };
  const failing: Logger = { trace: fail, debug: fail, info: fail, warn: fail, error: fail };
  for (const level of levels) quietLogger(failing)![level]({}, "lost");
  expect(quietLogger(undefined)).toBeUndefined();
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
