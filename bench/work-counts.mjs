// @ts-check
/**
 * Counts the function calls, packets and streams of a member, beside the last release: at rest, in a common start, and for each kind of
 * change. Whole nodes run in virtual time with one seed, so a busy machine gives the same table as an idle one.
 *
 *   node bench/work-counts.mjs [--n 40]
 *
 * The calls omit the simulator, the code for real sockets and the work inside Node.js. A change of the protocol also changes the nodes'
 * random choices, so confirm a small difference with another `--n`.
 */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { isMain, root, run, runMain, SetupError } from "../scripts/bootstrap.mjs";
import { build } from "../scripts/build.mjs";
import { lastRelease, released } from "../scripts/released.mjs";

/** @typedef {import("./work-counts/count.mjs").Row} Row */

/** The decimal places of each count. */
const places = /** @type {const} */ ([
  ["calls", 0],
  ["packets", 1],
  ["streams", 2],
]);

/** @param {string} checkout must be built
 *  @param {number} size
 *  @returns {Promise<Row[]>} */
export async function countWork(checkout, size) {
  const program = join(root, "bench/work-counts/count.mjs");
  const { code, output } = await run(process.execPath, ["--no-warnings", program, checkout, String(size)]);
  if (code !== 0) throw new SetupError(`counting the work of ${checkout} has failed:\n${output.trim()}`);
  return JSON.parse(output);
}

/** @param {Row[]} own
 *  @param {Row[]} other the same rows of the last release
 *  @param {number} size */
export function tableOf(own, other, size) {
  const heads = places.flatMap(([key]) => [key, `${key} in ${lastRelease.version}`]).toSpliced(2, 0, "ratio of calls");
  const rows = own.map((row, i) => {
    const before = other[i] ?? row;
    const cells = places.flatMap(([key, digits]) => [row, before].map((one) => rounded(one[key], digits)));
    return [row.title, ...cells.toSpliced(2, 0, (row.calls / before.calls).toFixed(2))];
  });
  const lines = [[`For each of ${size} members`, ...heads], ["---", ...heads.map(() => "---:")], ...rows];
  return lines.map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

/** Subtracting the idle work can leave a tiny negative count, which must not read "-0.00".
 *  @param {number} count
 *  @param {number} digits */
function rounded(count, digits) {
  return Number(count.toFixed(digits)).toFixed(digits);
}

async function main() {
  const { values: flags } = parseArgs({ options: { n: { type: "string", default: "40" } } });
  const size = Number(flags.n);
  if (!Number.isInteger(size) || size < 2)
    throw new SetupError(`--n must be an integer of at least 2, received ${JSON.stringify(flags.n)}`);
  await build();
  const checkout = await released();
  const [own, other] = await Promise.all([countWork(root, size), countWork(checkout, size)]);
  console.log(tableOf(own, other, size));
  return 0;
}

if (isMain(import.meta.url)) await runMain(main);
