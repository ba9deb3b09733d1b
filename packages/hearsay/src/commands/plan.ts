/** `hearsay plan`: predicts the cost of a pool of a given size, and can verify the prediction in the simulator. */

import { json } from "@hearsay/agent/cli/output";
import { Signals } from "@hearsay/agent/cli/signals";
import { type Call, type Io, UsageError } from "@hearsay/agent/cli/spec";
import type { Plan, Progress, Report } from "@hearsay/sim";
import { type AgentValues, agentValues, agentValuesText } from "./plan-agent.ts";
import { countOf, inputsOf, profileOf } from "./plan-flags.ts";
import { planText, verificationText } from "./plan-text.ts";

/** Shortest time between two updates of the progress line: ms. */
const DRAW_EVERY_MS = 200;

export async function run({ flags, io }: Call): Promise<number> {
  const sim = await import("@hearsay/sim");
  const inputs = inputsOf(flags, sim);
  const seed = countOf(flags, "seed", 0) ?? 1;
  const changes = { broadcasts: countOf(flags, "broadcasts", 1), crashes: countOf(flags, "crashes", 1) };
  const verify = flags.on("verify");
  if (verify && inputs.nodes > sim.mostVerified) {
    throw new UsageError(`-verify supports at most ${sim.mostVerified} members, received ${inputs.nodes}`);
  }
  if (verify && inputs.zones > 1) {
    throw new UsageError(
      "-verify cannot be combined with -zones; `hearsay sim run zones` measures the traffic between zones",
    );
  }
  if (!verify) {
    for (const name of ["seed", "broadcasts", "crashes"]) {
      if (flags.text(name) !== undefined) throw new UsageError(`-${name} requires -verify`);
    }
  }
  const experiment = sim.verification(inputs);
  for (const setting of experiment.settings) {
    const value = changes[setting.name as keyof typeof changes];
    if (value !== undefined && setting.max !== undefined && value > setting.max) {
      throw new UsageError(
        `-${setting.name} must be at most ${setting.max} with ${inputs.nodes} members, received ${value}`,
      );
    }
  }
  const plan = sim.plan(inputs);
  const asJson = flags.on("json");
  const agent = agentValues(inputs, profileOf(flags));
  if (!asJson) io.out(planText(plan, profileOf(flags), io.columns) + agentValuesText(agent, io.columns));
  if (!verify) {
    if (asJson) io.out(json(jsonPlan(plan, agent, undefined)));
    return 0;
  }
  const given = Object.fromEntries(Object.entries(changes).filter(([, value]) => value !== undefined));
  const settings = sim.settingsOf(experiment, given as Record<string, number>);
  const report = new sim.Report(experiment.name, seed, settings as Record<string, number>);
  await watch(experiment.run(report, settings), report, io);
  io.out(asJson ? json(jsonPlan(plan, agent, report)) : `\n${verificationText(report, io.columns)}`);
  if (report.complete) return 0;
  io.err("interrupted: the measurements above are incomplete\n");
  return 130;
}

/** Runs until the end or the first signal. Shows the progress if standard output is a terminal. */
async function watch(steps: Generator<Progress, void, void>, report: Report, io: Io): Promise<void> {
  using signals = new Signals();
  let stopped = false;
  void signals.next().then(() => {
    stopped = true;
  });
  const terminal = io.columns;
  const startedAt = Date.now();
  let drawnAt = 0;
  for (let step = steps.next(); !step.done; step = steps.next()) {
    const now = Date.now();
    if (terminal !== undefined && now - drawnAt >= DRAW_EVERY_MS) {
      drawnAt = now;
      io.err(
        `\r${progressText(step.value, now - startedAt)
          .padEnd(terminal - 1)
          .slice(0, terminal - 1)}`,
      );
    }
    // Let the event loop run, so that signals are received between two steps.
    await new Promise((resolve) => setImmediate(resolve));
    if (!stopped) continue;
    report.complete = false;
    steps.return();
    break;
  }
  if (terminal !== undefined && drawnAt > 0) io.err(`\r${" ".repeat(terminal - 1)}\r`);
}

function progressText({ share, doing }: Progress, elapsedMs: number): string {
  const percent = `${Math.floor(100 * share)} %`.padStart(5);
  if (share < 0.02) return `${percent}  ${doing}`;
  const leftS = Math.ceil((elapsedMs * (1 - share)) / share / 1000);
  return `${percent}  about ${leftS} s left  ${doing}`;
}

function jsonPlan(plan: Plan, agent: AgentValues, report: Report | undefined): unknown {
  return {
    inputs: plan.inputs,
    figures: Object.fromEntries(
      plan.groups.map((group) => [
        group.key,
        Object.fromEntries(
          group.figures.map(({ key, value, unit, formula, source }) => [key, { value, unit, formula, source }]),
        ),
      ]),
    ),
    limits: plan.limits,
    breaks: plan.breaks === undefined ? null : { nodes: plan.breaks.nodes, limit: plan.breaks.limit.key },
    notes: plan.notes,
    agent,
    ...(report === undefined ? {} : { verification: report }),
  };
}
