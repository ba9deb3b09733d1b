/** The commands and samples of "Gossip, question by question", with the output that each answer promises. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { run } from "./projects.ts";

const page = readFileSync(join(root, "docs/start/gossip-questions.md"), "utf8");
const questions = page.split(/^### /m).slice(1).map(parseQuestion);
const withCommand = questions.filter(({ language }) => language === "sh");

export const samples = questions.filter(({ language }) => language === "js");

/** Each distinct command, with the words that its answers quote from the output. */
export const commands = [...new Set(withCommand.map(({ code }) => code))].map((line): [string, string[]] => [
  line,
  withCommand.filter(({ code }) => code === line).flatMap(({ quotes }) => quotes),
]);

function parseQuestion(section: string) {
  const match = /^(.*?)\n(.*?)(?:```(sh|js)\n(.*?)\n```\n\n)?(?:Tours?: [^`]*)?Details: \[/s.exec(section);
  if (!match) throw new Error(`"${section.split("\n")[0]}" must end with "Details:"`);
  const [, title = "", answer = "", language, code = ""] = match;
  if (answer.includes("```")) throw new Error(`"${title}": a command or a sample must be the end of the answer`);
  const quotes = [...answer.matchAll(/"(.*?)"/g)].map(([, words]) => words!);
  if (quotes.length > 0 && language !== "sh") throw new Error(`"${title}" quotes output, but has no command`);
  return { title, language, code, quotes };
}

/** Runs a sample in a project. Each `console.log` must print the comment at the end of its line. */
export async function checkSample(folder: string, code: string): Promise<void> {
  const promised = [...code.matchAll(/^console\.log.* \/\/ (.*)$/gm)].map(([, line]) => line);
  writeFileSync(join(folder, "sample.mjs"), code);
  const output = await run(folder, process.execPath, "--no-warnings", "sample.mjs");
  expect(output.trimEnd().split("\n")).toEqual(promised);
}
