import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { realDisk } from "@hearsay/node/disk/disk";
import { afterAll, expect, test } from "vitest";
import { recordingLogger } from "../../../../../node/src/testing/recording-logger.ts";
import type { Plan } from "../../protocol/plan.ts";
import type { Records } from "../model/records.ts";
import { Attempts } from "./attempts.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-attempts-"));
afterAll(() => rmSync(folder, { recursive: true }));

test("of several attempts that are saved at the same time, the file has the last one", async () => {
  const { logger, lines } = recordingLogger();
  const records = { participants: () => [], attempt: () => undefined, writeAttempt: async () => {} };
  const context = {
    disk: realDisk,
    self: "a",
    records: records as unknown as Records,
    logger,
    stateFile: join(folder, "state"),
  };
  const plan = { id: "r" } as Plan;
  const attempts = Array.from({ length: 5 }, (_, failures) => ({ version: "2", before: "1", failures }));
  const before = new Attempts("app", context);
  await Promise.all(attempts.map((attempt) => before.remember(plan, attempt)));
  const after = new Attempts("app", context);
  await after.load();
  expect(after.last(plan)).toEqual(attempts.at(-1));
  expect(lines).toEqual([]);
  expect(readdirSync(folder)).toEqual(["state.rollout-app"]);
});
