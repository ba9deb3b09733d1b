/** The command line of the swarm. It uses the built package, and one process for each job. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import type { Violation } from "./checker.ts";
import { drawHistory } from "./draw.ts";
import { runHistory } from "./run.ts";
import { shrink, testOf } from "./shrink.ts";

const USAGE = `npm run swarm -- FROM TO [--step N] [--jobs N]   runs these seeds, and prints a line for each violation
npm run swarm -- SEED [--trace]                  runs one seed, shrinks each violation and prints it as a test; --trace adds its calls and logs
From 3 in steps of 4, the seeds use only channels. From 6 in steps of 10, they use only rings and rate limits.
From 500001 on, the pools are large. From 1000001 on, they are aged. From 1100001 on, they forget deletions while a server is off.
From 2000001 on, they use hand-overs, the cache and scheduled jobs. From 2100001 on, one side of a partition writes to the cache and is replaced.
From 4000001 on, the sender of a channel returns from a partition. From 5000001 on, the cache has the option majority.
From 6000001 on, members write keys steadily. From 7000001 on, members send user events and queries.
From 8000001 on, gateways and publishers restart and are replaced during roll-outs to devices.
From 8100001 on, canaries never wake again. From 8200001 on, the gateways lose their majority.
From 9000001 on, keys cross thin links. From 10000001 on, round trips take up to 600 ms.
From 11000001 on, signed counters meet power cuts. From 11100001 on, a federation with a channel has a deploy.
From 11200001 on, subscriptions begin while the bridges lack old messages.
From 12000001 on, members leave, crash and pause while joiners fetch.
From 13000001 on, only TCP passes. From 14000001 on, servers run the guides' samples through deploys, without faults.
From 15000001 on, members play chains of writes, messages and reactions.
From 19000001 on, members contribute to an aggregate or read it, through restarts and partitions.
From 20000001 on, pools recover from crash loops, lost machines, slow starts, long partitions and wrong clocks.
Exit codes: 0 no violations; 1 violations; 64 wrong arguments`;

interface Result {
  readonly violations: readonly Violation[];
  readonly cpuMs: number;
}

export async function main(args: string[]): Promise<number> {
  const options = readOptions(args);
  if (!options) {
    console.error(USAGE);
    return 64;
  }
  const { from, to, step, jobs, trace } = options;
  return Number(await (to === undefined ? runOne(from, trace) : runRange(from, to, step, jobs)));
}

function readOptions(args: string[]) {
  try {
    const options = { step: { type: "string" }, jobs: { type: "string" }, trace: { type: "boolean" } } as const;
    const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
    const { step = "1", jobs = String(availableParallelism()), trace = false } = values;
    const [from, to, surplus] = positionals.map(Number) as (number | undefined)[];
    const areNumbers = [step, jobs, ...positionals].every((text) => /^\d{1,15}$/.test(text));
    if (!areNumbers || from === undefined || surplus !== undefined || (to ?? from) < from) return undefined;
    if (Number(step) < 1 || Number(jobs) < 1) return undefined;
    return { from, to, step: Number(step), jobs: Number(jobs), trace };
  } catch {
    return undefined;
  }
}

/** Resolves to whether the seed fails. */
async function runOne(seed: number, trace: boolean): Promise<boolean> {
  const history = drawHistory(seed);
  const { violations } = await runHistory(history);
  for (const { kind } of violations) {
    const small = await shrink(history, kind);
    const outcome = await runHistory(small, trace ? { trace: console.log } : {});
    console.log(`// ${outcome.violations.find((one) => one.kind === kind)?.text}\n${testOf(small, kind)}\n`);
  }
  if (violations.length === 0 && trace) await runHistory(history, { trace: console.log });
  console.log(`seed ${seed}: ${violations.length} violations`);
  return violations.length > 0;
}

/** Resolves to whether a seed fails. */
async function runRange(from: number, to: number, step: number, jobs: number): Promise<boolean> {
  const totals = { failed: 0, cpuMs: 0 };
  let next = from;
  const work = async () => {
    let child = startWorker();
    while (next <= to) {
      const seed = next;
      next += step;
      child.process.send(seed);
      const [result] = (await Promise.race([once(child.process, "message"), child.ended])) as [Result];
      if (child.process.exitCode !== null || child.process.signalCode !== null) child = startWorker();
      for (const { kind, text } of result.violations) console.log(`seed ${seed}: ${kind}: ${text.slice(0, 1200)}`);
      totals.cpuMs += result.cpuMs;
      if (result.violations.length > 0) totals.failed++;
    }
    child.process.disconnect();
  };
  const count = Math.floor((to - from) / step) + 1;
  await Promise.all(Array.from({ length: Math.min(jobs, count) }, work));
  const cost = `${Math.round(totals.cpuMs / count)} ms of CPU time for each`;
  console.log(`${count} seeds, ${cost}: ${totals.failed} fail`);
  return totals.failed > 0;
}

function startWorker() {
  const process = fork(fileURLToPath(import.meta.url), ["--worker"]);
  const ended = once(process, "exit").then(([code, signal]): [Result] => [
    { violations: [{ kind: "exception", text: `the process has ended with ${signal ?? code}` }], cpuMs: 0 },
  ]);
  return { process, ended };
}

if (process.argv[2] === "--worker" && process.send)
  process.on("message", async (seed: number) => {
    const before = process.cpuUsage();
    const { violations } = await runHistory(drawHistory(seed));
    const { user, system } = process.cpuUsage(before);
    process.send!({ violations, cpuMs: (user + system) / 1000 } satisfies Result);
  });
