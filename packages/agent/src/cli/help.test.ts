/**
 * All help texts, as they are recorded in `help.txt`. After an intended change,
 * `npm test -- cli/help.test -u` writes the new ones.
 */
import { experiments } from "@hearsay/experiments/registry";
import { expect, test } from "vitest";
import { COMMAND_SPECS } from "../../test/composed.ts";
import { ok } from "../../test/running-agents.ts";
import { commandHelp } from "./help.ts";

test("help of all commands, subcommands and experiments", async () => {
  const names = COMMAND_SPECS.flatMap(({ name, verbs = [] }) => [name, ...verbs.map((verb) => verb.name)]);
  const lines = [
    ["-h"],
    ...names.map((name) => [...name.split(" "), "-h"]),
    ["sim", "list"],
    ...experiments.map(({ name }) => ["sim", "run", name, "-h"]),
  ];
  const texts: string[] = [];
  for (const words of lines) texts.push(`$ hearsay ${words.join(" ")}`, await ok(...words));
  await expect(texts.join("\n")).toMatchFileSnapshot("help.txt");
});

test("the text fits the terminal, with tables as they are", () => {
  const spec = COMMAND_SPECS.find(({ name }) => name === "agent")!;
  for (const columns of [80, 100, 200]) {
    const widest = Math.max(
      ...commandHelp(spec, columns)
        .split("\n")
        .map((line) => line.length),
    );
    expect([columns, widest <= Math.min(columns, 110)]).toEqual([columns, true]);
  }
  const sim = COMMAND_SPECS.find(({ name }) => name === "sim")!;
  expect(commandHelp(sim, 80)).toContain("\n  hearsay sim list                lists the experiments\n");
});
