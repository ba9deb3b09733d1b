// @ts-check
/** Writes the tables of `results/` into the marked blocks of the pages, without measuring: `node bench/tables.mjs`. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isMain, root } from "../scripts/bootstrap.mjs";
import { headlines, parts } from "./parts.mjs";

/** @typedef {{ command: string, version: string, machine: string, date: string, seconds: number, tables: string[][] }} Result */

export const block = /<!-- figures: (\S+) -->.*?<!-- \/figures -->/gs;

/** The pages that may have blocks. */
export function pages() {
  const docs = readdirSync(join(root, "docs"), { recursive: true, encoding: "utf8" });
  return ["README.md", "bench/README.md", ...docs.filter((path) => path.endsWith(".md")).map((path) => `docs/${path}`)];
}

/** The text of a page with the saved figures in its blocks. @param {string} text */
export function withFigures(text) {
  return text.replace(block, (_, name) => {
    return `<!-- figures: ${name} -->\n\n${name === "headline" ? headline() : figures(name)}\n\n<!-- /figures -->`;
  });
}

export function writePages() {
  for (const path of pages().map((page) => join(root, page))) {
    const text = readFileSync(path, "utf8");
    if (withFigures(text) !== text) writeFileSync(path, withFigures(text));
  }
}

/** @param {string} name
 *  @returns {Result | undefined} */
function saved(name) {
  if (!Object.hasOwn(parts, name)) throw new Error(`bench/parts.mjs has no part "${name}"`);
  const path = join(root, "bench/results", `${name}.json`);
  return existsSync(path) ? JSON.parse(readFileSync(path, "utf8")) : undefined;
}

/** @param {string} name */
function figures(name) {
  const result = saved(name);
  if (!result) return `No current result. \`node bench/measure.mjs ${name}\` measures this.`;
  const { tables, command, version, machine, date } = result;
  const source = `\`${command}\` (part \`${name}\`): Hearsay ${version}, ${machine}, ${date}.`;
  return [...tables.map((lines) => table(lines.map(cellsOf))), source].join("\n\n");
}

function headline() {
  return table([["Measure", "Hearsay", "Comparison"], ["---", "---:", "---"], ...headlines.map(headlineRow)]);
}

/** @param {(typeof headlines)[number]} entry */
function headlineRow({ title, part, row, ours, other, program = other, kind }) {
  const lines = saved(part)?.tables[0];
  if (!lines) return [title, "no current result", ""];
  const [heads = [], ...body] = lines.map(cellsOf);
  const cells = body.find(([first]) => first === row) ?? [];
  const [own, theirs] = [ours, other].map((column) => Number(cells[heads.indexOf(column)]));
  if (own && theirs) return [title, own.toFixed(0), comparison(own / theirs, kind, program)];
  throw new Error(`bench/results/${part}.json has no row "${row}" with "${ours}" and "${other}": see bench/parts.mjs`);
}

/**
 * Says in words whether a figure is a win or a loss. Runs differ by about 15 %, so closer figures are about equal.
 * @param {number} ratio Hearsay's figure divided by the other program's
 * @param {string} kind `time`, `cost` or `rate`. Only a rate is better when it is higher
 * @param {string} program
 */
export function comparison(ratio, kind, program) {
  const factor = Math.max(ratio, 1 / ratio);
  if (factor < 1.15) return `About equal to ${program}`;
  const isWin = kind === "rate" ? ratio > 1 : ratio < 1;
  const [better, worse] = kind === "cost" ? ["less than", "as much as"] : ["faster than", "slower than"];
  const times = `${factor.toFixed(factor < 10 ? 1 : 0)} times`;
  return isWin ? `Win: ${times} ${better} ${program}` : `Loss: ${times} ${worse} ${program}`;
}

/** @param {string} line */
function cellsOf(line) {
  return line
    .slice(1, -1)
    .split("|")
    .map((cell) => cell.trim());
}

/** Puts commas between the thousands of a whole number. @param {string} cell */
function grouped(cell) {
  return /^\d+$/.test(cell) ? Number(cell).toLocaleString("en-US") : cell;
}

/** @param {string[][]} rows */
function table(rows) {
  return rows.map((cells) => `| ${cells.map(grouped).join(" | ")} |`).join("\n");
}

if (isMain(import.meta.url)) writePages();
