/**
 * The steps of the demo: five agents join each other; one is killed; the others declare it failed and explain why; it is started
 * again. Each step waits, up to a limit, for what the agents report.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { DemoAgent, DemoPool } from "./pool.ts";

/** A step took longer than its limit. */
export class DemoError extends Error {}

/** Displays the demo. */
export interface DemoView {
  /** Shows one or two sentences about the current step. */
  say(text: string): void;
  round(number: number): void;
  /** Shows a command that explains a failure, and its output. */
  explain(command: string, lines: readonly string[]): void;
  clearExplanation(): void;
  /** Restores the terminal. */
  close(): void;
  /** Restores the terminal and prints a summary. */
  end(): void;
}

interface Demo {
  readonly pool: DemoPool;
  readonly view: DemoView;
  readonly signal: AbortSignal;
}

/** @param once stop after the first round; else start new rounds until `signal` aborts */
export async function runScenario(demo: Demo, once: boolean): Promise<void> {
  const { pool, view, signal } = demo;
  const { agents } = pool;
  view.say("Five agents start on this machine. Each knows the addresses of the others.");
  await pool.start();
  view.say(`Watch them in your browser: ${pool.dashboard}`);
  const joined = await until(() => agents.every((viewer) => seesAllAlive(viewer, agents)), {
    limitMs: 30_000,
    signal,
    problem: () => `the five agents failed to discover each other:\n${lastOutput(agents)}`,
  });
  view.say(`After ${seconds(joined)} all five see all five. From now on each pings one other member every second.`);
  await sleep(4000, undefined, { signal });

  // The first agent serves the dashboard, so it stays alive.
  const victims = agents.slice(1);
  for (let round = 1; ; round++) {
    view.round(round);
    const victim = victims[round % victims.length]!;
    await crash(demo, victim);
    await sleep(once ? 2000 : 9000, undefined, { signal });
    await restart(demo, victim);
    if (once) return;
    await sleep(7000, undefined, { signal });
    view.clearExplanation();
  }
}

async function crash({ pool, view, signal }: Demo, victim: DemoAgent): Promise<void> {
  const others = pool.agents.filter((agent) => agent !== victim);
  const { name } = victim;
  const pid = victim.child?.pid;
  await pool.kill(victim);
  const started = Date.now();
  view.say(`${name} (process ${pid}) was killed with SIGKILL. It could announce nothing.`);

  await until(() => others.every((viewer) => viewer.statusOf(name) === "failed"), {
    limitMs: 40_000,
    signal,
    problem: () => `some members did not mark ${name} as failed`,
  });
  const first = others[0]!;
  view.say(
    `${seconds(Date.now() - started)} after the crash all other members list ${name} as failed: ` +
      `its connections closed, and its port refuses new ones. Ask ${first.name} why:`,
  );
  const { command, lines } = await pool.why(first, name);
  if (!lines.some((line) => line.includes("failed at")))
    throw new DemoError(`the agent reported no evidence of the failure:\n${lines.join("\n")}`);
  view.explain(command, lines);
}

async function restart({ pool, view, signal }: Demo, victim: DemoAgent): Promise<void> {
  const { agents } = pool;
  view.say(`${victim.name} is started again under the same name.`);
  pool.launch(victim);
  const ms = await until(() => agents.every((viewer) => seesAllAlive(viewer, agents)), {
    limitMs: 20_000,
    signal,
    problem: () => `some members did not see ${victim.name} rejoin:\n${lastOutput(agents)}`,
  });
  view.say(`${victim.name}: failed → alive at every member, ${seconds(ms)} after its start.`);
}

function seesAllAlive(viewer: DemoAgent, agents: readonly DemoAgent[]): boolean {
  return agents.every((agent) => viewer.statusOf(agent.name) === "alive");
}

/** The last output of agents that ended by themselves. */
function lastOutput(agents: readonly DemoAgent[]): string {
  const ended = agents.filter((agent) => !agent.running);
  return ended.map(({ name, tail }) => `${name} ended: ${tail.slice(-5).join("\n")}`).join("\n");
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

interface Limits {
  readonly limitMs: number;
  readonly signal: AbortSignal;
  readonly problem: () => string;
}

/** Resolves to the milliseconds until `done`; rejects with a DemoError after the limit. */
async function until(done: () => boolean, { limitMs, signal, problem }: Limits): Promise<number> {
  const started = Date.now();
  while (!done()) {
    if (Date.now() - started > limitMs) throw new DemoError(`${problem()} (waited ${seconds(limitMs)})`);
    await sleep(50, undefined, { signal });
  }
  return Date.now() - started;
}
