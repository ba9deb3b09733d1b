/**
 * Failure detection under load: whole nodes with default options, in virtual time. Needs `npm run build`.
 *
 *   node bench/verdict-matrix.mjs [--sizes 5,20,50] [--seeds 3] [--first-seed 1] [--brief] [--only REGEX] [--limit 240]
 *
 * A row has the median time until no running member lists the victim as alive. Wrong failures are the events `member-failed` about
 * running members, summed over the seeds. A member in a pause of 19 s does not count as running.
 * Virtual time has no CPU cost, so overload does not feed itself here.
 */
import { parseArgs } from "node:util";
import { createTestPool } from "hearsay/testing";
import { median } from "./compare.mjs";

const text = (value) => ({ type: "string", default: value });
const { values: flags } = parseArgs({
  options: {
    sizes: text("5,20,50"),
    seeds: text("3"),
    "first-seed": text("1"),
    brief: { type: "boolean" },
    only: text(""),
    limit: text("240"),
  },
});
const tickMs = 10;
const limitMs = Number(flags.limit) * 1000;
/** From the start of the load: the change begins, the fault happens, and the counts end. */
const [changeAt, faultAt, countedUntil] = [15_000, 23_000, 63_000];

/** Each load returns a member's next stall and the running time after it, in ms. `any(a, b)` is a random number between the two. */
const loads = {
  calm: () => [0, 60_000],
  // Garbage collections; one in fifty takes a second.
  gc: (any) => [any(0, 1) < 0.02 ? 1000 : any(50, 300), any(2000, 8000)],
  // A CPU limit: 70 ms of each 100 are lost, and a collection every five seconds takes three times as long.
  throttled: (any) => [any(0, 1) < 0.02 ? any(150, 900) : 70, 30],
  // Synchronous work such as rendering, for half of the time: the state in which an autoscaler adds servers.
  busy: (any) => [any(100, 800), any(100, 800)],
  saturated: (any) => [any(700, 900), tickMs],
  // A quarter of the members has turns of 3 s, the others of 0.3 s.
  uneven: (any, index) => [index % 4 === 3 ? any(2700, 3300) : any(250, 350), tickMs],
  // A quarter of the members blocks for 2 to 8 s, again and again.
  blocking: (any, index) => (index % 4 === 3 ? [any(2000, 8000), any(500, 3000)] : loads.gc(any)),
  // Two workers of one host stall together, for 3 s in every 5.
  "two workers": (any, index) => (index < 2 ? [3000, 2000] : loads.gc(any)),
};
/** A new process compiles its code after it has joined. */
const compilation = (any) => [1500, 800, 400, 400].map((ms) => [any(ms / 2, ms * 1.5), any(100, 600)]);

const faults = {
  "lost machine": (pool, index) => pool.crash(index, { powerCut: true }),
  "frozen process": (pool, index) => pool.pause(index, 2 * limitMs),
  "crashed process": (pool, index) => pool.crash(index),
  "lost quarter": (pool, index) => pool.crash(index, { powerCut: true }),
};

/** An earlier fault: a pause that ends 3 s before the row's fault. Each function selects the members that pause. */
const [pauseAt, pauseMs] = [1000, 19_000];
const pauses = {
  "after its own pause": (victims) => victims,
  "after another member's pause": (_victims, others) => others.slice(0, 1),
  "after a pause of two workers": (_victims, others) => others.slice(0, 2),
};

/** "deploy" replaces a tenth of the pool every 6 s, or one member. "scale-up" doubles the pool at once, up to the row's size. */
const situations = [
  ["lost machine", "calm", "steady"],
  ["lost machine", "gc", "deploy"],
  ["lost machine", "gc", "scale-up"],
  ["lost machine", "throttled", "deploy"],
  ["lost machine", "throttled", "scale-up"],
  ["lost machine", "busy", "steady"],
  ["lost machine", "busy", "deploy"],
  ["lost machine", "busy", "scale-up"],
  ["lost machine", "saturated", "steady"],
  ["lost machine", "saturated", "scale-up"],
  ["lost machine", "uneven", "deploy"],
  ["lost machine", "blocking", "steady"],
  ["lost quarter", "busy", "steady"],
  ["crashed process", "busy", "scale-up"],
  ["frozen process", "calm", "steady"],
  ["frozen process", "gc", "deploy"],
  ["frozen process", "busy", "scale-up"],
  ["frozen process", "saturated", "steady"],
  ["frozen process", "blocking", "steady"],
  ["frozen process", "two workers", "steady"],
  ...Object.keys(pauses).map((pause) => ["frozen process", "calm", pause]),
];

/** The rows of `--brief`, which bench/README.md shows. */
const briefRows = [
  "lost machine, calm, steady",
  "lost machine, busy, deploy",
  "lost machine, saturated, steady",
  "lost machine, blocking, steady",
  "frozen process, calm, steady",
];
const isChosen = (row) => new RegExp(flags.only).test(row) && (!flags.brief || briefRows.includes(row));

/** Each member has random numbers of its own, so that a change of the protocol leaves its stalls the same. */
function randomOf(seed) {
  let count = Math.imul(seed, 0x2545f491);
  return (from, to) => {
    count = (count + 0x9e3779b9) | 0;
    let mixed = Math.imul(count ^ (count >>> 16), 0x85ebca6b);
    mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
    return from + (((mixed ^ (mixed >>> 16)) >>> 0) / 2 ** 32) * (to - from);
  };
}

async function runOnce([fault, load, change], size, seed) {
  const firstSize = change === "scale-up" ? Math.ceil(size / 2) : size;
  const pool = await createTestPool({ nodes: firstSize, seed });
  // The pool's own start is a growth, too, and must be over.
  await pool.advance("30s");
  const began = pool.now();
  const time = () => pool.now() - began;
  const result = { seconds: Infinity, failures: 0 };
  const running = new Map();
  const enter = (node, isNew) => {
    const index = pool.nodes.indexOf(node);
    const any = randomOf(seed * 10_000 + index);
    running.set(node.name, {
      node,
      index,
      any,
      first: isNew ? compilation(any) : [],
      stallAt: load === "two workers" && index < 2 ? 0 : time() + any(0, isNew ? 100 : 3000),
      pausedUntil: -1,
    });
    const isAwake = (name) => running.has(name) && time() > running.get(name).pausedUntil;
    const isWrong = ({ name }) => Number(isAwake(name) && running.has(node.name) && time() <= countedUntil);
    node.on("member-failed", (member) => {
      result.failures += isWrong(member);
    });
  };
  for (const node of pool.nodes) enter(node, false);
  const victims = [...running.values()].filter(({ index }) => index % 4 === 2).slice(fault === "lost quarter" ? 0 : -1);
  const old = [...running.values()].filter((one) => !victims.includes(one));
  const ignore = () => {};
  const add = () => pool.add().then((node) => enter(node, true), ignore);
  const replace = async ({ node }) => {
    await add();
    running.delete(node.name);
    await node
      .leave()
      .finally(() => node.close())
      .catch(ignore);
  };
  const isListed = ({ node: { name } }) =>
    [...running.values()].some(({ node }) => !["failed", "left", undefined].includes(node.member(name)?.status));

  for (let at = 0; at < faultAt + limitMs && (at < countedUntil || result.seconds === Infinity); at += tickMs) {
    if (change === "scale-up" && at === changeAt) for (let i = firstSize; i < size; i++) void add();
    if (change === "deploy" && at >= changeAt && (at - changeAt) % 6000 === 0)
      old.splice(-Math.ceil(size / 10)).forEach(replace);
    for (const one of at === pauseAt && change in pauses ? pauses[change](victims, old) : []) {
      pool.pause(one.index, pauseMs);
      one.pausedUntil = at + pauseMs;
    }
    for (const { node, index } of at === faultAt ? victims : []) {
      running.delete(node.name);
      faults[fault](pool, index);
    }
    for (const one of running.values()) {
      if (at < one.stallAt) continue;
      const [stallMs, runMs] = one.first.shift() ?? loads[load](one.any, one.index);
      if (stallMs > 0) pool.pause(one.index, stallMs);
      one.stallAt = at + stallMs + runMs;
    }
    if (at > faultAt && at % 100 === 0 && result.seconds === Infinity && !victims.some(isListed))
      result.seconds = (at - faultAt) / 1000;
    await pool.advance(tickMs);
  }
  for (const index of pool.nodes.keys()) pool.crash(index, { powerCut: true });
  return result;
}

async function cellsOf(situation, size) {
  const results = [];
  for (let i = 0; i < Number(flags.seeds); i++)
    results.push(await runOnce(situation, size, Number(flags["first-seed"]) + i));
  const seconds = median(results.map((one) => one.seconds));
  const failures = results.reduce((sum, one) => sum + one.failures, 0);
  return [seconds === Infinity ? `over ${flags.limit}` : seconds.toFixed(1), failures];
}

process.removeAllListeners("warning");
const columns = ["members", "seconds", "wrong failures"];
const print = (...cells) => console.log(`| ${cells.join(" | ")} |`);
print("fault, load, change", ...columns);
print("---", ...columns.map(() => "---:"));
for (const situation of situations.filter((one) => isChosen(one.join(", ")))) {
  for (const size of flags.sizes.split(",").map(Number)) {
    print(situation.join(", "), size, ...(await cellsOf(situation, size)));
  }
}
process.exit(0);
