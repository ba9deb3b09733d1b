/**
 * docs/internals/experiments.md and its recorded tables name the command that produced each table and picture, so that
 * `node scripts/experiments.mjs` can produce them again.
 */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { experiments } from "@hearsay/experiments/registry";
import { describe, expect, it } from "vitest";
import { pictures, readPage, readTables, tables } from "../../scripts/experiments.mjs";

const docs = fileURLToPath(new URL("../../docs/", import.meta.url));
const page = readPage();
const recorded = readTables();
const commands = [...tables(recorded), ...pictures(page)].map(({ command }) => command);

describe("docs/internals/experiments.md", () => {
  it("names the command of every table", () => {
    const fences = recorded.match(/^```.+$/gm) ?? [];
    expect(fences.length).toBeGreaterThan(10);
    expect(tables(recorded)).toHaveLength(fences.length);
  });

  it("gives the reader exactly the commands whose output is checked", () => {
    const printed = page.match(/(?<=`)hearsay (sim run|plan) [^`]+/g);
    expect(new Set(printed)).toEqual(new Set(commands));
  });

  it("names the command of every picture, and shows all pictures", () => {
    const shown = pictures(page).map(({ file }) => file.slice("pictures/".length));
    const plots = readdirSync(join(docs, "pictures")).filter((name) => name.endsWith(".svg"));
    expect(shown.toSorted()).toEqual(plots.toSorted());
  });

  it("names only existing commands, and every experiment except partial views, which nodes do not use", () => {
    const named = new Set(
      commands
        .map((command) => command.split(" ").slice(1, 4))
        .map(([command, verb, name]) => (command === "sim" && verb === "run" ? name : command)),
    );
    expect([...named, "views"].filter((name) => name !== "plan").toSorted()).toEqual(
      experiments.map(({ name }) => name).toSorted(),
    );
  });
});
