/**
 * Checks whether a simulation fits into the heap of this Node.js process. If not, runs the command again in a process with a
 * larger heap. Most of what simulated nodes know about each other is stored outside the heap. The evidence that they collect is
 * inside, and grows when many members are suspected at once.
 *
 * 10,000 nodes of which 100 crash at once need about 3.3 GB of heap until all nodes know; at rest 0.13 GB.
 */
import { spawn } from "node:child_process";
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { Signals } from "@hearsay/agent/cli/signals";
import type { Io } from "@hearsay/agent/cli/spec";
import type { Setting, Settings } from "@hearsay/sim";

const MiB = 1024 * 1024;
/** Heap for the rest of the program, and for each pair of nodes: a quarter more than measured above. */
const baseMb = 300;
const bytesPerPair = 41;
/** Largest share of the machine's memory to request. */
const memoryShare = 0.8;
/** Environment variable of the second process. It prevents a third one. */
const mark = "HEARSAY_SIM_HEAP";

const signalOf = { interrupt: "SIGINT", terminated: "SIGTERM", hangup: "SIGHUP" } as const;

/** MB of heap that a run with this number of nodes may need. */
export function neededMb(nodes: number): number {
  return Math.ceil(baseMb + (bytesPerPair * nodes * nodes) / MiB);
}

/**
 * The heap size to request in MB. Undefined if the current limit is sufficient, or the machine has no more memory.
 * @param leastMb minimum that the experiment itself declares, whatever the number of nodes
 */
export function heapPlan(nodes: number, allowedMb: number, machineMb: number, leastMb = 0): number | undefined {
  const needed = Math.max(neededMb(nodes), leastMb);
  if (needed <= allowedMb) return undefined;
  const possible = Math.min(needed, Math.floor(machineMb * memoryShare));
  return possible > allowedMb ? possible : undefined;
}

/** The largest number of nodes in an experiment's settings. */
export function nodesIn(settings: readonly Setting[], values: Settings): number {
  const counts = settings
    .filter(({ name, kind }) => /^(n|nodes|sizes?|members)$/i.test(name) && (kind === "integer" || kind === "list"))
    .flatMap(({ name }) => String(values[name]).split(",").map(Number));
  return Math.max(0, ...counts);
}

/** Runs this command line in a process with more heap if necessary, and resolves to its exit code; else to undefined. */
export async function runWithMoreHeap(io: Io, nodes: number, leastMb = 0): Promise<number | undefined> {
  const program = process.argv[1];
  if (io.ownsProcess !== true || program === undefined || io.env[mark] !== undefined) return undefined;
  const megabytes = heapPlan(nodes, getHeapStatistics().heap_size_limit / MiB, totalmem() / MiB, leastMb);
  if (megabytes === undefined) return undefined;
  const options = [...process.execArgv, `--max-old-space-size=${megabytes}`];
  using signals = new Signals();
  const child = spawn(process.execPath, [...options, program, ...process.argv.slice(2)], {
    stdio: "inherit",
    env: { ...process.env, [mark]: String(megabytes) },
  });
  // Ctrl-C in a terminal reaches both processes, a supervisor's signal only this one. The child ignores a repeated signal.
  void (async () => {
    for (;;) child.kill(signalOf[await signals.next()]);
  })();
  // `await`, so that `signals` stays in use until the child has ended.
  return await new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("exit", (code, signal) => {
      if (signal !== null) io.err(`the simulation was killed by ${signal}; it may have run out of memory\n`);
      resolve(code ?? 1);
    });
  });
}
