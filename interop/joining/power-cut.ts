/**
 * Measures how soon a pool is complete again after a power cut (SIGKILL of all members, then a start of all), and after a start
 * of all members without a network that becomes available later. The members have snapshots and no seeds, and run in a private
 * network.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Agent, type AgentOptions, type Kind, mendedMs, runCli, sleep, waitFor } from "../harness.ts";
import { Network } from "../network.ts";

export interface PowerCutOptions {
  readonly hearsay: number;
  readonly serf: number;
  /** Agents of the last release, run from this built checkout. */
  readonly older?: { readonly count: number; readonly checkout: string };
  readonly cuts: number;
  readonly lateNetworks: number;
  /** How long the agents run before the network becomes available: ms. */
  readonly withoutNetworkMs: number;
  /** Called after each measurement. */
  readonly onRound?: (round: Round) => void;
}

export interface Round {
  readonly kind: "power cut" | "late network";
  /** From the start of the last agent, or from the arrival of the network, until every agent sees every agent: ms. */
  readonly oneAfterMs: number;
}

/** A pool must be complete again within this time: ms. */
export const oneWithinMs = 30_000;
/** A measurement is given up after this time: ms. */
const giveUpMs = 300_000;

/** The same address for all agents: each host has its own loopback. */
const rpc = "127.0.0.1:7373";

interface Machine {
  readonly kind: Kind;
  readonly options: AgentOptions & { readonly name: string; readonly address: string; readonly port: number };
  agent: Agent | undefined;
}

/** Rejects when a pool is not complete again within `giveUpMs`. Shorter times must be checked by the caller. */
export async function powerCuts(options: PowerCutOptions): Promise<readonly Round[]> {
  const { hearsay, serf, older, cuts, lateNetworks, withoutNetworkMs } = options;
  const folder = mkdtempSync(join(tmpdir(), "hearsay-power-"));
  await using network = new Network(hearsay + serf + (older?.count ?? 0));
  await using machines = new Machines(network, (i) => ({
    kind: i >= hearsay && i < hearsay + serf ? "serf" : "hearsay",
    ...(i >= hearsay + serf ? { checkout: older!.checkout } : {}),
    snapshot: join(folder, `${i}.snapshot`),
  }));
  try {
    await machines.startFirst();
    const rounds: Round[] = [];
    for (let i = 0; i < cuts + lateNetworks; i++) {
      const kind = i < cuts ? "power cut" : "late network";
      await machines.writeSnapshots();
      await machines.kill();
      if (kind === "power cut") machines.start();
      else {
        network.unplug();
        machines.start();
        await sleep(withoutNetworkMs);
        network.plugIn();
      }
      const round: Round = { kind, oneAfterMs: await machines.untilOne(giveUpMs) };
      rounds.push(round);
      options.onRound?.(round);
    }
    return rounds;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

class Machines implements AsyncDisposable {
  readonly #all: readonly Machine[];
  /** Restarts agents that have ended, like a service manager. Serf agents end if there is no network. */
  readonly #supervisor: NodeJS.Timeout;
  #isOn = false;

  constructor(
    network: Network,
    describe: (index: number) => { readonly kind: Kind; readonly checkout?: string; readonly snapshot: string },
  ) {
    this.#all = network.hosts.map((host, i) => {
      const { kind, snapshot, ...more } = describe(i);
      const name = `${kind}-${i}`;
      // Both kinds bind to 0.0.0.0 by default, and choose the address to advertise.
      const flags = [`-snapshot=${snapshot}`, `-rpc-addr=${rpc}`];
      const place = { name, host, address: host.address, port: 7946, bind: "0.0.0.0:7946" };
      return { kind, options: { ...place, flags, ...more }, agent: undefined };
    });
    this.#supervisor = setInterval(() => {
      if (this.#isOn) for (const machine of this.#all) if (!machine.agent?.running) this.#startOne(machine);
    }, 1000);
  }

  /** The first start: one agent alone, then the others, which join it. */
  async startFirst(): Promise<void> {
    const [first, ...others] = this.#all;
    this.#startOne(first!);
    await waitFor(
      () => this.#isComplete(first!, [first!]),
      mendedMs,
      () => first!.agent!.output,
    );
    for (const each of others) this.#startOne(each, [`-join=${first!.options.address}`]);
    this.#isOn = true;
    await this.untilOne(giveUpMs);
  }

  start(): void {
    for (const machine of this.#all) this.#startOne(machine);
    this.#isOn = true;
  }

  async kill(): Promise<void> {
    this.#isOn = false;
    await Promise.all(this.#all.map((machine) => machine.agent?.kill()));
  }

  /**
   * Serf writes a line of its snapshot to disk only when it writes another line at least half a second later. These events
   * cause such lines, like the traffic of a pool in use.
   */
  async writeSnapshots(): Promise<void> {
    const { kind, options } = this.#all[0]!;
    for (let i = 0; i < 3; i++) {
      await runCli(kind, ["event", `-rpc-addr=${rpc}`, `tick-${i}`], options.host);
      await sleep(700);
    }
  }

  /** Resolves to the ms until the pool is complete. */
  untilOne(ms: number): Promise<number> {
    const missing = () => this.#all.filter((machine) => !this.#isComplete(machine, this.#all));
    return waitFor(
      () => missing().length === 0,
      ms,
      () =>
        missing()
          .map((each) => `${each.options.name} sees ${[...living(each.agent)].sort().join(" ")}`)
          .join("\n"),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#supervisor);
    await this.kill();
  }

  #startOne(machine: Machine, flags: readonly string[] = []): void {
    const { kind, options } = machine;
    machine.agent = new Agent(kind, { ...options, flags: [...options.flags!, ...flags] });
    // An agent can refuse to start without a network. The supervisor restarts it.
    machine.agent.mayEnd();
  }

  #isComplete(machine: Machine, pool: readonly Machine[]): boolean {
    const alive = living(machine.agent);
    return machine.agent?.running === true && pool.every(({ options }) => alive.has(options.name));
  }
}

/**
 * Members that an agent sees alive, according to its log. Sixteen agents asked several times a second would slow the machine.
 */
function living(agent: Agent | undefined): ReadonlySet<string> {
  const alive = new Set<string>();
  for (const { type, member } of agent?.events() ?? []) {
    if (type === "member-join") alive.add(member);
    else if (type !== "member-update") alive.delete(member);
  }
  return alive;
}
