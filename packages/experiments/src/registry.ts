/** All experiments by name, in the order of `hearsay sim list`. One import and one entry each. */

import type { Experiment } from "@hearsay/sim/report/experiment";
import { aggregate } from "./data/aggregate.ts";
import { copies } from "./data/copies.ts";
import { counter } from "./data/counter.ts";
import { overload } from "./data/overload.ts";
import { state } from "./data/state.ts";
import { statePartition } from "./data/state-partition.ts";
import { firmware } from "./firmware/firmware.ts";
import { views } from "./hyparview/views.ts";
import { asymmetric } from "./membership/asymmetric.ts";
import { churn } from "./membership/churn.ts";
import { detect } from "./membership/detect.ts";
import { lifeguard } from "./membership/lifeguard.ts";
import { partition } from "./membership/partition.ts";
import { restart } from "./membership/restart.ts";
import { spread } from "./spread/spread.ts";
import { strategies } from "./strategies/strategies.ts";
import { levels } from "./zones/levels.ts";
import { regions } from "./zones/regions.ts";
import { zones } from "./zones/zones.ts";

/** All experiments, as `hearsay sim list` shows them. */
export const experiments: readonly Experiment[] = [
  spread,
  copies,
  detect,
  strategies,
  lifeguard,
  asymmetric,
  churn,
  partition,
  zones,
  levels,
  regions,
  restart,
  overload,
  state,
  statePartition,
  aggregate,
  counter,
  views,
  firmware,
];
