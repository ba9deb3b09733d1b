/**
 * Compares the scenarios in examples/ with their transcripts. After an intended change, rewrite them with
 * `npm test -- scenario/examples -u`, and review the difference.
 */
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { fixedSeeds } from "../../../../tests/seeds.ts";
import { parseScenario } from "./parse.ts";
import { ScenarioResult } from "./result.ts";
import { runScenario } from "./run.ts";

const folder = fileURLToPath(new URL("../../../../examples/scenarios/", import.meta.url));
const names = readdirSync(folder).flatMap((file) => (file.endsWith(".txt") ? [file.slice(0, -4)] : []));

test("examples exist, and every transcript has a scenario", () => {
  expect(names.length).toBeGreaterThanOrEqual(5);
  const orphans = readdirSync(folder).filter((file) => !names.some((name) => file.startsWith(`${name}.`)));
  expect(orphans).toEqual([]);
});

test.each(names)("%s", async (name) => {
  // The transcripts are documentation, and show the output of the seed that each scenario names.
  fixedSeeds();
  const scenario = parseScenario(readFileSync(`${folder}${name}.txt`, "utf8"), `${name}.txt`);
  const result = new ScenarioResult(scenario, name);
  for (const { share } of runScenario(result)) {
    if (!(share >= 0 && share <= 1)) throw new Error(`share ${share}`);
  }
  expect(result.failures).toEqual([]);
  await expect(result.text()).toMatchFileSnapshot(`${folder}${name}.transcript`);
});
