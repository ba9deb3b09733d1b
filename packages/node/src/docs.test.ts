/** The manual names every option, setting, event and error code of the library. */

import { readFileSync } from "node:fs";
import { lanConfig, localConfig, wanConfig } from "@hearsay/core";
import { phiDefaults } from "@hearsay/features/detectors/protocol/phi/phi-config";
import { stateDefaults } from "@hearsay/features/state/protocol/config/config";
import { flowDefaults } from "@hearsay/features/state/protocol/config/flow-config";
import { expect, test } from "vitest";

const page = (name: string) => readFileSync(new URL(`../../../docs/${name}`, import.meta.url), "utf8");
const source = (name: string) => readFileSync(new URL(name, import.meta.url), "utf8");

test("options", () => {
  const text = page("options.md") + page("raw-pools.md");
  const types =
    source("./api/api.ts") +
    source("../../features/src/state/node/state-api.ts") +
    source("../../features/src/identity/node/identity-api.ts");
  const options = types.matchAll(
    /export interface (?:Pool|Node|StateNode|Memberlist|Identity)Options[^{]*\{(.*?)\n\}/gs,
  );
  const names = [...options].flatMap(([, body]) =>
    [...body!.matchAll(/^ {2}readonly (\w+)\?:/gm)].map(([, name]) => name!),
  );
  expect(names.length).toBeGreaterThan(20);
  for (const name of [...names, "stateFile"]) expect(text, name).toMatch(new RegExp(`^\\| \`${name}\` `, "m"));
});

test("settings, with the profiles' numbers", () => {
  const plain = (value: number | boolean) =>
    value === true ? "on" : value === 24 * 3600 * 1000 ? "24 h" : String(value);
  const rows = page("options.md")
    .split("\n")
    .filter((line) => line.startsWith("|") && line.split("|").length === 7);
  for (const key of Object.keys(lanConfig) as (keyof typeof lanConfig)[]) {
    const row = rows.find((line) => line.split("|")[1]!.includes(`\`${key}\``));
    expect(row, key).toBeDefined();
    const cells = row!.split("|").map((cell) => cell.replaceAll(/(?<=\d) (?=\d{3})/g, "").trim());
    expect(cells.slice(2, 5), key).toEqual([lanConfig, wanConfig, localConfig].map((profile) => plain(profile[key])));
  }
});

test("settings of replicated state, flow control and phi accrual", () => {
  const text = page("options.md");
  const names = [stateDefaults, flowDefaults, phiDefaults].flatMap((defaults) => Object.keys(defaults));
  expect(names.length).toBeGreaterThan(40);
  for (const name of names) expect(text).toContain(`\`${name}\``);
});

test("events", () => {
  const body = /export interface NodeEventMap \{(.*?)\n\}/s.exec(source("./api/api.ts"))![1]!;
  const names = [...body.matchAll(/^ {2}"?([\w-]+)"?: \[/gm)].map(([, name]) => name!);
  expect(names.length).toBeGreaterThan(12);
  for (const name of names) expect(page("members.md"), name).toMatch(new RegExp(`^\\| \`${name}\` `, "m"));
});

test("error codes", () => {
  const body = /export type NodeErrorCode =(.*?);/s.exec(source("./api/errors.ts"))![1]!;
  const codes = [...body.matchAll(/"(\w+)"/g)].map(([, code]) => code!);
  expect(codes.length).toBeGreaterThan(12);
  for (const code of codes) expect(page("errors.md"), code).toMatch(new RegExp(`^\\| \`${code}\` `, "m"));
});
