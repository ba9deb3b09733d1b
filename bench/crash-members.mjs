// @ts-check
/**
 * Members of one pool in this process, for bench/crash.mjs. Prints `ready` after the start, `joined NAME` for each
 * member that each of them sees join, and `failed NAME` for each that it declares failed.
 *
 *   node bench/crash-members.mjs --n=33 --net=44 --first=0 --seed=127.44.0.0:7946
 */
import { parseArgs } from "node:util";
import { createNode } from "../packages/hearsay/dist/index.js";

const { values: flags } = parseArgs({
  options: {
    n: { type: "string", default: "1" },
    net: { type: "string", default: "44" },
    first: { type: "string", default: "0" },
    seed: { type: "string" },
    grace: { type: "string", default: "250" },
  },
});
const first = Number(flags.first);
/** Lines of this turn of the event loop. Written together, because each write to a pipe blocks the process. */
let lines = "";
/** @param {string} line */
function print(line) {
  if (lines === "") setImmediate(flush);
  lines += `${line}\n`;
}
function flush() {
  process.stdout.write(lines);
  lines = "";
}

for (let i = first; i < first + Number(flags.n); i++) {
  const node = await createNode({
    name: `node-${String(i).padStart(5, "0")}`,
    bind: `127.${flags.net}.${i >> 8}.${i & 255}:7946`,
    seeds: flags.seed ? [flags.seed] : [],
    insecure: true,
    crashGraceMs: Number(flags.grace),
  });
  node.on("member-join", ({ name }) => print(`joined ${name}`));
  node.on("member-failed", ({ name }) => print(`failed ${name}`));
}
print("ready");
