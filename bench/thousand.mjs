// @ts-check
/**
 * A large pool on loopback, in four processes: first Go's memberlist, then whole nodes of Hearsay. Needs Linux and Go.
 *
 *   node bench/thousand.mjs [--n 1000] [--memberlist 1000] [--wave 8] [--watch 300] [--settle 20] [--limit 900]
 *
 * `--n` is the size of both pools, unless `--memberlist` gives that pool another size.
 * Members join through one seed in waves. The next wave starts when nearly all list all, and the gossip has calmed down. `--watch` is the time in
 * which Hearsay's wrong failures are counted, `--settle` the pause before the measurement at rest, `--limit` the time for forming a pool:
 * seconds. A pool that runs out of time, or fails a member wrongly, stops growing, and is measured at the size that it has.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { runMain, SetupError } from "../scripts/bootstrap.mjs";
import { build } from "../scripts/build.mjs";
import { median, memberlistProgram } from "./compare.mjs";
import { hearsay, Process, until } from "./hosts/processes.mjs";

const { values: flags } = parseArgs({
  options: {
    n: { type: "string", default: "1000" },
    memberlist: { type: "string" },
    wave: { type: "string", default: "8" },
    watch: { type: "string", default: "300" },
    settle: { type: "string", default: "20" },
    limit: { type: "string", default: "900" },
  },
});
const processes = 4;
const perWave = Number(flags.wave) / processes;
const settleS = Number(flags.settle);
const restS = Math.min(20, settleS);
/** Members that join the formed pool and are killed, one after another. */
const trials = 3;
/** The next wave or trial waits until the pool uses less than this number of cores. */
const calmCores = 1.5;

const seconds = () => performance.now() / 1000;
const sum = (/** @type {number[]} */ values) => values.reduce((a, b) => a + b, 0);
const typical = (/** @type {number[]} */ values) => (values.some(Number.isNaN) ? Number.NaN : median(values));
const nameOf = (/** @type {number} */ i) => `node-${String(i).padStart(5, "0")}`;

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
 * @param {number} watchS shortest time in which wrong failures are counted
 */
async function measure(perProcess, open, watchS) {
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
  let failuresBeforeKill = 0;
  const wrongFailures = () => failuresBeforeKill + failuresOf((name) => !joiners.has(name));
  let size = 0;
  const listed = async () => sum(await Promise.all(pool.map((one) => one.run("alive"))));

  const [began, cpuBefore] = [seconds(), cpuS()];
  // The seed is the first member of the first process.
  await pool[0]?.run("start 1");
  for (let each = 0; each < perProcess && seconds() - began < Number(flags.limit) && wrongFailures() === 0; ) {
    if (each > 0) await untilCalm(250);
    const count = Math.min(perWave, perProcess - each);
    await Promise.all(pool.map((one, i) => one.run(`start ${count - Number(i + each === 0)}`)));
    each += count;
    size = each * processes;
    // A few members can stay unlisted until the next push/pull.
    await timeUntil(async () => (await listed()) >= 0.999 * size ** 2, 30, 100);
    console.error(`${size} members after ${(seconds() - began).toFixed(0)} s`);
  }
  const formedAt = seconds();
  const forming = {
    members: size,
    "forming: seconds": formedAt - began,
    "forming: CPU seconds": cpuS() - cpuBefore,
  };

  await sleep(settleS * 1000);
  const rest = {
    "at rest: CPU µs per node and second": ((await coresIn(restS * 1000)) * 1e6) / size,
    "at rest: resident memory of all processes, MB": sum(pool.map(({ residentMb }) => residentMb)),
  };

  void pool[0]?.run("say");
  const messageMs = await timeUntil(() => sum(pool.map(({ heard }) => heard)) >= size, 5);
  const [joinsMs, crashesMs] = /** @type {[number[], number[]]} */ ([[], []]);
  for (const [name, joiner] of joiners) {
    const listers = () => sum(pool.map(({ alive }) => alive.get(name) ?? 0));
    await untilCalm(4000);
    void joiner.run("start 1");
    joinsMs.push(await timeUntil(() => listers() >= size, 10));
    await sleep(4000);
    await untilCalm(4000);
    failuresBeforeKill += failuresOf((failed) => failed === name);
    // A member that does not list the joiner would seem to know of the crash at once.
    const isListed = listers() >= size;
    joiner.child.kill("SIGKILL");
    const crashMs = await timeUntil(() => listers() <= 0, 60);
    crashesMs.push(isListed ? crashMs : Number.NaN);
    console.error(`join after ${joinsMs.at(-1)?.toFixed(0)} ms, crash after ${crashesMs.at(-1)?.toFixed(0)} ms`);
  }
  await sleep(Math.max(0, formedAt + watchS - seconds()) * 1000);
  const missing = size ** 2 - (await listed());
  for (const { child } of pool) child.kill("SIGKILL");
  return {
    ...forming,
    ...rest,
    "one message: until all have it, ms": messageMs,
    "one join: until all list it, ms": typical(joinsMs),
    "one crash: until all know, ms": typical(crashesMs),
    "wrong failures reported": wrongFailures(),
    "at the end: members missing in all lists together": missing,
    "after forming: seconds observed": seconds() - formedAt,
  };
}

await runMain(async () => {
  const ownPerProcess = Number(flags.n) / processes;
  const otherPerProcess = Number(flags.memberlist ?? flags.n) / processes;
  if (![ownPerProcess, otherPerProcess, perWave].every((count) => Number.isInteger(count) && count > 0))
    throw new SetupError(`--n, --memberlist and --wave must be multiples of ${processes}`);
  await build();
  const program = await memberlistProgram();
  const optionsOf = (/** @type {number} */ i) => ({
    name: nameOf(i),
    bind: `127.240.${i >> 8}.${i & 255}:7946`,
    seeds: i === 0 ? [] : ["127.240.0.0:7946"],
    compression: false,
    // Early push/pulls, which memberlist lacks, suit a host for each member. Among 500 joining members they fill two cores.
    config: { settleIntervalMs: 0 },
  });
  const line = [program, "members", "--paced", "--net=241", "--seed=127.241.0.0:7946"];
  const theirs = await measure(
    otherPerProcess,
    (first, count) => new Process([...line, `--first=${first}`, `--n=${count}`]),
    0,
  );
  const ours = await measure(
    ownPerProcess,
    (first, length) =>
      hearsay(
        Array.from({ length }, (_, i) => optionsOf(first + i)),
        undefined,
        ["--paced"],
      ),
    Number(flags.watch),
  );
  console.log("|  | memberlist | Hearsay | ratio |\n| --- | ---: | ---: | ---: |");
  const shown = (/** @type {number} */ value) => (Number.isNaN(value) ? "not in time" : Math.round(value));
  for (const [title, own] of Object.entries(ours)) {
    const other = theirs[/** @type {keyof typeof theirs} */ (title)];
    const isComparable = ours.members === theirs.members || !/forming|memory/.test(title);
    const hasRatio = isComparable && other > 0 && own > 0 && !/members|failures|observed/.test(title);
    console.log(`| ${title} | ${shown(other)} | ${shown(own)} | ${hasRatio ? (own / other).toFixed(2) : ""} |`);
  }
  process.exit(0);
});
