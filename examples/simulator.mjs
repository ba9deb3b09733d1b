// The simulator in a program: a scenario, an experiment and a plan.
//
//     npm run build && node examples/simulator.mjs
import {
  experiments,
  parseScenario,
  plan,
  planInputs,
  Report,
  runScenario,
  runWhole,
  ScenarioResult,
  settingsOf,
  tableText,
} from "hearsay/sim";

// A scenario: faults and expectations, in virtual time.
const text = `nodes 30 seed 7
warm
crash 5
until dead 5 within 30s`;
const result = new ScenarioResult(parseScenario(text, "crash.txt"), "crash");
for (const _progress of runScenario(result));
console.log(result.text());
console.log(result.failed ? "the scenario has failed" : "the scenario has passed");

// An experiment: how many rounds gossip takes in pools of two sizes.
const spread = experiments.find(({ name }) => name === "spread");
const settings = settingsOf(spread, { nodes: "10,100", repeat: 2, fanouts: "3", intervals: "200", epidemicRuns: 2 });
const seed = 1;
const report = new Report(spread.name, seed, settings);
runWhole(spread, report, settings);
console.log(tableText(report.tables[0]));

// A plan: predictions by formulas, without a simulation.
const { bandwidth, detection } = plan(planInputs(5000, { loss: 0.02 }));
console.log(`a pool of 5000: each member sends ${Math.round(bandwidth.totalBytesPerSecond)} bytes a second`);
console.log(`all members know of a lost machine after ${Math.round(detection.everyone.medianMs / 1000)} s`);
