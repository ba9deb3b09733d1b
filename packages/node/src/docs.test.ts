/** The manual names every option, setting, event and error code of the library. */

import { readdirSync, readFileSync } from "node:fs";
import { lanConfig, localConfig, wanConfig } from "@hearsay/core";
import { expect, test } from "vitest";

const page = (name: string) => readFileSync(new URL(`../../../docs/${name}`, import.meta.url), "utf8");
const source = (name: string) => readFileSync(new URL(name, import.meta.url), "utf8");
/** The sources of the public types: those of the frame and of all features. */
const types = ["./api/", "../../features/src/", "../../fleet/src/"]
  .flatMap((folder) =>
    readdirSync(new URL(folder, import.meta.url), { recursive: true }).map((name) => `${folder}${name}`),
  )
  .filter((name) => name.endsWith("api.ts"))
  .map(source)
  .join("");

test("options", () => {
  const [, nodeOptions] = /^## interface NodeOptions$(.*?)^## /ms.exec(page("api/node.md"))!;
  const text = nodeOptions!.replaceAll("?` |", "` |") + page("reference/memberlist-pools.md");
  const options = types.matchAll(
    /export interface (?:Pool|Base|Keys|Detector|Gateway|Memberlist|Identity|\w+Node)Options[^{]*\{(.*?)\n\}/gs,
  );
  const names = [...options].flatMap(([, body]) =>
    [...body!.matchAll(/^ {2}readonly (\w+)\?:/gm)].map(([, name]) => name!),
  );
  expect(names.length).toBeGreaterThan(45);
  for (const name of [...names, "stateFile"]) expect(text, name).toMatch(new RegExp(`^\\| \`${name}\` `, "m"));
});

test("settings, with the profiles' numbers", () => {
  const plain = (value: number | boolean) =>
    value === true ? "on" : value === 24 * 3600 * 1000 ? "24 h" : String(value);
  const rows = page("reference/options.md")
    .split("\n")
    .filter((line) => line.startsWith("|") && line.split("|").length === 6);
  for (const key of Object.keys(lanConfig) as (keyof typeof lanConfig)[]) {
    const row = rows.find((line) => line.split("|")[1]!.includes(`\`${key}\``));
    expect(row, key).toBeDefined();
    const cells = row!.split("|").map((cell) => cell.replaceAll(/(?<=\d) (?=\d{3})/g, "").trim());
    expect(cells.slice(2, 5), key).toEqual([lanConfig, wanConfig, localConfig].map((profile) => plain(profile[key])));
  }
});

test("events", () => {
  const body = types.match(/export interface (BaseEventMap|\w+Events) \{.*?\n\}/gs)!.join("\n");
  const names = [...body.matchAll(/^ {2}"?([\w-]+)"?: \[/gm)].map(([, name]) => name!);
  expect(names.length).toBeGreaterThan(20);
  const [, overview] = /^### Events of a node$(.*?)^#/ms.exec(page("guides/members.md"))!;
  const meanings = page("api/node.md")
    .split(/^## /m)
    .find((text) => text.startsWith("interface NodeEventMap\n"));
  for (const name of names) {
    expect(overview, name).toMatch(new RegExp(`^\\| .*\`${name}\``, "m"));
    expect(meanings, name).toMatch(new RegExp(`^\\| \`${name}\` `, "m"));
  }
});

test("error codes", () => {
  const body = /export type NodeErrorCode =(.*?);/s.exec(source("./api/errors.ts"))![1]!;
  const codes = [...body.matchAll(/"(\w+)"/g)].map(([, code]) => code!);
  expect(codes.length).toBeGreaterThan(12);
  for (const code of codes) expect(page("reference/errors.md"), code).toMatch(new RegExp(`^\\| \`${code}\` `, "m"));
});
