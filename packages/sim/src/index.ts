/** The public names of the simulator. `hearsay/sim` exports all of them. */

export type { Bandwidth } from "./plan/bandwidth.ts";
export type { Churn } from "./plan/churn.ts";
export type { Convergence } from "./plan/convergence.ts";
export type { Delay, Detection } from "./plan/detection.ts";
export type { Figure, FigureGroup, FigureUnit } from "./plan/figure.ts";
export { PlanError, type PlanInputs, planInputs } from "./plan/inputs.ts";
export type { Limit } from "./plan/limits.ts";
export type { Memory } from "./plan/memory.ts";
export type { Mistakes } from "./plan/mistakes.ts";
export { type Plan, plan } from "./plan/plan.ts";
export type { Spread } from "./plan/spread.ts";
export { mostVerified, verification } from "./plan/verify.ts";
export type { RegionsPlan, ZonesPlan } from "./plan/zones.ts";
export {
  type Experiment,
  type Progress,
  runWhole,
  type Setting,
  SettingError,
  type Settings,
  settingsOf,
} from "./report/experiment.ts";
export {
  type Axis,
  type Cell,
  type Column,
  type Plot,
  Report,
  type Row,
  type Series,
  type Table,
} from "./report/report.ts";
export { plotSvg } from "./report/report-svg.ts";
export { reportText, tableText } from "./report/report-text.ts";
export { parseScenario } from "./scenario/parse.ts";
export { type Failure, ScenarioResult } from "./scenario/result.ts";
export { runScenario } from "./scenario/run.ts";
export type { Command, Link, PoolSettings, Repeat, Scenario } from "./scenario/scenario.ts";
export { ScenarioError } from "./scenario/syntax.ts";
export type { NetworkConditions } from "./world/network.ts";
