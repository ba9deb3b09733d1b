/** The command line of `npm run links`. */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { type Build, loadBuild } from "./build.ts";
import { type Figures, figuresOf, worseFigures } from "./figures.ts";
import { links } from "./links.ts";
import type { Run } from "./play/play.ts";
import { allRows, type Row, rowsNamed } from "./rows.ts";
import { heading, lineOf } from "./table.ts";
import { workloads } from "./workloads.ts";

const USAGE = `npm run links -- [LINK:WORKLOAD | LINK | WORKLOAD]... [--seeds FIRST[-LAST]] [--beside COMMIT] [--checkout FOLDER]
Plays all rows of the matrix, or the named ones, on this checkout and on the last release.
  --seeds     one seed, or a range (default 1-3)
  --beside    compares with another commit
  --checkout  plays the sources of another checkout in place of this one
Links: ${Object.keys(links).join(", ")}
Workloads: ${Object.keys(workloads).join(", ")}
Exit codes: 0 no row is clearly worse; 1 a row is clearly worse; 64 wrong arguments`;

function readOptions(args: string[], root: string) {
  const options = { seeds: { type: "string" }, beside: { type: "string" }, checkout: { type: "string" } } as const;
  try {
    const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
    const { seeds: range = "1-3", beside, checkout = root } = values;
    const unknown = positionals.find((name) => rowsNamed(name).length === 0);
    if (unknown !== undefined) return { problem: `unknown row ${unknown}` };
    const seeds = seedsIn(range);
    if (seeds.length === 0) return { problem: `--seeds must be a number or a range such as 1-10, received "${range}"` };
    if (!existsSync(join(checkout, "packages")))
      return { problem: `--checkout must be a checkout of this project, received "${checkout}"` };
    const rows = positionals.length > 0 ? positionals.flatMap(rowsNamed) : allRows;
    return { rows, seeds, beside, checkout: resolve(checkout) };
  } catch (error) {
    return { problem: (error as Error).message };
  }
}

/** Empty if the text is not a seed or an ascending range. */
function seedsIn(range: string): number[] {
  const [, first, last = first] = /^(\d{1,6})(?:-(\d{1,6}))?$/.exec(range) ?? [];
  if (first === undefined) return [];
  return Array.from({ length: Number(last) - Number(first) + 1 }, (_, nth) => Number(first) + nth);
}

async function measure(build: Build, row: Row, seeds: readonly number[]): Promise<Figures> {
  const runs: Run[] = [];
  for (const seed of seeds) runs.push(await build.play(row, seed));
  return figuresOf(runs);
}

/** @param checkoutOf builds a commit, by default the last release, and returns its path */
export async function main(
  args: string[],
  root: string,
  checkoutOf: (commit?: string) => Promise<string>,
): Promise<number> {
  const options = readOptions(args, root);
  if (options.problem !== undefined) {
    console.error(`${options.problem}\n\n${USAGE}`);
    return 64;
  }
  const { rows, seeds, beside, checkout } = options;
  const ours = await loadBuild(root, checkout);
  const theirs = await loadBuild(root, await checkoutOf(beside));
  const title = beside?.slice(0, 12) ?? theirs.version;
  console.log(`checkout: ${ours.folder}\n${title}: ${theirs.folder}\n\n${heading}`);

  const failures: string[] = [];
  for (const row of rows) {
    const own = await measure(ours, row, seeds);
    const other = await measure(theirs, row, seeds);
    const worse = worseFigures(own, other).join(", ");
    if (worse) failures.push(`${row.name}: WORSE: ${worse}`);
    console.log(`${row.name}\n${lineOf("checkout", own)}${worse && `  WORSE: ${worse}`}\n${lineOf(title, other)}`);
  }
  console.log(`\n${failures.join("\n") || `No row is clearly worse than in ${title}.`}`);
  return failures.length > 0 ? 1 : 0;
}
