// @ts-check
/**
 * Raw pools of Hearsay beside HashiCorp's memberlist: both rest and broadcast, one after the other. Needs Go.
 *
 *   node bench/run.mjs cluster [--n 100] [--rest 15] [--broadcasts 5]
 */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { root, run, runMain, SetupError } from "../scripts/bootstrap.mjs";
import { build } from "../scripts/build.mjs";
import { median, memberlistProgram } from "./compare.mjs";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    n: { type: "string", default: "100" },
    rest: { type: "string", default: "15" },
    broadcasts: { type: "string", default: "5" },
  },
});
const ourCluster = [process.execPath, "--expose-gc", join(root, "bench/cluster.mjs")];
/** Each run uses its own addresses, so that it does not reach other pools on this machine. */
const net = () => `--net=${64 + Math.floor(Math.random() * 190)}`;

/** Runs a measuring program. The last line of its output is the report.
 *  @template Result
 *  @param {readonly string[]} line
 *  @returns {Promise<Result>} */
async function measure([command = "", ...args]) {
  const { code, output } = await run(command, args);
  if (code !== 0) throw new SetupError(`${command} ${args.join(" ")} ended with ${code}:\n${output.slice(-2000)}`);
  return JSON.parse(output.trim().split("\n").at(-1) ?? "").result;
}

/** @param {string} title
 *  @param {number[]} figures of memberlist and of Hearsay */
function row(title, [other = 0, own = 0], digits = 0) {
  const ratio = other > 0 ? (own / other).toFixed(2) : "–";
  console.log(`| ${title} | ${other.toFixed(digits)} | ${own.toFixed(digits)} | ${ratio} |`);
}

/** @param {string} memberlist */
async function cluster(memberlist) {
  const args = [`--n=${values.n}`, `--rest=${values.rest}`, `--broadcasts=${values.broadcasts}`];
  /** @type {{ rest?: Record<string, number>, broadcast?: Record<string, number[]> }[]} */
  const both = [await measure([memberlist, "cluster", ...args, net()]), await measure([...ourCluster, ...args, net()])];
  if (both.some(({ rest, broadcast }) => !rest || broadcast?.incomplete))
    throw new SetupError("a join or a broadcast has not reached all nodes");
  const rest = (/** @type {string} */ key, scale = 1) => both.map((one) => scale * Number(one.rest?.[key]));
  const broadcast = (/** @type {string} */ key) => both.map((one) => median(one.broadcast?.[key] ?? []));
  row("at rest: CPU µs per node and second", rest("cpuMsPerNodeSecond", 1000));
  row("at rest: packets sent per node and second", rest("packetsPerNodeSecond"), 2);
  row("at rest: bytes sent per node and second", rest("bytesPerNodeSecond"));
  row("at rest: resident memory of the process, MB", rest("rssMb"));
  row("at rest: live objects and stacks per node, kB", rest("liveKbPerNode"));
  row("broadcast of 64 bytes: until half of the nodes have it, ms", broadcast("ms50"));
  row("broadcast of 64 bytes: until all nodes have it, ms", broadcast("ms100"));
  row("broadcast of 64 bytes: packets", broadcast("packets"));
  row("broadcast of 64 bytes: CPU ms of all nodes", broadcast("cpuMs"));
}

await runMain(async () => {
  if (positionals[0] !== "cluster") throw new SetupError("name the part: node bench/run.mjs cluster");
  await build();
  const memberlist = await memberlistProgram();
  console.log("| | memberlist | Hearsay | ratio |\n| --- | ---: | ---: | ---: |");
  await cluster(memberlist);
  return 0;
});
