/**
 * Settings of the `strategies` experiment: one interval for all strategies, a threshold for each, and the sizes of its
 * parts.
 *
 * The default thresholds were chosen for similar rates of false alarms. With 100 nodes and 10 % loss for half an hour
 * (seed 1, `losses` 0.1, `lossMs` 1,800,000), living members were declared dead in 6 episodes with the master, 12 with
 * all-to-all, 9 with gossip and none with SWIM. Within two minutes, gossip made 177 such verdicts with phi 3, 18 with
 * 3.5, two with 4 and none with 5.
 */

import { setting, type ValuesOf } from "../tools/read-settings.ts";
import { strategyNames } from "./cluster.ts";

export const strategiesSettings = {
  nodes: setting.integers("sizes at which cost and detection are measured", "10,30,100,300,1000", [4, 5000]),
  strategy: setting.choice("a single strategy instead of all", "all", ["all", ...strategyNames]),
  intervalMs: setting.duration("between two heartbeats or probes", 1000, [100, 60_000]),
  missed: setting.integer("central, all-to-all: heartbeats missing in a row before a member is dead", 6, [1, 100]),
  phi: setting.number("gossip: phi from which a member is dead (exponential model)", 4, [0.5, 50]),
  suspicionMult: setting.integer("swim: length of a suspicion", 4, [1, 50]),
  crashes: setting.integer("crashes for each size", 10, [1, 1000]),
  lossNodes: setting.integer("size of the cluster that is watched for false alarms", 100, [4, 1000]),
  losses: setting.list("shares of packets lost meanwhile", "0.01,0.1", [0, 0.9]),
  lossMs: setting.duration("how long it is watched", 180_000, [1000, 86_400_000]),
  troubleNodes: setting.integer("size of the cluster in trouble", 50, [5, 500]),
  faultMs: setting.duration("how long each fault lasts", 60_000, [1000, 3_600_000]),
};

export type Values = ValuesOf<typeof strategiesSettings>;
