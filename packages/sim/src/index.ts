export { type ExtendedNode, ExtendedPool } from "./facade.ts";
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
export { Spread } from "./plan/spread.ts";
export { mostVerified, verification } from "./plan/verify.ts";
export type { RegionsPlan, ZonesPlan } from "./plan/zones.ts";
export type { ExtendedPoolOptions } from "./pools/extended-pool.ts";
export { addressOf, endpointOf, memberPort } from "./pools/pool.ts";
export { PoolOfSerfs, type SerfNode, SerfPool, type SerfPoolOptions, type SerfSettings } from "./pools/serf-pool.ts";
export { StateMachine, type StateMachineOptions } from "./pools/state-machine.ts";
export { type StateNode, StatePool, type StatePoolOptions } from "./pools/state-pool.ts";
export type { Contents } from "./pools/state-warm.ts";
export { type PoolOptions, type SwimNode, SwimPool } from "./pools/swim-pool.ts";
export {
  advance,
  advanceUntil,
  type Experiment,
  type Progress,
  runWhole,
  type Setting,
  SettingError,
  type Settings,
  settingsOf,
  stepMs,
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
export type { Command, PoolSettings, Scenario } from "./scenario/scenario.ts";
export { ScenarioError } from "./scenario/syntax.ts";
export { runSwarm, type SwarmOptions, type SwarmResult, type SwarmSettings } from "./swarm/swarm.ts";
export { type Fault, faultKinds, faultText } from "./swarm/swarm-faults.ts";
export { type Minimised, minimiseSwarm } from "./swarm/swarm-minimise.ts";
export { Digest } from "./world/digest.ts";
export type { FidelityName, Packet } from "./world/fidelity.ts";
export { type Latency, LatencySampler, lanLatency } from "./world/latency.ts";
export { Network, type NetworkConditions, type NetworkDrops } from "./world/network.ts";
export type { ObjectPacket } from "./world/object-codec.ts";
export { Place, SimNode, type TrafficCounters } from "./world/sim-node.ts";
export { World, type WorldOptions } from "./world/world.ts";
