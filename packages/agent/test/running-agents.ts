/** Runs command lines in this process with real agents on loopback, and returns their output. */
import { accountSecret } from "@hearsay/node/keys/account-secret";
import { expect } from "vitest";
// Loaded here rather than in the first test that starts an agent, whose time it would take.
import "../src/cli/commands/agent.ts";
import { main } from "./composed.ts";

export interface Run {
  out: string;
  err: string;
  readonly code: Promise<number>;
}

export const settings = {
  /** Whether the running command may end this process. */
  ownsProcess: false,
  /** The variables of the next commands. */
  env: {} as Readonly<Record<string, string>>,
};

export function cli(...argv: string[]): Run {
  const run = { out: "", err: "", code: Promise.resolve(0) };
  run.code = main(argv, {
    out: (text) => {
      run.out += text;
    },
    err: (text) => {
      run.err += text;
    },
    env: settings.env,
    ownsProcess: settings.ownsProcess,
  });
  return run;
}

export interface RunningAgent extends Run {
  readonly rpc: string;
  readonly gossip: string;
}

/** Agents that have not ended. */
export const running = new Set<RunningAgent>();

/** Resolves when the agent's log can be read. The given flags take precedence. */
export async function agent(...argv: string[]): Promise<RunningAgent> {
  const run = cli("agent", "-bind=127.0.0.1:0", "-rpc-addr=127.0.0.1:0", "-profile=local", ...argv);
  const early = run.code.then((code) => {
    throw new Error(`ended with ${code}: ${run.err}`);
  });
  const up = expect.poll(() => run.out).toContain("Log data will now stream");
  await Promise.race([up, early]);
  early.catch(() => {});
  const [, gossip] = /Advertise addr: '(.*)'/.exec(run.out)!;
  const [, rpc] = /RPC addr: '(.*)'/.exec(run.out)!;
  const started = Object.assign(run, { gossip: gossip!, rpc: rpc! });
  running.add(started);
  void run.code.then(() => running.delete(started));
  return started;
}

/** Output of a command that must succeed. */
export async function ok(...argv: string[]): Promise<string> {
  const run = cli(...argv);
  expect([await run.code, run.err]).toEqual([0, ""]);
  return run.out;
}

/** Error line of a command that must fail. */
export async function failure(...argv: string[]): Promise<string> {
  const run = cli(...argv);
  expect(await run.code).toBe(1);
  expect(run.err).toMatch(/^[^\n]+\n$/);
  return run.err.trimEnd();
}

/** `fetch` with the account's HTTP token. */
export function fetchWithToken(url: string, { method = "GET", headers = {} } = {}): Promise<Response> {
  return fetch(url, { method, headers: { authorization: `Bearer ${accountSecret("http")}`, ...headers } });
}

/** Sends a signal to all agents of this process. */
export const signal = (name: "SIGINT" | "SIGTERM" | "SIGHUP" | "SIGUSR1") => process.emit(name);

/** Ends all agents. Call it after each test. */
export async function endAgents(): Promise<void> {
  const ended = [...running].map((run) => run.code);
  signal("SIGTERM");
  await Promise.all(ended);
}
