/** docs/reference/warnings.md explains all reasons and the conditions among them, and docs/production/health-checks.md all exit codes. */
import { readFileSync } from "node:fs";
import { judge } from "@hearsay/node/health/health";
import { expect, test } from "vitest";
import { parts } from "../../test/composed.ts";
import { RecentConditions } from "./recent-conditions.ts";

const read = (path: string) => readFileSync(new URL(path, import.meta.url), "utf8");
const page = read("../../../../docs/production/health-checks.md");
const catalogue = read("../../../../docs/reference/warnings.md");
const signs = catalogue.split(/ ?\| |<br>/);

test("each reason, and the output of the example", () => {
  const sources = read("../../../node/src/health/health.ts") + read("./clock-jumps.ts");
  const reasons = [...sources.matchAll(/code: "([\w-]+)",\s*severity: "([\w-]+)"/g)];
  expect(reasons.length).toBeGreaterThan(5);
  for (const [, code, severity] of reasons)
    expect(signs).toContain(`Reason \`${code}\`${severity === "warning" ? "" : ` (${severity})`}`);
  const [isolated] = judge({ others: { alive: 0, failed: 2 }, queues: {} }).reasons;
  expect(page).toContain(`ready\n  isolated: ${isolated!.message}\n`);
});

test("each condition", () => {
  const conditions = [...new RecentConditions().own, ...parts.flatMap(({ conditions = [] }) => conditions)];
  expect(conditions.length).toBeGreaterThan(5);
  for (const name of conditions) expect(catalogue).toContain(`Log \`${name}\`: `);
});

test("each exit code", () => {
  const [, codes] = /EXIT_CODES = \{(.*?)\}/.exec(read("../cli/commands/health.ts"))!;
  const numbers = codes!.match(/\d+/g)!;
  expect(numbers).toHaveLength(4);
  for (const number of numbers) expect(page).toMatch(new RegExp(`^\\| ${number} \\| `, "m"));
});
