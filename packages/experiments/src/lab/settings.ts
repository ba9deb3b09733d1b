/** Settings of a pool in the lab. */
import { type ExperimentConfig, lanConfig } from "@hearsay/core";
import { type EpidemicMode, epidemicModes } from "../spread/epidemic.ts";

/** `heartbeats`: from every member to every other one. `central`: to a master, which is member 0. */
export type LabMode = "swim" | EpidemicMode | "heartbeats" | "central";

export interface LabSettings {
  readonly mode: LabMode;
  /** At least 2. */
  readonly members: number;
  /** Members that receive gossip from one member in a round. Not used with heartbeats. */
  readonly fanout: number;
  /** Interval between two rounds of gossip, or between two heartbeats: ms. */
  readonly intervalMs: number;
  /** Share of packets lost: 0 … 0.5, the range of the planner. */
  readonly loss: number;
  /** Median of the one-way delay: ms. */
  readonly latencyMs: number;
  readonly seed: number;
  /** SWIM: local health, confirmed suspicions, nacks, and pings that inform a suspect. */
  readonly lifeguard: boolean;
  /** SWIM: members asked for an indirect ping. With 0 a failed direct ping is enough for a suspicion. */
  readonly indirectPings: number;
  /** SWIM: members sign what they say about themselves, and refuse claims about them without a signature. */
  readonly signedClaims: boolean;
  /** SWIM: members keep connections to each other, and report a member whose host refuses them. */
  readonly crashReports: boolean;
  /** SWIM: the last member is unknown to the others, and starts only with the action `join`. */
  readonly hasNewcomer: boolean;
}

export const defaultSettings: LabSettings = {
  mode: "swim",
  members: 100,
  fanout: 3,
  intervalMs: 200,
  loss: 0,
  latencyMs: 10,
  seed: 1,
  lifeguard: true,
  indirectPings: 3,
  signedClaims: false,
  crashReports: false,
  hasNewcomer: false,
};

/** The members that know each other from the start. */
export function foundersOf({ members, hasNewcomer }: LabSettings): number[] {
  return Array.from({ length: hasNewcomer ? members - 1 : members }, (_, member) => member);
}

/** Whether the pool has complete Hearsay nodes, and needs `hearsayModel`. */
export const hasHearsayNodes = ({ signedClaims, crashReports }: LabSettings): boolean => signedClaims || crashReports;

/** Largest pool of complete nodes, which join before the picture begins: 50 take about a second. */
export const mostHearsayNodes = 50;

/** Deviation of the logarithm of delays, as in `lanLatency`. */
export const latencySigma = 0.4;
/** Heartbeats missing in a row before a member is declared dead, as in the experiment `strategies`. */
export const missedHeartbeats = 6;

export function isEpidemic(mode: LabMode): mode is EpidemicMode {
  return (epidemicModes as readonly string[]).includes(mode);
}

/** The settings of the LAN profile that the lab changes. */
export function swimChanges({ fanout, intervalMs, lifeguard, indirectPings }: LabSettings): Partial<ExperimentConfig> {
  const changes: Partial<ExperimentConfig> = {
    gossipNodes: fanout,
    gossipIntervalMs: intervalMs,
    indirectChecks: indirectPings,
    // Without indirect pings, the lab shows a detector with direct pings alone.
    streamPings: indirectPings > 0,
    ...(lifeguard
      ? {}
      : { awarenessMaxMult: 1, suspicionMaxTimeoutMult: 1, buddy: false, nacks: false, plainVerdicts: true }),
  };
  return Object.fromEntries(
    Object.entries(changes).filter(([key, value]) => lanConfig[key as keyof typeof lanConfig] !== value),
  );
}
