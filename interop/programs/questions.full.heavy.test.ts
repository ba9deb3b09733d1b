/** Runs the commands and samples of "Gossip, question by question" as printed, with the installed tarball. */
import { beforeAll, expect, test } from "vitest";
import { Projects, run } from "../package/projects.ts";
import { checkSample, commands, samples } from "../package/questions.ts";

const projects = new Projects();
let folder = "";

beforeAll(async () => {
  folder = await projects.with();
  await projects.install(folder);
});

test.each(commands)("%s", async (line, quotes) => {
  const output = await run(folder, "sh", "-c", line);
  expect(quotes.filter((words) => !output.includes(words))).toEqual([]);
});

test.each(samples)("$title", ({ code }) => checkSample(folder, code));
