/**
 * Time until a crash is suspected, declared and known to all members, by cluster size, packet loss and number of slow
 * members, with SWIM's probes and with phi accrual. Also measures how often healthy members are suspected or declared
 * dead in a period without crashes. SWIM's times are compared with theory.
 */

import { type Progress, SettingError } from "@hearsay/sim/report/experiment";
import type { Report } from "@hearsay/sim/report/report";
import { defineExperiment, runSeed } from "../tools/read-settings.ts";
import { Tracker } from "../tools/tracker.ts";
import { type Case, Measured, measure } from "./detect-measure.ts";
import { DetectOutput, percent } from "./detect-output.ts";
import { detectSettings, type Values } from "./detect-settings.ts";
import { theory } from "./detect-theory.ts";
import { detectorsOf, detectorTitles } from "./detector-pool.ts";

/** Values that the setting `full` uses. */
const whole = { nodes: [16, 64, 256, 512], loss: [0, 0.02, 0.05, 0.1, 0.2], slow: [0, 4, 8, 16, 32], quietMs: 120_000 };

export const detect = defineExperiment({
  name: "detect",
  summary:
    "time to suspect, declare and know a failure, by size, loss and slow members, with SWIM and with phi accrual",
  settings: detectSettings,
  run,
});

function* run(report: Report, given: Values): Generator<Progress, void, void> {
  const settings = given.full ? { ...given, ...whole } : given;
  const { repeat } = settings;
  const cases = casesOf(settings);
  const failure = settings.crashOf === "host" ? "lost machine" : "crashed process";
  const output = new DetectOutput(report, cases, settings.quietMs, failure);
  const tracker = new Tracker(cases.reduce((sum, { nodes }) => sum + nodes, 0) * repeat);
  for (const each of cases) {
    const { detector, nodes, loss, slow } = each;
    const measured = new Measured();
    const doing = `${detectorTitles[detector]}: ${nodes} nodes, ${percent(loss)} loss, ${slow} slow`;
    // Both detectors get the same seeds, so that faults are the same where they do not depend on the detector.
    const seed = (i: number) => runSeed(report.seed, `detect ${nodes} ${loss} ${slow} ${i}`);
    const lengthMs = settings.quietMs + 40 * settings.probeIntervalMs;
    yield* tracker.repeat(doing, repeat, (i) => measure(settings, each, seed(i), measured), lengthMs, nodes);
    output.add(each, measured, detector === "swim" ? theory(nodes, loss, settings.probeIntervalMs) : undefined);
  }
  output.conclude();
}

/**
 * All sizes with all losses, and additional numbers of slow members in the largest pool at the smallest loss. The cases
 * of the two detectors follow one another.
 */
function casesOf(settings: Values): Case[] {
  const { nodes: sizes, loss: losses } = settings;
  const [few, ...more] = settings.slow.toSorted((a, b) => a - b);
  const nodes = Math.max(...sizes);
  const conditions = [
    ...sizes.flatMap((size) => losses.map((loss) => ({ nodes: size, loss, slow: few! }))),
    ...more.map((slow) => ({ nodes, loss: Math.min(...losses), slow })),
  ];
  const tooMany = conditions.find(({ nodes: size, slow }) => 2 * slow > size);
  if (tooMany)
    throw new SettingError(`slow must be at most half of the nodes, received ${tooMany.slow} of ${tooMany.nodes}`);
  const detectors = detectorsOf(settings.detector);
  return conditions.flatMap((condition) => detectors.map((detector) => ({ detector, ...condition })));
}
