/** Runs one fault of `bench/one-sick-server.mjs`, with little traffic and without Redis, and checks its counts. */
import { expect } from "vitest";
import { failures } from "../../bench/one-sick-server/faults.mjs";
import { figuresOf } from "../../bench/one-sick-server/figures.mjs";
import { runTrial } from "../../bench/one-sick-server/run-trial.mjs";
import { HOSTS, withHearsay } from "../../bench/one-sick-server/site.mjs";
import type { Plan } from "../../bench/one-sick-server/trial.mjs";
import { Network } from "../network.ts";

export async function measure(backend: string, plan: Pick<Plan, "fault" | "seconds" | "graceMs">) {
  await using network = new Network(HOSTS);
  const { histories, log } = await runTrial(network, { ...plan, backends: [backend], perSecond: 40, warmUpMs: 2000 });
  const figures = figuresOf(histories[0]!);
  return { history: histories[0]!, figures, report: `${JSON.stringify(figures)}\n${log}` };
}

export async function expectOnlyItsShare(fault: Plan["fault"]): Promise<void> {
  const { figures, report } = await measure(withHearsay, { fault, seconds: 0, graceMs: 30_000 });
  expect(Math.min(figures.requests, figures.outages), report).toBeGreaterThan(0);
  expect(figures, report).toMatchObject({ failed: 0, logoutsUndone: 0, lostEvents: 0 });
  if (failures.includes(fault)) expect(figures.lostEntries, report).toBeLessThanOrEqual(1.2 * figures.sickEntries);
  else expect(figures, report).toMatchObject({ lostEntries: 0, failedSickWrites: 0 });
  expect(fault === "kill" ? figures.unrecoveredOutsideFault : figures.unrecovered, report).toBe(0);
}
