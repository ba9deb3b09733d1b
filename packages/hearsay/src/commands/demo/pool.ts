/** The demo's five agents: processes on this machine, the events that each reports, and the statuses that each sees. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Status } from "@hearsay/agent/cli/status-words";
import { RpcClient } from "@hearsay/agent/rpc/client/client";
import { accountSecret } from "@hearsay/node/keys/account-secret";
import { work } from "./traffic.ts";

const HOST = "127.0.0.1";
const POLL_MS = 100;
const ROLES = ["web", "web", "worker", "worker", "db"];
/** Loaded into each agent: kills it when the demo's process has ended for any reason. */
const LEASH = `data:text/javascript,${encodeURIComponent(
  'process.on("disconnect", () => process.kill(process.pid, "SIGKILL")); process.channel?.unref();',
)}`;

/** The demo's agents and commands use the account's secret, whatever the user has exported for other pools or for production. */
const ENVIRONMENT = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(HEARSAY_|SERF_|NODE_ENV$)/.test(name)),
);

/** A member event that one agent has reported. */
export interface DemoEvent {
  /** When the demo read it: `Date.now()`. */
  readonly at: number;
  readonly viewer: string;
  readonly member: string;
  readonly type: string;
}

export class DemoAgent {
  readonly name: string;
  /** The statuses that this agent sees; empty while it does not answer. */
  members: ReadonlyMap<string, Status> = new Map();
  /** The members that it suspects, with the time; Serf's statuses have no "suspect". */
  readonly suspects = new Map<string, number>();
  running = false;
  gossipPort = 0;
  rpcPort = 0;
  child: ChildProcess | undefined;
  rpc: RpcClient | undefined;
  /** Number of polls that its present process has answered. */
  polls = 0;
  /** The last lines of its output, for the case that it ends while it starts. */
  tail: readonly string[] = [];

  constructor(name: string) {
    this.name = name;
  }

  statusOf(member: string): Status {
    const status = this.members.get(member) ?? "none";
    return status === "alive" && this.suspects.has(member) ? "suspect" : status;
  }
}

export class DemoPool {
  readonly agents: readonly DemoAgent[];
  /** The file of the `hearsay` command. */
  readonly #program: string;
  readonly #listeners: ((event: DemoEvent) => void)[] = [];
  /** The token of the dashboard. It ends with the demo, so the output may show it. */
  readonly #token = randomBytes(12).toString("base64url");
  #folder: string | undefined;
  #httpPort: number | undefined;
  #poll: NodeJS.Timeout | undefined;
  #closed = false;

  constructor(names: readonly string[], program: string) {
    this.agents = names.map((name) => new DemoAgent(name));
    this.#program = program;
  }

  /** Address of the dashboard, which the first agent serves. Undefined before the start. */
  get dashboard(): string | undefined {
    return this.#httpPort === undefined ? undefined : `http://${HOST}:${this.#httpPort}/#token=${this.#token}`;
  }

  /** Finds free ports and starts all agents; resolves when their processes exist. */
  async start(): Promise<void> {
    const ports = await freePorts(2 * this.agents.length + 1);
    this.#httpPort = ports.at(-1)!;
    for (const [i, agent] of this.agents.entries()) {
      agent.gossipPort = ports[2 * i]!;
      agent.rpcPort = ports[2 * i + 1]!;
    }
    for (const agent of this.agents) this.launch(agent);
    this.#poll = setInterval(() => this.agents.map((agent) => this.#ask(agent)), POLL_MS);
  }

  launch(agent: DemoAgent): void {
    const others = this.agents.filter((other) => other !== agent);
    const args = [
      "agent",
      `-node=${agent.name}`,
      `-bind=${HOST}:${agent.gossipPort}`,
      `-rpc-addr=${HOST}:${agent.rpcPort}`,
      `-tag=role=${ROLES[this.agents.indexOf(agent)]}`,
      "-log-format=json",
      "-log-level=debug",
      "-retry-interval=1s",
      ...(agent === this.agents[0]
        ? [`-http-addr=${HOST}:${this.#httpPort}`, `-config-file=${this.#tokenFile()}`]
        : []),
      ...others.map((other) => `-retry-join=${HOST}:${other.gossipPort}`),
    ];
    // In a process group of its own: the terminal's Ctrl-C reaches only the demo, which then stops the agents.
    const child = spawn(process.execPath, [`--import=${LEASH}`, this.#program, ...args], {
      stdio: ["ignore", "pipe", "pipe", "ipc"],
      env: ENVIRONMENT,
      detached: process.platform !== "win32",
    });
    agent.child = child;
    agent.running = true;
    agent.tail = [];
    agent.polls = 0;
    for (const stream of [child.stdout, child.stderr]) {
      if (stream) createInterface({ input: stream }).on("line", (line) => this.#read(agent, line));
    }
    child.on("error", (error) => (agent.tail = [...agent.tail, error.message]));
    child.on("close", () => {
      if (agent.child !== child) return;
      agent.running = false;
      agent.members = new Map();
      agent.suspects.clear();
      void agent.rpc?.close();
      agent.rpc = undefined;
    });
  }

  /** A private configuration file with the dashboard's token. A flag would show the token to other accounts. */
  #tokenFile(): string {
    this.#folder ??= mkdtempSync(join(tmpdir(), "hearsay-demo-"));
    const file = join(this.#folder, "token.json");
    writeFileSync(file, JSON.stringify({ http_token: this.#token }));
    return file;
  }

  /** Sends SIGKILL; resolves when the process has ended. */
  async kill(agent: DemoAgent): Promise<void> {
    const { child } = agent;
    if (!child || !agent.running) return;
    const gone = once(child, "close");
    child.kill("SIGKILL");
    await gone;
  }

  /** Runs `hearsay why` against one agent. */
  why(asked: DemoAgent, member: string): Promise<{ readonly command: string; readonly lines: readonly string[] }> {
    const args = ["why", member, `-rpc-addr=${HOST}:${asked.rpcPort}`];
    return new Promise((resolve) => {
      execFile(process.execPath, [this.#program, ...args], { env: ENVIRONMENT }, (_error, stdout, stderr) =>
        resolve({ command: `hearsay ${args.join(" ")}`, lines: `${stdout}${stderr}`.trimEnd().split("\n") }),
      );
    });
  }

  onEvent(listener: (event: DemoEvent) => void): void {
    this.#listeners.push(listener);
  }

  /** Returns at once, for exit handlers. */
  killAll(): void {
    this.#end();
    for (const { child } of this.agents) child?.kill("SIGKILL");
  }

  async close(): Promise<void> {
    this.#end();
    await Promise.all(this.agents.map((agent) => this.kill(agent)));
  }

  #end(): void {
    this.#closed = true;
    clearInterval(this.#poll);
    if (this.#folder !== undefined) rmSync(this.#folder, { recursive: true, force: true });
  }

  async #ask(agent: DemoAgent): Promise<void> {
    const { child } = agent;
    if (!agent.running || this.#closed) return;
    try {
      agent.rpc ??= await RpcClient.connect({
        host: HOST,
        port: agent.rpcPort,
        token: accountSecret("rpc"),
        timeoutMs: 2000,
      });
      const members = await agent.rpc.members();
      if (agent.child !== child || !agent.running) return;
      agent.members = new Map(members.map(({ name, status }) => [name, status as Status]));
      const second = (agent.polls++ * POLL_MS) / 1000;
      // The failure of this work does not concern the story.
      if (Number.isInteger(second)) work(agent.rpc, this.agents.indexOf(agent), second).catch(() => {});
    } catch {
      // The agent is starting or ending; the next poll asks again.
      agent.rpc = undefined;
    }
  }

  #read(agent: DemoAgent, line: string): void {
    agent.tail = [...agent.tail.slice(-20), line];
    const found = memberEvent(line);
    if (found === undefined || found.member === agent.name || this.#closed) return;
    const event = { at: Date.now(), viewer: agent.name, ...found };
    if (event.type === "member-suspect") agent.suspects.set(event.member, event.at);
    else agent.suspects.delete(event.member);
    for (const listener of this.#listeners) listener(event);
  }
}

/** The member event in a line of an agent's JSON log; undefined for any other line. */
function memberEvent(line: string): { readonly type: string; readonly member: string } | undefined {
  try {
    const { event, member } = JSON.parse(line) as Record<string, unknown>;
    if (typeof event !== "string" || !event.startsWith("member-") || typeof member !== "string") return undefined;
    return { type: event, member };
  } catch {
    return undefined;
  }
}

/** Free ports, all held open until the last is found, so that they differ. */
async function freePorts(count: number): Promise<readonly number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, HOST));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}
