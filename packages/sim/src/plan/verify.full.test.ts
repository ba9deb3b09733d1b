import { describe, expect, test } from "vitest";
import { settingsOf } from "../report/experiment.ts";
import { Report } from "../report/report.ts";
import { type PlanInputs, planInputs } from "./inputs.ts";
import { verification } from "./verify.ts";

function verified(inputs: PlanInputs, seed: number, isDone = (_steps: number, _report: Report) => false): Report {
  const experiment = verification(inputs);
  const settings = settingsOf(experiment);
  const report = new Report(experiment.name, seed, settings as Record<string, number>);
  const run = experiment.run(report, settings);
  for (let i = 0; !isDone(i, report) && !run.next().done; i++);
  run.return();
  return report;
}

const row = (report: Report, quantity: string) =>
  report.tables[0]!.rows.find((one) => String(one.quantity).startsWith(quantity))!;

/** The planner's tolerance of 20 % applies to the true value. A sample estimates that value within three standard errors. */
function expectAsPredicted(report: Report, quantity: string): void {
  const { measured, predicted, standardError } = row(report, quantity);
  const limit = 0.2 * Number(predicted) + 3 * Number(standardError);
  expect(Math.abs(Number(measured) - Number(predicted)), quantity).toBeLessThanOrEqual(limit);
}

describe("a pool of 100", () => {
  const inputs = planInputs(100);
  const report = verified(inputs, 1);

  test.each([
    "at rest, by packets",
    "packets",
    "push/pull, by streams",
    "all together",
    "broadcast: half",
    "broadcast: 99 %",
    "broadcast: all",
    "broadcast: packets",
    "broadcast: bytes",
  ])("%s: within 20 %% of the prediction", (quantity) => {
    expect(Math.abs(Number(row(report, quantity).differencePercent))).toBeLessThanOrEqual(20);
  });

  test.each(["crash: first suspicion", "crash: first declares", "crash: all know"])("%s: as predicted", (quantity) => {
    expectAsPredicted(report, quantity);
  });

  /** If a difference is intended, `npm test -- plan/verify -u` writes the new one. */
  test("has the recorded predictions", async () => {
    const lines = report.tables[0]!.rows.map(({ quantity, predicted, unit }) => `${quantity}: ${predicted} ${unit}\n`);
    await expect(lines.join("")).toMatchFileSnapshot("verify.txt");
  });

  test("larger differences have an explanation", () => {
    for (const one of report.tables[0]!.rows) {
      const far = Math.abs(Number(one.differencePercent)) > 20;
      expect(one.explanation !== "", String(one.quantity)).toBe(far);
    }
  });

  test("the same seed gives the same measurements, another seed different ones", () => {
    expect(JSON.stringify(verified(inputs, 1))).toBe(JSON.stringify(report));
    expect(JSON.stringify(verified(inputs, 2))).not.toBe(JSON.stringify(report));
  });
});

test("with loss: more packets, as predicted, and false suspicions are counted", () => {
  const inputs = planInputs(50, { loss: 0.2 });
  // The traffic follows the random number of false suspicions, so one run has a standard deviation of 7 %.
  const atRest = [3, 4, 5, 6].map((seed) => verified(inputs, seed, (_, { tables }) => Boolean(tables[0]?.rows.length)));
  const differences = atRest.map((one) => Number(row(one, "all together").differencePercent));
  expect(Math.abs(differences.reduce((sum, one) => sum + one) / differences.length)).toBeLessThanOrEqual(20);
  expect(row(atRest[0]!, "false accusations").predicted).toBeGreaterThan(0);
});

test("over satellites: delays longer than all rounds of a broadcast", () => {
  const config = { probeIntervalMs: 30_000, probeTimeoutMs: 15_000, pushPullIntervalMs: 0 };
  const report = verified(planInputs(30, { profile: "wan", latencyMs: 2000, config }), 1);
  for (const quantity of ["broadcast: half", "broadcast: 99 %", "broadcast: all", "broadcast: packets"]) {
    expect(Math.abs(Number(row(report, quantity).differencePercent)), quantity).toBeLessThanOrEqual(20);
  }
});

test("keeps the measurements when it is stopped", () => {
  const report = verified(planInputs(40), 1, (steps) => steps === 400);
  const quantities = report.tables[0]!.rows.map((one) => String(one.quantity));
  expect(quantities[0]).toBe("at rest, by packets");
  expect(quantities.some((quantity) => quantity.startsWith("broadcast"))).toBe(true);
  expect(quantities.some((quantity) => quantity.startsWith("crash"))).toBe(false);
  expect(verified(planInputs(40), 1, (steps) => steps === 2).tables[0]!.rows).toEqual([]);
});
