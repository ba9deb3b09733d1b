/** The short form of `bench/one-sick-server.mjs`: each single fault once, with little traffic and without Redis. It asserts counts, not times. */
import { describe, expect, test } from "vitest";
import { failures } from "../../bench/one-sick-server/faults.mjs";
import { figuresOf } from "../../bench/one-sick-server/figures.mjs";
import { runTrial } from "../../bench/one-sick-server/run-trial.mjs";
import { HOSTS, withHearsay } from "../../bench/one-sick-server/site.mjs";
import type { Plan } from "../../bench/one-sick-server/trial.mjs";
import { canNetns } from "../harness.ts";
import { Network } from "../network.ts";

async function measure(backend: string, plan: Pick<Plan, "fault" | "seconds" | "graceMs">) {
  await using network = new Network(HOSTS);
  const { histories, log } = await runTrial(network, { ...plan, backends: [backend], perSecond: 40, warmUpMs: 2000 });
  const figures = figuresOf(histories[0]!);
  return { history: histories[0]!, figures, report: `${JSON.stringify(figures)}\n${log}` };
}

describe.skipIf(!canNetns)("one sick server of four", () => {
  test.each(["stall", "freeze", "kill", "unplug", "replace"] as const)("%s costs only its share", async (fault) => {
    const { figures, report } = await measure(withHearsay, { fault, seconds: 0, graceMs: 30_000 });
    expect(Math.min(figures.requests, figures.outages), report).toBeGreaterThan(0);
    expect(figures, report).toMatchObject({ failed: 0, logoutsUndone: 0, lostEvents: 0 });
    if (failures.includes(fault)) expect(figures.lostEntries, report).toBeLessThanOrEqual(1.2 * figures.sickEntries);
    else expect(figures, report).toMatchObject({ lostEntries: 0, failedSickWrites: 0 });
    expect(fault === "kill" ? figures.unrecoveredOutsideFault : figures.unrecovered, report).toBe(0);
  });

  test("a server that is cut off, and still gets requests, accepts no ended login", async () => {
    const { history, figures, report } = await measure(withHearsay, { fault: "cut", seconds: 0, graceMs: 0 });
    const { requests, healthy, faultAt, backAt } = history;
    const meanwhile = requests.filter(({ server, at }) => !healthy.includes(server) && at > faultAt && at < backAt);
    expect(meanwhile.length, report).toBeGreaterThan(0);
    expect(figures.logoutsUndone, report).toBe(0);
  });

  test("each figure shows a planted fault", async () => {
    const faulty = new URL("faulty-backend.mjs", import.meta.url).href;
    const { figures } = await measure(faulty, { fault: "none", seconds: 4, graceMs: 0 });
    for (const [name, figure] of Object.entries(figures))
      expect(figure, name).toBeGreaterThan(name.endsWith("Ms") ? 1500 : 0);
    expect(figures.lostEntries).toBeGreaterThan(1.2 * figures.sickEntries);
  });
});
