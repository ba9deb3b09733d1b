/**
 * Checks that docs/internals/scenarios.md is complete: all commands with their syntax, all conditions, settings with their values,
 * and examples.
 */
import { readdirSync, readFileSync } from "node:fs";
import { lanConfig, settingWord } from "@hearsay/core";
import { expect, test } from "vitest";
import { conditionUsage } from "./forms-checks.ts";
import { forms } from "./parse.ts";
import { configNames, configUsage, nodesUsage } from "./settings.ts";
import { parseDuration } from "./syntax.ts";

const page = readFileSync(new URL("../../../../docs/internals/scenarios.md", import.meta.url), "utf8").replaceAll(
  "\\|",
  "|",
);

test("contains every command, as in the error messages", () => {
  for (const usage of [nodesUsage, configUsage]) expect(page).toContain(`| \`${usage}\` | `);
  for (const { usage, about } of forms) expect(page).toContain(`| \`${usage}\` | ${about} |`);
  for (const condition of conditionUsage.split(" | ")) expect(page).toContain(`| \`${condition}\` | `);
});

test("contains every setting with its value in the LAN profile", () => {
  const values = new Map(
    Object.entries({ ...lanConfig, plainVerdicts: false }).map(([key, value]) => [settingWord(key), value]),
  );
  for (const name of configNames) {
    const [, shown] = new RegExp(`^\\| \`${name}\` \\| (\\S+) \\|$`, "m").exec(page) ?? [];
    const value = values.get(name);
    const read =
      typeof value === "boolean"
        ? shown === "on"
        : (parseDuration(shown ?? "") ?? Number(shown?.replace("%", "")) / (shown?.endsWith("%") ? 100 : 1));
    expect(read, name).toBe(value);
  }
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
