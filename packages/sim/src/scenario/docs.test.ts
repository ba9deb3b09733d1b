/**
 * Checks that docs/internals/scenarios.md is complete: all commands with their syntax, all conditions, settings and examples.
 */
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { conditionUsage } from "./forms-checks.ts";
import { forms } from "./parse.ts";
import { configNames, configUsage, nodesUsage } from "./settings.ts";

const page = readFileSync(new URL("../../../../docs/internals/scenarios.md", import.meta.url), "utf8").replaceAll(
  "\\|",
  "|",
);

test("contains every command, as in the error messages", () => {
  for (const usage of [nodesUsage, configUsage]) expect(page).toContain(`| \`${usage}\` | `);
  for (const { usage, about } of forms) expect(page).toContain(`| \`${usage}\` | ${about} |`);
  for (const condition of conditionUsage.split(" | ")) expect(page).toContain(`| \`${condition}\` | `);
});

test("contains every setting", () => {
  const section = page.split("\n## ").find((text) => text.startsWith("Settings"));
  for (const name of configNames) expect(section).toContain(`\`${name}\``);
});

test("contains every example", () => {
  const files = readdirSync(new URL("../../../../examples/scenarios/", import.meta.url));
  for (const file of files.filter((name) => name.endsWith(".txt")))
    expect(page).toContain(`(../../examples/scenarios/${file})`);
});

test("shows the transcript of the example", () => {
  const [, shown] = /rack-uplink\.txt\n(.*?)\n\.\.\.\n```/s.exec(page)!;
  const transcript = readFileSync(
    new URL("../../../../examples/scenarios/rack-uplink.transcript", import.meta.url),
    "utf8",
  );
  expect(transcript.startsWith(`${shown}\n`)).toBe(true);
});
