/** The main guides teach their use first. Tables and the packages' details follow under "Exact behaviour". */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

const guides = [
  // One line for each guide.
  "members",
  "service-registry",
  "presence",
  "sessions",
  "channels",
  "counters",
  "replicated-state",
  "start-and-shutdown",
  "requests",
  "sharding",
  "cache",
  "scheduled-jobs",
  "rate-limit",
  "socket-io",
];

test.each(guides)("%s.md has at most one table, and no link into a package, before its exact behaviour", (guide) => {
  const page = readFileSync(new URL(`../../docs/guides/${guide}.md`, import.meta.url), "utf8");
  const [use, ...rest] = page.split("\n## Exact behaviour\n");
  expect(rest).toHaveLength(1);
  expect(use!.match(/^\| *:?---/gm)?.length ?? 0).toBeLessThanOrEqual(1);
  expect(use!.match(/\]\([^)]*packages\/[^)]*\)/g)).toBeNull();
});
