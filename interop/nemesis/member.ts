/** The program of a member: starts a node and its workload, records how the process fares, and obeys the runner's commands. */
import { readdirSync, readFileSync } from "node:fs";
import type { NodeOptions } from "hearsay";
import { NAMES, now, recorderOf } from "./events.ts";
import { loadLibrary, type Setting, Workload } from "./workload.ts";

export interface MemberJob extends Setting {
  readonly folder: string;
  readonly options: NodeOptions;
  readonly isDeploying: boolean;
}

/** Each command is answered with true, or with false if it has failed. */
export type Command =
  | { readonly do: "sees-all" | "block" | "measure" | "view" | "rest" | "leave" }
  | { readonly do: "deploying"; readonly isDeploying: boolean }
  | { readonly do: "turn"; readonly ms: number }
  | { readonly do: "burst"; readonly leaver: string }
  | { readonly do: "install" | "use" | "remove"; readonly key: string };

const BEAT_MS = 50;
/** A timer or a thread that waits this long for a CPU counts as a stall. */
const STALL_MS = 150;
const LAG_MS = 10;

const job = JSON.parse(process.argv[2]!) as MemberJob;
const record = recorderOf(job.folder, job.process);

for (const event of ["unhandledRejection", "uncaughtException", "warning"])
  process.on(event, (error: Error) => record({ type: "crash", text: `${event}: ${error?.stack ?? error}` }));
process.on("disconnect", () => process.exit());
watchEventLoop();
if (job.options.isolate) watchThreads();

const library = await loadLibrary(job);
const log = (_: object, text: string) => record({ type: "log", text });
const ignore = () => {};
const logger = { trace: ignore, debug: ignore, info: ignore, warn: log, error: log };
const node = await library.createNode({ ...job.options, logger });
for (const change of ["join", "failed", "leave", "suspect", "restart"] as const)
  node.on(`member-${change}`, ({ name }: { name: string }) => record({ type: "member", change, name }));

const workload = new Workload(node, library, job, record);
let isReady = false;
let slowTurns: NodeJS.Timeout | undefined;
// A leave can end the subscriptions before they are ready.
workload.ready.then(() => (isReady = true), ignore);
await node.state.set(`born ${job.process}`, true);
workload.isDeploying = job.isDeploying;
workload.start();
setInterval(measure, 30_000);

process.on("message", async ({ tag, command }: { tag: number; command: Command }) => {
  const isDone = await obey(command).catch(() => false);
  process.send!({ tag, isDone }, undefined, undefined, () => command.do === "leave" && process.exit());
});
process.send!({ isUp: true }, undefined, undefined, ignore);

async function obey(command: Command): Promise<boolean> {
  switch (command.do) {
    case "sees-all":
      return isReady && workload.living().length === NAMES.length;
    case "install":
    case "use":
    case "remove": {
      const { ok, responses } = await node.keys[command.do](command.key);
      return ok && responses === NAMES.length;
    }
    case "block":
      await workload.block();
      break;
    case "deploying":
      workload.isDeploying = command.isDeploying;
      break;
    case "burst":
      await workload.burst(command.leaver);
      break;
    case "turn":
      clearInterval(slowTurns);
      if (command.ms > 0) slowTurns = setInterval(block, 1, command.ms);
      break;
    case "measure":
      measure();
      break;
    case "view":
      workload.recordView();
      break;
    case "rest":
      workload.stop();
      break;
    case "leave":
      workload.stop();
      await workload.call({ op: "leave", limitMs: 11_500 }, () => node.leave());
  }
  return true;
}

/** Blocks the event loop without using the CPU. */
function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

function measure(): void {
  globalThis.gc!();
  const { heapUsed, external } = process.memoryUsage();
  const { user, system } = process.cpuUsage();
  const descriptors = readdirSync("/proc/self/fd").length;
  record({ type: "usage", heapBytes: heapUsed + external, descriptors, cpuMs: (user + system) / 1000 });
}

function watchEventLoop(): void {
  let beatAt = now();
  setInterval(() => {
    if (now() - beatAt > BEAT_MS + STALL_MS) record({ type: "stall", since: beatAt });
    else if (now() - beatAt > BEAT_MS + LAG_MS) record({ type: "lag", since: beatAt + BEAT_MS });
    beatAt = now();
  }, BEAT_MS);
}

/** With `isolate`, the node's thread can wait for a CPU while the main thread runs. The kernel counts that time. */
function watchThreads(): void {
  const waitedMs = new Map<string, number>();
  const look = (thread: string) => {
    const totalMs = Number(readFileSync(`/proc/self/task/${thread}/schedstat`, "utf8").split(" ")[1]) / 1e6;
    const ms = totalMs - (waitedMs.get(thread) ?? 0);
    waitedMs.set(thread, totalMs);
    if (ms > STALL_MS) record({ type: "stall", since: now() - ms });
  };
  setInterval(() => {
    for (const thread of readdirSync("/proc/self/task")) {
      try {
        if (thread !== String(process.pid)) look(thread);
      } catch {
        // The thread has ended.
      }
    }
  }, 500);
}
