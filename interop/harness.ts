/**
 * Runs pools of real processes: HashiCorp's `serf agent` and Hearsay agents, each at its own address. Keeps their output and
 * ends them with the test. Does not speak the protocol: it asks the agents through the two command lines.
 *
 *   await using pool = new Pool("story");
 *   const a = await pool.serf();
 *   const b = await pool.hearsay({ join: a });
 *   await waitFor(async () => sees(await serfMembers(b), { [a.name]: "alive", [b.name]: "alive" }));
 */
import { type ChildProcess, execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { waitForProcesses } from "../scripts/leftovers.mjs";
import { findPeers } from "../scripts/peers.mjs";
import { reserveSubnet } from "../tests/loopback.ts";
import { checkChildren, launch, mayEnd } from "./children.ts";
import type { Host } from "./network.ts";

export { launch, mayEnd };

/** `npm test` passes the result of its own search in the environment. A direct vitest run has to search. */
const peers =
  process.env.HEARSAY_NETNS === undefined
    ? await findPeers()
    : {
        serf: process.env.HEARSAY_SERF || undefined,
        prometheus: process.env.HEARSAY_PROMETHEUS || undefined,
        alertmanager: process.env.HEARSAY_ALERTMANAGER || undefined,
        namespaces: process.env.HEARSAY_NETNS === "1",
      };
export const hasSerf = peers.serf !== undefined;
export const canNetns = peers.namespaces;
/** Path of the Prometheus server, if it is there. */
export const prometheus = peers.prometheus;
/** Path of Alertmanager, if it is there. */
export const alertmanager = peers.alertmanager;

const hearsayBin = fileURLToPath(new URL("../packages/hearsay/bin/hearsay.mjs", import.meta.url));
/** Path of the `hearsay` command in a built checkout, see `scripts/released.mjs`. */
const releasedBin = "packages/hearsay/bin/hearsay.mjs";

/**
 * How long tests wait for a condition. Only for conditions that never come true: on a busy machine each step can take many times
 * as long as usual. And sometimes a broadcast reaches its retransmit limit before every Go agent has received it. The next
 * push/pull of that agent brings it, up to 60 s later. This limit is 60 s below `testTimeout` in vitest.config.ts, so a wait
 * that starts in a test's first minute fails with its own message.
 */
export const mendedMs = 240_000;

export type Kind = "serf" | "hearsay";

/** The first words of a command line: the program, and for Hearsay its script. */
export function program(kind: Kind): readonly string[] {
  return kind === "serf" ? [peers.serf ?? "serf"] : [process.execPath, hearsayBin];
}

export interface AgentOptions {
  /** Default: a name that is unique in this run. */
  readonly name?: string;
  /** Agents or `host:port` addresses to join at the start. */
  readonly join?: Agent | string | readonly (Agent | string)[];
  readonly tags?: Readonly<Record<string, string>>;
  /** Base64. */
  readonly encrypt?: string;
  /** RPC token. Only for Hearsay agents: Serf agents accept a token only from a configuration file. */
  readonly token?: string;
  /**
   * Whether a Hearsay agent gets `-insecure`, so that Serf agents and the `serf` command need no secret of the account.
   * Default true.
   */
  readonly insecure?: boolean;
  /** Gossip port. Default: 7946 for all agents. */
  readonly port?: number;
  /** Default: a loopback address that no other agent uses. */
  readonly address?: string;
  /** Value of `-bind`, `host:port`, if it differs from the agent's address. */
  readonly bind?: string;
  /** Host on which the agent runs, for pools in a `Network`. */
  readonly host?: Host;
  /** Further flags, passed unchanged. */
  readonly flags?: readonly string[];
  /** Built checkout whose `hearsay` command runs the agent, see `scripts/released.mjs`. Default: this one. */
  readonly checkout?: string;
}

export interface ListedMember {
  readonly name: string;
  /** `ip:port`. */
  readonly addr: string;
  readonly tags: Readonly<Record<string, string>>;
  readonly status: string;
}

/**
 * Flag for pools in which a busy machine must not cause failures: a probe may take three seconds, and a member that does not answer
 * fails after half a minute.
 */
export const patient = "-profile=wan";

/** A member event from an agent's log. */
export interface LoggedEvent {
  readonly type: string;
  readonly member: string;
}

export class Agent {
  readonly kind: Kind;
  readonly name: string;
  readonly address: string;
  readonly port: number;
  /** `host:port` of its RPC. */
  readonly rpc: string;
  readonly host: Host | undefined;
  readonly token: string | undefined;
  readonly pid: number;
  /** Everything that the agent has printed. */
  output = "";
  readonly exited: Promise<{ code: number | null; signal: NodeJS.Signals | null }>;
  readonly #child: ChildProcess;

  constructor(
    kind: Kind,
    options: AgentOptions & { name: string; address: string; port: number },
    variables: Readonly<Record<string, string>> = {},
  ) {
    this.kind = kind;
    this.name = options.name;
    this.address = options.address;
    this.port = options.port;
    this.host = options.host;
    this.token = options.token;
    this.rpc = `${options.address}:${options.port === 7946 ? 7373 : options.port + 1}`;
    const joins = [options.join ?? []].flat().map((to) => (typeof to === "string" ? to : to.gossip));
    const [command, ...args] = [
      ...(options.checkout ? [process.execPath, join(options.checkout, releasedBin)] : program(kind)),
      "agent",
      `-node=${this.name}`,
      `-bind=${options.bind ?? this.gossip}`,
      `-rpc-addr=${this.rpc}`,
      "-log-level=debug",
      ...(kind === "hearsay" && options.insecure !== false ? ["-insecure"] : []),
      ...joins.map((to) => `-join=${to}`),
      ...Object.entries(options.tags ?? {}).flatMap(([key, value]) => ["-tag", `${key}=${value}`]),
      ...(options.encrypt ? [`-encrypt=${options.encrypt}`] : []),
      ...(options.token ? [`-rpc-auth=${options.token}`] : []),
      ...(options.flags ?? []),
    ];
    this.#child = launch([...(this.host?.enter ?? []), command!, ...args], variables);
    this.pid = this.#child.pid!;
    this.#child.stdout!.setEncoding("utf8").on("data", (text: string) => (this.output += text));
    this.#child.stderr!.setEncoding("utf8").on("data", (text: string) => (this.output += text));
    this.exited = new Promise((resolve) => this.#child.on("close", (code, signal) => resolve({ code, signal })));
  }

  /** `host:port` of its gossip. */
  get gossip(): string {
    return `${this.address}:${this.port}`;
  }

  get running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Ends the agent with SIGKILL, without a leave message. */
  async kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.exited;
  }

  /**
   * Ends the agent with SIGTERM. By default, agents of both kinds then stop without a leave message, save their files, and exit
   * with 1.
   */
  async terminate(): Promise<void> {
    this.#child.kill("SIGTERM");
    const { code, signal } = await this.exited;
    if (code !== 1) throw new Error(`${this.name} ended with ${signal ?? code}, not with 1:\n${this.output}`);
  }

  /** Declares the end of the agent as expected. Any other end fails the test, except by `kill`, `terminate` and `leave`. */
  mayEnd(): void {
    mayEnd(this.#child);
  }

  async leave(): Promise<void> {
    this.mayEnd();
    await runCli(this.kind, ["leave", `-rpc-addr=${this.rpc}`], this.host);
    await this.exited;
  }

  /** The member events logged so far. Both kinds log them in the same form. */
  events(): LoggedEvent[] {
    const lines = this.output.matchAll(/serf: EventMember([A-Z][a-z]+)(?: \(forced\))?: (\S+)/g);
    return [...lines].map(([, word, member]) => ({ type: `member-${word!.toLowerCase()}`, member: member! }));
  }
}

/**
 * The agents of a test. Disposing kills them all, without leave messages. It then waits for their handlers and installation scripts,
 * which outlive a killed agent and may still write into the test's folders.
 */
export class Pool implements AsyncDisposable {
  readonly agents: Agent[] = [];
  readonly #label: string;
  readonly #programs: ChildProcess[] = [];
  /** All processes of the pool and their descendants have this variable. */
  readonly #variables = { TEST_POOL: randomUUID() };
  #places = 0;
  readonly #subnet = reserveSubnet();

  /** @param label a word with which the names of the agents begin */
  constructor(label: string) {
    this.#label = `${label}-${process.pid}`;
  }

  /** Starts a `serf agent`. */
  serf(options: AgentOptions = {}): Promise<Agent> {
    return this.#start("serf", options);
  }

  /** Starts a Hearsay agent. */
  hearsay(options: AgentOptions = {}): Promise<Agent> {
    return this.#start("hearsay", options);
  }

  /**
   * Starts `count` agents of each kind, Serf agents first in the result. The first agent of kind `seed` starts alone; the
   * others join it.
   */
  async mixed(count: number, seed: Kind = "serf", options: (index: number) => AgentOptions = () => ({})) {
    const start = (index: number, more: AgentOptions) =>
      this.#start(index < count ? "serf" : "hearsay", { ...options(index), ...more });
    const alone = seed === "serf" ? 0 : count;
    const first = await start(alone, {});
    const agents = Array.from({ length: 2 * count }, (_, i) => (i === alone ? first : start(i, { join: first })));
    return Promise.all(agents);
  }

  /** A name and a loopback address that are unique in this run. */
  place(kind: string): { name: string; address: string } {
    const number = ++this.#places;
    return { name: `${this.#label}-${kind}-${number}`, address: `${this.#subnet}.${number}` };
  }

  /** Starts any other program. It is killed with the pool. An earlier end fails the test, see `mayEnd`. */
  run(line: readonly string[]): ChildProcess {
    const child = launch(line, this.#variables);
    this.#programs.push(child);
    return child;
  }

  async #start(kind: Kind, options: AgentOptions): Promise<Agent> {
    const { name, address } = this.place(kind);
    const complete = {
      ...options,
      name: options.name ?? name,
      address: options.address ?? options.host?.address ?? address,
      port: options.port ?? 7946,
    };
    const agent = new Agent(kind, complete, this.#variables);
    this.agents.push(agent);
    await waitFor(
      async () => {
        if (!agent.running) throw new Error(`${agent.name} ended at start:\n${agent.output}`);
        return (await members(hasSerf && options.insecure !== false ? "serf" : "hearsay", agent)).length > 0;
      },
      mendedMs,
      () => `${agent.name} does not answer:\n${agent.output}`,
    );
    return agent;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const programs = this.#programs.map((child) => child.kill("SIGKILL") && once(child, "exit"));
    await Promise.all([...programs, ...this.agents.map((agent) => agent.kill())]);
    // `npm test` reports the scripts that outlive this wait and the run.
    await waitForProcesses(`TEST_POOL=${this.#variables.TEST_POOL}`);
  }
}

/** Runs `serf members -format=json` with an agent of either kind. */
export function serfMembers(of: Agent): Promise<ListedMember[]> {
  return members("serf", of);
}

/** Runs `hearsay members -format=json` with an agent of either kind. */
export function hearsayMembers(of: Agent): Promise<ListedMember[]> {
  return members("hearsay", of);
}

async function members(cli: Kind, of: Agent): Promise<ListedMember[]> {
  try {
    const auth = of.token ? [`-rpc-auth=${of.token}`] : [];
    const text = await runCli(cli, ["members", "-format=json", `-rpc-addr=${of.rpc}`, ...auth], of.host);
    return (JSON.parse(text).members as ListedMember[] | null) ?? [];
  } catch (error) {
    // An agent that is starting or stopping does not answer. Other errors are failures of the test.
    if (error instanceof CliError) return [];
    throw error;
  }
}

/** A command has ended with an exit code other than 0. */
export class CliError extends Error {}

/**
 * Runs a command of either program, in the network of `host` if given, and returns its standard output.
 * Throws CliError.
 */
export function runCli(cli: Kind, args: readonly string[], host?: Host): Promise<string> {
  const [command, ...rest] = [...(host?.enter ?? []), ...program(cli), ...args];
  return new Promise((resolve, reject) => {
    execFile(command!, rest, { timeout: mendedMs }, (error, stdout, stderr) => {
      if (error) reject(new CliError(`${cli} ${args.join(" ")}: ${error.message}\n${stdout}${stderr}`));
      else resolve(stdout);
    });
  });
}

/** The status of a member, as a Hearsay agent sees it. Undefined if it is not listed. */
export async function statusOf(name: string, by: Agent): Promise<string | undefined> {
  return (await hearsayMembers(by)).find((member) => member.name === name)?.status;
}

/** Whether the list has exactly these names with these statuses. */
export function sees(list: readonly ListedMember[], expected: Readonly<Record<string, string>>): boolean {
  const names = Object.keys(expected);
  return list.length === names.length && list.every((member) => expected[member.name] === member.status);
}

/** One status for each of `agents`, for `sees`. */
export function all(agents: readonly Agent[], status = "alive"): Record<string, string> {
  return Object.fromEntries(agents.map((agent) => [agent.name, status]));
}

/** Resolves to the ms until all `viewers` see the expected members. Rejects with the lists that differ. */
export async function untilAllSee(
  viewers: readonly Agent[],
  expected: Readonly<Record<string, string>>,
  ms = mendedMs,
): Promise<number> {
  const lists = new Map<Agent, ListedMember[]>();
  const describe = () =>
    [...lists]
      .filter(([, list]) => !sees(list, expected))
      .map(([agent, list]) => `${agent.name} sees ${list.map((m) => `${m.name}=${m.status}`).join(" ") || "nothing"}`)
      .join("\n");
  return waitFor(
    async () => {
      for (const agent of viewers) {
        if (lists.has(agent) && sees(lists.get(agent)!, expected)) continue;
        lists.set(agent, await serfMembers(agent));
      }
      if (describe() !== "") return false;
      // Each viewer has seen the expected members at some time. Check that all see them now.
      for (const agent of viewers) lists.set(agent, await serfMembers(agent));
      return describe() === "";
    },
    ms,
    () => `expected ${JSON.stringify(expected)}\n${describe()}`,
  );
}

/**
 * Calls `predicate` repeatedly until it returns true. Resolves to the ms that this took.
 * Rejects after `ms`, with the text of `explain` in the message.
 */
export async function waitFor(
  predicate: () => boolean | Promise<boolean>,
  ms = mendedMs,
  explain: () => string = () => "",
): Promise<number> {
  const started = performance.now();
  for (;;) {
    checkChildren();
    const asked = performance.now();
    if (await predicate()) return performance.now() - started;
    if (performance.now() - started > ms) throw new Error(`not within ${ms} ms. ${explain()}`);
    // A predicate that runs a command would otherwise keep half a core busy.
    await sleep(Math.min(1000, Math.max(200, 3 * (performance.now() - asked))));
  }
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
