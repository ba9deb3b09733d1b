/**
 * The platform on which the servers run: the commands with which a story starts, stops and harms them. Machines are named by their
 * numbers in the test pool. No command waits for Hearsay, so each fault comes at the same time on every build.
 */
import type { HearsayNode, Logger } from "hearsay";
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import type { Meter } from "./rows.ts";
import { Server } from "./server.ts";
import { SlowDisk } from "./slow-disk.ts";

/** The time that `run` of `hearsay/app` gives open requests before the leave: ms. */
const DRAIN_MS = 6000;
/** The time in which a change reaches all members: ms. A crash loses younger changes, unless a file has them. */
const SPREAD_MS = 1000;

export interface Setup {
  readonly servers: number;
  readonly hasStateFiles?: boolean;
}

export class Cloud {
  readonly pool: TestPool;
  /** All processes, also the ended ones. */
  readonly servers: Server[] = [];
  readonly #setup: Setup;
  readonly #meter: Meter;
  /** The latest process of each machine. */
  readonly #processes = new Map<number, Server>();
  /** The latest start or stop of each machine, for which the next one waits. */
  readonly #changes = new Map<number, Promise<void>>();
  #machines: number;

  static async create(setup: Setup, seed: number, meter: Meter): Promise<Cloud> {
    const nodes = Array.from({ length: setup.servers }, (_, machine) => optionsOf(machine, setup, meter));
    const pool = await createTestPool({ seed, disk: "memory", nodes });
    // The job's ticks follow the wall clock, and the start of a pool does not take the same time on every build.
    await pool.advance(5000 - (pool.now() % 5000));
    return new Cloud(pool, setup, meter);
  }

  private constructor(pool: TestPool, setup: Setup, meter: Meter) {
    this.pool = pool;
    this.#setup = setup;
    this.#meter = meter;
    this.#machines = setup.servers;
    for (const [machine, node] of pool.nodes.entries()) void this.#start(machine, async () => node);
  }

  get serving(): Server[] {
    return this.servers.filter(({ phase }) => phase === "serving");
  }

  wait(seconds: number): Promise<void> {
    return this.pool.advance(seconds * 1000);
  }

  /** Starts servers on new machines, with new names and addresses. */
  add(count: number): void {
    for (let i = 0; i < count; i++) {
      const machine = this.#machines++;
      const options = optionsOf(machine, this.#setup, this.#meter);
      this.#changes.set(
        machine,
        this.#start(machine, () => this.pool.add(options)),
      );
    }
  }

  /** Starts the servers of these machines again, with their names and disks. */
  restart(...machines: number[]): void {
    for (const machine of machines) this.#queue(machine, () => this.#start(machine, () => this.pool.restart(machine)));
  }

  /** Stops servers gracefully. Their machines keep running. */
  leave(...machines: number[]): void {
    for (const machine of machines) this.#queue(machine, () => this.#leave(machine));
  }

  /** Stops servers gracefully, and then removes their machines. */
  retire(...machines: number[]): void {
    this.leave(...machines);
    for (const machine of machines) this.#queue(machine, async () => this.vanish(machine));
  }

  /** Kills processes. Their machines refuse connections, which proves the crash. */
  kill(...machines: number[]): void {
    for (const machine of machines) this.#end(machine, false);
  }

  /** Cuts the power of machines. Their addresses are silent. */
  vanish(...machines: number[]): void {
    for (const machine of machines) this.#end(machine, true);
  }

  /** Suspends a process. The calls that reach it meanwhile begin when it continues. */
  freeze(machine: number, seconds: number): void {
    this.#processes.get(machine)!.suspend(seconds * 1000);
    this.pool.pause(machine, seconds * 1000);
  }

  setDiskFull(machine: number, isFull: boolean): void {
    this.pool.disk(machine).isFull = isFull;
  }

  /** Gives a machine a disk that can be slowed down. That needs a restart of its server. */
  attachSlowDisk(machine: number): SlowDisk {
    const disk = new SlowDisk(this.pool, this.pool.disk(machine), (callMs, limitMs) => {
      const server = this.#processes.get(machine)!;
      const ms = Math.min(server.frozenMs + callMs, limitMs);
      this.#meter.add("seconds blocked by the disk", server.node.name, (ms - server.frozenMs) / 1000);
      server.block(ms);
      this.pool.pause(machine, ms);
    });
    this.leave(machine);
    this.restart(machine);
    return disk;
  }

  async close(): Promise<void> {
    this.kill(...this.#processes.keys());
    await this.pool.close();
  }

  #queue(machine: number, change: () => Promise<void>): void {
    this.#changes.set(machine, this.#changes.get(machine)?.then(change) ?? change());
  }

  async #start(machine: number, createNode: () => Promise<HearsayNode>): Promise<void> {
    const since = this.pool.now();
    const server = new Server(await createNode(), this.pool, this.#meter);
    this.servers.push(server);
    this.#processes.set(machine, server);
    server.node.on("member-failed", ({ name }) => {
      const isServing = this.serving.some(({ node }) => node.name === name);
      if (isServing) this.#meter.add("false verdicts", `${name} on ${server.node.name}`);
    });
    await server.call(
      "start",
      () => server.node.ready(),
      () => {
        server.phase = "serving";
        this.#meter.waited("start", this.pool.now() - since, server.node.name);
      },
    );
  }

  async #leave(machine: number): Promise<void> {
    const server = this.#processes.get(machine)!;
    const deadline = this.pool.now() + DRAIN_MS;
    server.phase = "stopping";
    await this.pool.until(() => server.openCalls.size === 0 || this.pool.now() >= deadline);
    await server.call("leave", () => server.node.leave());
    this.kill(machine);
  }

  #end(machine: number, powerCut: boolean): void {
    const server = this.#processes.get(machine)!;
    const losesUnsent = server.phase === "serving" && (powerCut || !this.#setup.hasStateFiles);
    if (losesUnsent) server.safeUntil = this.pool.now() - SPREAD_MS;
    server.end();
    this.pool.crash(machine, { powerCut });
  }
}

/** A logger sees each warning of each run. A process warning would appear only once for all runs of this process. */
function optionsOf(machine: number, { hasStateFiles }: Setup, meter: Meter): TestNodeOptions {
  const warn = (fields: { condition?: string; event?: string; seed?: string }, message: string) => {
    // Each story tells which members fail, and the test pool's fixed seeds vanish with their machines.
    if (fields.event === "member-failed" || fields.seed !== undefined) return;
    meter.add(`warning ${fields.condition ?? fields.event ?? "other"}`, `node-${machine}: ${message}`);
  };
  const ignore = () => {};
  const logger: Logger = { trace: ignore, debug: ignore, info: ignore, warn, error: warn };
  return { logger, ...(hasStateFiles && { stateFile: "/data/state" }) };
}
