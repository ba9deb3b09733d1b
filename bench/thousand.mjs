// @ts-check
/**
 * Large pools on loopback, in four processes, with default options and a key. All members start at once, with one seed. At the end one
 * process is killed. Needs Linux, and Go for memberlist.
 *
 *   node bench/thousand.mjs [--n 1000] [--beside 100] [--settle 20] [--limit 600]
 *
 * `--beside` is the size of a pool of memberlist and of one of Hearsay, and `--n` the size of Hearsay alone; 0 skips either. `--settle` is the
 * pause after the start and after the kill, and the duration of the measurement at rest. `--limit` is the time for forming a pool. Both are
 * in seconds. Ends with 1 if a pool of Hearsay does not form, misses the kill, or fails a living member.
 */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { runMain, SetupError } from "../scripts/bootstrap.mjs";
import { build } from "../scripts/build.mjs";
import { median, memberlistProgram } from "./compare.mjs";
import { hearsay, Process, until } from "./hosts/processes.mjs";

const { values: flags } = parseArgs({
  options: {
    n: { type: "string", default: "1000" },
    beside: { type: "string", default: "100" },
    settle: { type: "string", default: "20" },
    limit: { type: "string", default: "600" },
  },
});
const processes = 4;
const settleS = Number(flags.settle);
/** Members that join the formed pool and are killed, one after another. */
const trials = 3;
/** The next trial waits until the pool uses less than this number of cores. */
const calmCores = 1.5;
const titles = { quarter: "a quarter is killed: until all know, s", wrong: "wrong failures reported" };

const seconds = () => performance.now() / 1000;
const sum = (/** @type {number[]} */ values) => values.reduce((a, b) => a + b, 0);
const typical = (/** @type {number[]} */ values) => (values.some(Number.isNaN) ? Number.NaN : median(values));
const nameOf = (/** @type {number} */ i) => `node-${String(i).padStart(5, "0")}`;

function shown(/** @type {number | undefined} */ value) {
  if (value === undefined) return "";
  return Number.isNaN(value) ? "not in time" : String(Number(value.toFixed(value < 100 ? 1 : 0)));
}

/** Milliseconds until a condition is met; NaN after the limit.
 *  @param {() => boolean | Promise<boolean>} isMet */
async function timeUntil(isMet, limitS = 30, everyMs = 5) {
  const began = performance.now();
  for (; !(await isMet()); await sleep(everyMs)) if (performance.now() - began > limitS * 1000) return Number.NaN;
  return performance.now() - began;
}

/**
 * Forms and measures one pool. Returns the figures by their titles.
 * @param {number} perProcess members in each process
 * @param {(first: number, count: number) => Process} open starts a process whose members wait for the command `start`
 * @returns {Promise<Record<string, number>>}
 */
async function measure(perProcess, open) {
  const pool = Array.from({ length: processes }, (_, i) => open(i * perProcess, perProcess));
  const joiners = new Map(
    Array.from({ length: trials }, (_, i) => processes * perProcess + i).map((i) => [nameOf(i), open(i, 1)]),
  );
  await until("the processes have started", () => [...pool, ...joiners.values()].every(({ isReady }) => isReady));
  const cpuS = () => sum(pool.map(({ cpuUs }) => cpuUs)) / 1e6;
  const coresIn = async (/** @type {number} */ ms) => {
    const [used, at] = [cpuS(), seconds()];
    await sleep(ms);
    return (cpuS() - used) / (seconds() - at);
  };
  const untilCalm = (/** @type {number} */ ms) => timeUntil(async () => (await coresIn(ms)) < calmCores, 20);
  const failuresOf = (/** @type {(name: string) => boolean} */ isMeant) =>
    sum(pool.map(({ failures }) => failures.filter(isMeant).length));
  const size = processes * perProcess;
  /** @type {Set<string>} */
  const killed = new Set();
  let failuresBeforeKill = 0;
  const wrongFailures = () => failuresBeforeKill + failuresOf((name) => !killed.has(name));
  const kill = (/** @type {Process} */ { child }, /** @type {string[]} */ names) => {
    failuresBeforeKill += failuresOf((name) => names.includes(name));
    for (const name of names) killed.add(name);
    child.kill("SIGKILL");
  };
  const end = (/** @type {Record<string, number>} */ figures) => {
    for (const { child } of [...pool, ...joiners.values()]) child.kill("SIGKILL");
    return { ...figures, [titles.wrong]: wrongFailures() };
  };
  const listed = async () => sum(await Promise.all(pool.map((one) => one.run("alive"))));

  // The seed is the first member of the first process.
  await pool[0]?.run("start 1");
  const cpuBefore = cpuS();
  const started = Promise.all(pool.map((one) => one.run(`start ${perProcess}`)));
  const limitS = Number(flags.limit);
  const formingMs = await Promise.race([
    timeUntil(async () => (await started.then(listed)) === size ** 2, limitS, size),
    // An overloaded process may not answer at all.
    sleep(limitS * 1000, Number.NaN),
  ]);
  const forming = { "start: until all list all, s": formingMs / 1000, "start: CPU seconds": cpuS() - cpuBefore };
  console.error(`${size} members after ${shown(formingMs)} ms, with ${wrongFailures()} wrong failures`);
  if (Number.isNaN(formingMs)) return end(forming);

  await sleep(settleS * 1000);
  const coresAtRest = await coresIn(settleS * 1000);
  const memoryMb = sum(pool.map(({ residentMb }) => residentMb));

  void pool[0]?.run("say");
  const messageMs = await timeUntil(() => sum(pool.map(({ heard }) => heard)) >= size);
  const [joinsMs, crashesMs] = /** @type {[number[], number[]]} */ ([[], []]);
  for (const [name, joiner] of joiners) {
    const listers = () => sum(pool.map(({ alive }) => alive.get(name) ?? 0));
    await untilCalm(4000);
    void joiner.run("start 1");
    joinsMs.push(await timeUntil(() => listers() >= size));
    await sleep(4000);
    await untilCalm(4000);
    // A member that does not list the joiner would seem to know of the crash at once.
    const isListed = listers() >= size;
    kill(joiner, [name]);
    const crashMs = await timeUntil(() => listers() <= 0, 60);
    crashesMs.push(isListed ? crashMs : Number.NaN);
    console.error(`join after ${joinsMs.at(-1)?.toFixed(0)} ms, crash after ${crashesMs.at(-1)?.toFixed(0)} ms`);
  }

  const [survivors, victim] = [pool.slice(0, -1), /** @type {Process} */ (pool.at(-1))];
  const quarter = Array.from({ length: perProcess }, (_, i) => nameOf(size - 1 - i));
  await untilCalm(4000);
  kill(victim, quarter);
  const isKnown = () => survivors.every(({ alive }) => quarter.every((name) => (alive.get(name) ?? 0) <= 0));
  const quarterMs = await timeUntil(isKnown, 300, 50);
  await sleep(settleS * 1000);
  return end({
    ...forming,
    "at rest: CPU of all processes, % of one core": 100 * coresAtRest,
    "at rest: resident memory of all processes, MB": memoryMb,
    "one message: until all have it, ms": messageMs,
    "one join: until all list it, ms": typical(joinsMs),
    "one crash: until all know, ms": typical(crashesMs),
    [titles.quarter]: quarterMs / 1000,
  });
}

async function measureMemberlist(/** @type {number} */ size) {
  const line = [await memberlistProgram(), "members", "--paced", "--net=241", "--seed=127.241.0.0:7946"];
  return measure(size / processes, (first, count) => new Process([...line, `--first=${first}`, `--n=${count}`]));
}

/** @param {number} size
 *  @param {number} net the second byte of the pool's addresses */
function measureHearsay(size, net) {
  const keys = [randomBytes(32).toString("base64")];
  const optionsOf = (/** @type {number} */ i) => ({
    name: nameOf(i),
    bind: `127.${net}.${i >> 8}.${i & 255}:7946`,
    seeds: i === 0 ? [] : [`127.${net}.0.0:7946`],
    keys,
  });
  return measure(size / processes, (first, length) => {
    const members = Array.from({ length }, (_, i) => optionsOf(first + i));
    return hearsay(members, undefined, ["--paced"]);
  });
}

await runMain(async () => {
  const [beside, alone] = [Number(flags.beside), Number(flags.n)];
  if (![beside, alone].every((size) => size >= 0 && size % processes === 0))
    throw new SetupError(`--n and --beside must be multiples of ${processes}`);
  await build();
  const theirs = beside > 0 ? [{ head: `memberlist, ${beside}`, figures: await measureMemberlist(beside) }] : [];
  const ours = [];
  for (const [i, size] of [beside, alone].entries())
    if (size > 0) ours.push({ head: `Hearsay, ${size}`, figures: await measureHearsay(size, 239 + i) });
  const pools = [...theirs, ...ours];
  const print = (/** @type {string[]} */ ...cells) => console.log(`| ${cells.join(" | ")} |`);
  print("", ...pools.map(({ head }) => head));
  print("---", ...pools.map(() => "---:"));
  for (const title of new Set(pools.flatMap(({ figures }) => Object.keys(figures))))
    print(title, ...pools.map(({ figures }) => shown(figures[title])));
  const isRight = ours.every(({ figures }) => Number.isFinite(figures[titles.quarter]) && figures[titles.wrong] === 0);
  process.exit(isRight ? 0 : 1);
});
