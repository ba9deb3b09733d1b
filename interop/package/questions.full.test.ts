/**
 * Runs "Gossip, question by question" against the build, with small pools. `programs/questions.full.heavy.test.ts` runs it as printed.
 * The commands and samples must print the words that the answers quote.
 */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { run } from "./projects.ts";
import { checkSample, commands, samples } from "./questions.ts";

/** For each experiment, the flags that replace or complete the printed ones. */
const smallSizes: Record<string, string> = {
  strategies: "-nodes=6 -crashes=1 -loss-nodes=4 -loss=5s -trouble-nodes=5 -fault=5s",
  spread: "-nodes=10 -repeat=1",
  state: "-nodes=4 -repeat=1 -rest=5s",
  "state-partition": "-nodes=4 -writes=10 -watch=1s",
  detect: "-nodes=4 -loss=0 -crashes=1 -quiet=1s",
  levels: "-zones=2 -members=5 -broadcasts=1",
  aggregate: "-nodes=10 -epoch-rounds=20",
  counter: "-nodes=4 -run=20s -kills=1 -gone=1 -counters=1",
  firmware: "-devices=200",
};

let folder = "";
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "hearsay-questions-"));
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(root, join(folder, "node_modules/hearsay"));
});
afterAll(() => rmSync(folder, { recursive: true }));

// `command-lines.full.test.ts` runs the plans of all pages.
test.each(commands.filter(([line]) => !line.includes("hearsay plan")))("%s", async (line, quotes) => {
  // In runs this short, the optimising compiler costs more CPU time than it saves.
  const output = await run(folder, process.execPath, "--no-opt", join(root, "dist/bin.js"), ...smallArguments(line));
  expect(quotes.filter((words) => !output.includes(words))).toEqual([]);
});

test.each(samples)("$title", ({ code }) => checkSample(folder, code));

function smallArguments(line: string): string[] {
  const printed = line.replace("npx hearsay ", "").split(" ");
  const [command, , experiment = ""] = printed;
  if (command !== "sim") return printed;
  const small = smallSizes[experiment]!.split(" ");
  const replaced = small.map((flag) => flag.split("=")[0]);
  return [...printed.filter((word) => !replaced.includes(word.split("=")[0])), ...small];
}
