// @ts-check
/** The processes and the network of the benchmarks of lost machines and of large pools. */
import { spawn } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { root, SetupError } from "../../scripts/bootstrap.mjs";

/** @typedef {{ address: string, namespace: string, enter: readonly string[] }} Host */

/** @type {Set<import("node:child_process").ChildProcess>} */
const running = new Set();
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));

/** A process with members of Hearsay, memberlist or Serf. */
export class Process {
  /** By name: the number of its members that list this member as alive.
   *  @type {Map<string, number>} */
  alive = new Map();
  /** The names in its reports of failures.
   *  @type {string[]} */
  failures = [];
  /** Time of the latest of these reports: ms. */
  failedAt = 0;
  /** Number of its members that have received a message. */
  heard = 0;
  isReady = false;
  /** @type {(result: number) => void} */
  #onDone = () => {};

  /** @param {readonly string[]} line command and arguments
   *  @param {readonly string[]} names its members */
  constructor(line, names = []) {
    this.line = line;
    this.names = names;
    this.child = spawn(line[0] ?? "", line.slice(1), { stdio: ["pipe", "pipe", "inherit"] });
    running.add(this.child);
    createInterface({ input: this.child.stdout }).on("line", (text) => {
      const [, what, name = ""] =
        /(joined|failed|heard|done|EventMemberJoin:|EventMemberFailed:) (\S+)/.exec(text) ?? [];
      if (/^ready|agent running/.test(text)) this.isReady = true;
      else if (what === "done") this.#onDone(Number(name));
      else if (what === "heard") this.heard++;
      else if (what === "joined" || what === "EventMemberJoin:") this.#count(name, 1);
      else if (what === "EventMemberFailed:" || text.startsWith("failed")) {
        this.#count(name, -1);
        this.failures.push(name);
        this.failedAt = performance.now();
      }
    });
  }

  #count(/** @type {string} */ name, /** @type {number} */ change) {
    this.alive.set(name, (this.alive.get(name) ?? 0) + change);
  }

  /** Runs a command of `member.mjs`.
   *  @returns {Promise<number>} */
  run(/** @type {string} */ command) {
    this.child.stdin.write(`${command}\n`);
    return new Promise((resolve) => {
      this.#onDone = resolve;
    });
  }

  get residentMb() {
    return Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${this.child.pid}/status`, "utf8"))?.[1]) * 1.024e-3;
  }

  /** CPU time of all its threads: µs. */
  get cpuUs() {
    const tasks = `/proc/${this.child.pid}/task`;
    const ns = readdirSync(tasks).map((id) => Number.parseInt(readFileSync(`${tasks}/${id}/schedstat`, "utf8"), 10));
    return ns.reduce((sum, one) => sum + one) / 1000;
  }
}

/** Starts members of Hearsay in one process.
 *  @param {readonly (import("../../packages/hearsay/dist/index.js").NodeOptions & { name: string })[]} members
 *  @param {Host} [host]
 *  @param {readonly string[]} [flags] */
export function hearsay(members, host, flags = []) {
  const line = [
    ...(host?.enter ?? []),
    process.execPath,
    join(root, "bench/hosts/member.mjs"),
    JSON.stringify(members),
    ...flags,
  ];
  const names = members.map(({ name }) => name);
  return new Process(line, names);
}

/** @param {string} what
 *  @param {() => boolean} isMet */
export async function until(what, isMet) {
  for (const began = performance.now(); !isMet(); await sleep(20))
    if (performance.now() - began > 90_000) throw new SetupError(`waited 90 s in vain until ${what}`);
}

/** Starts the processes one after the other, so that none starves during its join. */
export async function inTurn(/** @type {(() => Process)[]} */ starts) {
  const pool = [];
  for (const start of starts) {
    const started = start();
    await until("a process has started", () => started.isReady);
    pool.push(started);
  }
  return pool;
}

/** Waits until each member lists all others as alive. */
export function untilComplete(/** @type {readonly Process[]} */ pool) {
  const all = pool.flatMap(({ names }) => names);
  const isComplete = (/** @type {Process} */ { names, alive }) =>
    all.every((name) => (alive.get(name) ?? 0) >= names.length - Number(names.includes(name)));
  return until(`all of ${all.length} members see each other`, () => pool.every(isComplete));
}

/** Hosts in network namespaces: the network of the interop tests. Needs root, `ip` and `nft`.
 *  @returns {Promise<import("../../interop/network.ts").Network>} */
export async function createNetwork(/** @type {number} */ count) {
  const { transformWithOxc } = await import("vite");
  const { code } = await transformWithOxc(readFileSync(join(root, "interop/network.ts"), "utf8"), "network.ts");
  const { Network } = await import(`data:text/javascript,${encodeURIComponent(code)}`);
  return new Network(count);
}

/** A network whose cables can be pulled. */
export async function openNetwork(/** @type {number} */ count) {
  const network = await createNetwork(count);
  // One process for all commands, so that no start of a process counts towards the measured times.
  const ip = new Process(["ip", "-n", network.hub.namespace, "-batch", "-"]);
  return {
    network,
    /** @type {Host[]} */
    hosts: [...network.hosts],
    /** @type {(host: Host, ...addresses: string[]) => void} */
    readdress: (host, ...addresses) => network.readdress(host, ...addresses),
    /** Pulls the host's cable out of the switch, or plugs it in. */
    setCable(/** @type {Host} */ host, /** @type {"up" | "down"} */ state) {
      ip.child.stdin.write(`link set cable${network.hosts.indexOf(host) + 1} ${state}\n`);
    },
  };
}
