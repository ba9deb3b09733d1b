// @ts-check
/**
 * `npm run lines`: prints the lines of code of each part of the source at two commits.
 *
 *   npm run lines [-- BEFORE [AFTER]]      the defaults are the last release and HEAD
 *
 * Comments, imports, re-exports and blank lines do not count, and neither do tests and their helpers.
 */
import { execFileSync } from "node:child_process";
import { bootstrap, isMain, root, runMain, SetupError } from "./bootstrap.mjs";
import { lastRelease, resolveCommit } from "./released.mjs";

/** The parts of the source that have a ceiling, and their packages. */
export const parts = {
  "library and agent": ["core", "wire", "serf", "mesh", "node", "agent", "features", "hearsay"],
  fleet: ["fleet"],
  "simulator, experiments and pages": ["sim", "experiments", "dashboard"],
};

/** Counts the lines of a TypeScript file that have code other than imports.
 *  @param {string} path
 *  @param {string} text */
export async function countLines(path, text) {
  // Not imported at the top, because a new clone has no packages before `bootstrap`.
  const { parseSync } = await import("rolldown/utils");
  const { program, comments } = parseSync(path, text);
  const imports = program.body.filter((statement) => "source" in statement && statement.source);
  const characters = text.split("");
  for (const { start, end } of [...comments, ...imports]) {
    for (let i = start; i < end; i++) if (characters[i] !== "\n") characters[i] = " ";
  }
  const lines = characters.join("").split("\n");
  return lines.filter((line) => line.trim() !== "").length;
}

/** @param {string} commit
 *  @param {readonly string[]} packages */
async function countAt(commit, packages) {
  const folders = packages.map((name) => `packages/${name}/src`);
  const paths = git(["ls-tree", "-r", "--name-only", commit, "--", ...folders])
    .toString()
    .split("\n")
    .filter((path) => /\.tsx?$/.test(path) && !/\.test\.|\/test(ing)?\//.test(path));
  // git-cat-file(1): each file is a line with its size in bytes, its content, and a line feed.
  let rest = git(["cat-file", "--batch=%(objectsize)"], paths.map((path) => `${commit}:${path}\n`).join(""));
  let sum = 0;
  for (const path of paths) {
    const start = rest.indexOf("\n") + 1;
    const end = start + Number(rest.toString("utf8", 0, start));
    sum += await countLines(path, rest.toString("utf8", start, end));
    rest = rest.subarray(end + 1);
  }
  return sum;
}

/** @param {readonly string[]} args
 *  @param {string} [input] */
function git(args, input) {
  return execFileSync("git", args, { cwd: root, input, maxBuffer: Number.POSITIVE_INFINITY });
}

async function main() {
  const [before = lastRelease.commit, after = "HEAD", ...surplus] = process.argv.slice(2);
  if (surplus.length > 0) throw new SetupError("at most two commits are allowed: npm run lines -- BEFORE AFTER");
  const [from, to] = [await resolveCommit(before), await resolveCommit(after)];
  await bootstrap();

  printRow("", from.slice(0, 9), to.slice(0, 9), "change");
  for (const [name, packages] of Object.entries(parts)) {
    const [earlier, later] = [await countAt(from, packages), await countAt(to, packages)];
    const change = (later - earlier).toLocaleString("en-US", { signDisplay: "exceptZero" });
    printRow(name, earlier, later, change);
  }
  return 0;
}

/** @param {string} name
 *  @param {...(string | number)} cells */
function printRow(name, ...cells) {
  console.log(name.padEnd(32) + cells.map((cell) => cell.toLocaleString("en-US").padStart(11)).join(""));
}

if (isMain(import.meta.url)) await runMain(main);
