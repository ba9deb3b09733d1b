/** The experiments, and the models that only they use. */

export { experiments } from "./registry.ts";
export {
  type Epidemic,
  type EpidemicMode,
  epidemicModes,
  formulaRounds,
  roundsToShare,
  runEpidemic,
  theoryRounds,
  uninformedCurve,
  waveResidue,
} from "./spread/epidemic.ts";
export {
  type Cluster,
  type ClusterOptions,
  createCluster,
  type StrategyName,
  strategyNames,
} from "./strategies/cluster.ts";
