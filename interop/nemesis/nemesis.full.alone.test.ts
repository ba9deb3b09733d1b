/**
 * The short form of the fault test. Each checker then has to notice a fault that is planted into the recorded history.
 * The test runs alone, because a rate limit keeps a client blocked only if the owner of the count answers within the time limit.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { canNetns } from "../harness.ts";
import { History, type Violation } from "./history.ts";
import { plants } from "./plants.ts";
import { runNemesis } from "./run.ts";
import { describeViolations, violationsOf } from "./verdict.ts";

describe.skipIf(!canNetns)("five processes through a deploy and a storm of faults", () => {
  let folder: string;
  let history: History;
  /** The history without its stalls and lags, which excuse some violations, and the violations in it. */
  let unexcused: History;
  let unplanted: readonly Violation[];

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "hearsay-nemesis-"));
    history = await runNemesis({ seed: 1, seconds: 15, variant: "encrypted" }, { folder, root });
    unexcused = new History(history.events.filter(({ type }) => type !== "stall" && type !== "lag"));
    unplanted = violationsOf(unexcused);
  }, 600_000);

  test("keep all promises that do not depend on speed", () => {
    const violations = violationsOf(history).filter(({ holds }) => holds !== "in time");
    expect(describeViolations(violations, history), `the history stays in ${folder}`).toEqual([]);
    rmSync(folder, { recursive: true, force: true });
  });

  test.each(Object.entries(plants))("the checkers notice %s", (kind, plant) => {
    const count = (violations: readonly Violation[]) => violations.filter((one) => one.kind === kind).length;
    const planted = new History(plant(unexcused).toSorted((a, b) => a.at - b.at));
    expect(count(violationsOf(planted))).toBeGreaterThan(count(unplanted));
  });
});
