// @ts-check
/**
 * Raw pools of Hearsay beside HashiCorp's memberlist: both do the same work in turns. Needs Go.
 *
 *   node bench/run.mjs cluster [--n 100] [--rest 15] [--broadcasts 5]     idle nodes and broadcasts
 *   node bench/run.mjs rush [--n 300] [--runs 2]                          members that join at once
 *   node bench/run.mjs codec [--round 0.2]                                encoding and decoding on one core
 */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { root, run, runMain, SetupError } from "../scripts/bootstrap.mjs";
import { build } from "../scripts/build.mjs";
import { median, memberlistProgram } from "./compare.mjs";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    n: { type: "string" },
    rest: { type: "string", default: "15" },
    broadcasts: { type: "string", default: "5" },
    runs: { type: "string", default: "2" },
    round: { type: "string", default: "0.2" },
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
  const args = ["cluster", `--n=${values.n ?? 100}`, `--rest=${values.rest}`, `--broadcasts=${values.broadcasts}`];
  /** @type {{ rest?: Record<string, number>, broadcast?: Record<string, number[]> }[]} */
  const both = [await measure([memberlist, ...args, net()]), await measure([...ourCluster, ...args, net()])];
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

/** @param {string} memberlist */
async function rush(memberlist) {
  const n = values.n ?? 300;
  /** @type {{ complete: boolean, seconds: number, cpuSeconds: number, packets: number }[][]} */
  const both = [[], []];
  for (let i = 0; i < Number(values.runs); i++)
    for (const [j, program] of [[memberlist], ourCluster].entries())
      both[j]?.push(await measure([...program, "rush", `--n=${n}`, "--limit=15", net()]));
  const mean = (/** @type {"seconds" | "cpuSeconds" | "packets"} */ key) =>
    both.map((runs) => runs.reduce((sum, one) => sum + one[key], 0) / runs.length);
  const complete = both.map((runs) => `${runs.filter((one) => one.complete).length} of ${runs.length}`);
  console.log(`| runs in which all ${n} nodes list all others within 15 s | ${complete.join(" | ")} | |`);
  row("duration of a run, s", mean("seconds"), 1);
  row("CPU time, s", mean("cpuSeconds"), 1);
  row("packets", mean("packets"));
}

/** @param {string} memberlist */
async function codec(memberlist) {
  const round = `--round=${values.round}`;
  /** @type {{ name: string, ns: number }[][]} */
  const [theirs = [], ours = []] = [
    await measure([memberlist, "codec", round]),
    await measure([process.execPath, join(root, "bench/codec.mjs"), "--json", round]),
  ];
  for (const { name, ns } of theirs) {
    const own = ours.find((one) => one.name === name);
    if (own) row(`${name}, ns`, [ns, own.ns]);
  }
}

await runMain(async () => {
  const part = [cluster, rush, codec].find(({ name }) => name === positionals[0]);
  if (!part) throw new SetupError("name the part: node bench/run.mjs cluster|rush|codec");
  await build();
  const memberlist = await memberlistProgram();
  console.log("| | memberlist | Hearsay | ratio |\n| --- | ---: | ---: | ---: |");
  await part(memberlist);
  return 0;
});
