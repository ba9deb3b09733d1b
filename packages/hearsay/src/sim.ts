/**
 * The simulator: scenarios, experiments and the planner, which run the protocol machines in virtual time on a simulated network.
 * Only the exports that are named here are supported. `scripts/bundle.mjs` marks those of `export *` as deprecated.
 */

export * from "@hearsay/experiments";
export { experiments } from "@hearsay/experiments";
export * from "@hearsay/sim";
export {
  type Axis,
  type Cell,
  type Column,
  type Experiment,
  type Failure,
  type Figure,
  type FigureGroup,
  type FigureUnit,
  type Limit,
  mostVerified,
  type Plan,
  PlanError,
  type PlanInputs,
  type Plot,
  type Progress,
  parseScenario,
  plan,
  planInputs,
  plotSvg,
  Report,
  type Row,
  reportText,
  runScenario,
  runWhole,
  type Scenario,
  ScenarioError,
  ScenarioResult,
  type Series,
  type Setting,
  SettingError,
  type Settings,
  settingsOf,
  type Table,
  tableText,
  verification,
} from "@hearsay/sim";
