/** docs/production/health-checks.md explains all reasons and exit codes, and docs/agent/troubleshooting.md the conditions among the reasons. */
import { readFileSync } from "node:fs";
import { judge } from "@hearsay/node/health/health";
import { expect, test } from "vitest";
import { parts } from "../../test/composed.ts";
import { RecentConditions } from "./recent-conditions.ts";

const read = (path: string) => readFileSync(new URL(path, import.meta.url), "utf8");
const page = read("../../../../docs/production/health-checks.md");

test("each reason, and the output of the example", () => {
  const sources = read("../../../node/src/health/health.ts") + read("./clock-jumps.ts");
  const reasons = [...sources.matchAll(/code: "([\w-]+)",\s*severity: "([\w-]+)"/g)];
  expect(reasons.length).toBeGreaterThan(5);
  for (const [, code, severity] of reasons) expect(page).toContain(`| \`${code}\` | \`${severity}\` |`);
  const [isolated] = judge({ others: { alive: 0, failed: 2 }, queues: {} }).reasons;
  expect(page).toContain(`ready\n  isolated: ${isolated!.message}\n`);
});

test("each condition", () => {
  const conditions = [...new RecentConditions().own, ...parts.flatMap(({ conditions = [] }) => conditions)];
  expect(conditions.length).toBeGreaterThan(5);
  for (const name of conditions) expect(read("../../../../docs/agent/troubleshooting.md")).toContain(`| \`${name}\` |`);
});

test("each exit code", () => {
  const [, codes] = /EXIT_CODES = \{(.*?)\}/.exec(read("../cli/commands/health.ts"))!;
  const numbers = codes!.match(/\d+/g)!;
  expect(numbers).toHaveLength(4);
  for (const number of numbers) expect(page).toMatch(new RegExp(`^\\| ${number} \\| `, "m"));
});
