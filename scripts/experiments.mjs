// @ts-check
/**
 * Checks the pictures in docs/internals/experiments.md, and the tables in packages/experiments/tables.md on which its conclusions rest.
 * Runs their commands and compares the output byte for byte. The simulator gives the same output for the same seed.
 *
 *   node scripts/experiments.mjs                       lists the differences
 *   node scripts/experiments.mjs --write               updates tables and pictures; check the conclusions by hand
 *   node scripts/experiments.mjs --only churn          runs only commands that contain this word
 *   node scripts/experiments.mjs --list                lists the commands; running them all takes about an hour
 *
 * The fence of a table contains its command (```text hearsay sim run churn). The title of a picture contains the command and
 * the name of the plot ("hearsay sim run spread --nodes 1000: growth").
 *
 * Exit codes: 0 no differences, or updated; 1 differences; 64 wrong arguments.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { isMain, root, run, runMain } from "./bootstrap.mjs";
import { build } from "./build.mjs";

/** @typedef {{ command: string, text: string }} Table */
/** @typedef {{ command: string, file: string, source: string }} Picture */

const tablesFile = join(root, "packages/experiments/tables.md");
export const readTables = () => readFileSync(tablesFile, "utf8");
export const readPage = () => readFileSync(join(root, "docs/internals/experiments.md"), "utf8");
const fence = /^```text (hearsay [^\n]*)\n([\s\S]*?)^```$/gm;
/** An empty line, unless a further part of the same table follows. */
const betweenTables = /\n\n(?!.* \(part \d+\)\n)/;
const image = /^!\[[^\]]*\]\(\.\.\/(pictures\/[^ )]+)(?: "(hearsay [^"]*): ([a-z-]+)")?\)$/gm;

async function main() {
  const { write, only, list } = options();
  const commands = [...new Set([...tables(readTables()), ...pictures(readPage())].map(({ command }) => command))];
  const chosen = commands.filter((command) => command.includes(only));
  if (list) {
    for (const command of chosen) console.log(command);
    return 0;
  }
  if (chosen.length === 0) return usage(`--only ${only}: in none of the commands (--list shows them)`);
  await build();
  let differences = 0;
  for (const command of chosen) differences += await check(command, write);
  console.log(`${chosen.length} commands, ${differences} differences${write ? ", written" : ""}`);
  return differences > 0 && !write ? 1 : 0;
}

function options() {
  try {
    const { values } = parseArgs({
      options: {
        write: { type: "boolean", default: false },
        list: { type: "boolean", default: false },
        only: { type: "string", default: "" },
      },
    });
    return values;
  } catch (error) {
    process.exit(usage(error instanceof Error ? error.message : String(error)));
  }
}

/** @param {string} what */
function usage(what) {
  console.error(`experiments: ${what}\nusage: node scripts/experiments.mjs [--write] [--only WORD] [--list]`);
  return 64;
}

/** The recorded tables with their commands. @param {string} text @returns {Table[]} */
export function tables(text) {
  return [...text.matchAll(fence)].map(([, command = "", body = ""]) => ({ command, text: body }));
}

/** @param {string} text @returns {Picture[]} */
export function pictures(text) {
  return [...text.matchAll(image)].map(([line, file = "", command, source]) => {
    if (command === undefined || source === undefined) throw new Error(`a picture has no command: ${line}`);
    return { command, file, source };
  });
}

/** Runs a command and returns the number of differences. @param {string} command @param {boolean} write */
async function check(command, write) {
  const started = Date.now();
  const dir = mkdtempSync(join(tmpdir(), "hearsay-experiment-"));
  try {
    const args = command.split(" ").slice(1);
    const isSimulation = args[0] === "sim";
    const bin = join(root, "packages/hearsay/bin/hearsay.mjs");
    /** @type {import("node:child_process").StdioOptions} */
    const stdio = ["ignore", "pipe", "ignore"];
    const { code, output } = await run(process.execPath, [bin, ...args, ...(isSimulation ? ["--out", dir] : [])], {
      stdio,
    });
    const seconds = ((Date.now() - started) / 1000).toFixed(0);
    console.log(`${command}  (${seconds} s)`);
    if (code !== 0) return differs(`ended with ${code}`);
    // The output also contains the run time, which varies. Only the tables are compared.
    const parts = output.split(betweenTables).map((part) => part.trimEnd());
    let differences = checkTables(command, parts, write);
    for (const picture of pictures(readPage())) {
      if (picture.command === command)
        differences += checkPicture(picture, join(dir, `${args[2]}-${picture.source}.svg`), write);
    }
    return differences;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/** @param {string} command @param {string[]} parts @param {boolean} write */
function checkTables(command, parts, write) {
  let differences = 0;
  const text = readTables().replaceAll(fence, (whole, of, body) => {
    if (of !== command) return whole;
    const now = body
      .trimEnd()
      .split(betweenTables)
      .map((/** @type {string} */ part) => {
        if (parts.includes(part)) return part;
        const title = firstLine(part);
        const other = parts.find((candidate) => firstLine(candidate) === title);
        differences += differs(other === undefined ? `not there: ${title}` : `other figures: ${title}`);
        for (const line of changed(part, other ?? "")) console.log(`    ${line}`);
        return other ?? part;
      });
    return `\`\`\`text ${command}\n${now.join("\n\n")}\n\`\`\``;
  });
  if (write && differences > 0) writeFileSync(tablesFile, text);
  return differences;
}

/** @param {Picture} picture @param {string} made @param {boolean} write */
function checkPicture({ file, source }, made, write) {
  const path = join(root, "docs", file);
  const now = readFileSync(made, "utf8");
  if (readFileSync(path, "utf8") === now) return 0;
  if (write) writeFileSync(path, now);
  return differs(`another picture: ${source} (docs/${file})`);
}

/** @param {string} what */
function differs(what) {
  console.log(`  ${what}`);
  return 1;
}

/** @param {string} text */
function firstLine(text) {
  return text.split("\n", 1)[0];
}

/** The lines that only one of the texts contains. @param {string} was @param {string} is */
function changed(was, is) {
  const [before, after] = [was.split("\n"), is.split("\n")];
  return [
    ...before.filter((line) => !after.includes(line)).map((line) => `- ${line}`),
    ...after.filter((line) => !before.includes(line)).map((line) => `+ ${line}`),
  ];
}

if (isMain(import.meta.url)) await runMain(main);
