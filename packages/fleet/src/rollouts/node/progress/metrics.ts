/** The metrics of roll-outs. `docs/production/metrics.md` has the same table. */

import type { MetricSpec } from "@hearsay/node/metrics/metric-table";
import type { RolloutStatus } from "../model/rollout-api.ts";

/** Most roll-outs, and most versions of each, that get series. Any member can add names and versions. */
export const MAX_MEASURED = 16;

const phases = ["running", "paused", "complete", "stopped", "back"] as const;

const byHealth = (name: string, version: string, all: number, healthy: number) => [
  { labels: { rollout: name, version, healthy: "true" }, value: healthy },
  { labels: { rollout: name, version, healthy: "false" }, value: all - healthy },
];

export const rolloutMetricSpecs: readonly MetricSpec<readonly RolloutStatus[]>[] = [
  {
    name: "hearsay_rollout_phase",
    type: "gauge",
    labels: ["rollout", "version", "phase"],
    help: "1 for the current phase of each roll-out, 0 for the other phases.",
    read: (all) =>
      all.flatMap(({ name, version, phase: present }) =>
        phases.map((phase) => ({ labels: { rollout: name, version, phase }, value: Number(phase === present) })),
      ),
  },
  {
    name: "hearsay_rollout_members",
    type: "gauge",
    labels: ["rollout", "version", "healthy"],
    help: "Members that take part in a roll-out, by installed version and health.",
    read: (all) =>
      all.flatMap(({ name, versions }) =>
        versions.slice(0, MAX_MEASURED).flatMap((one) => byHealth(name, one.version, one.members, one.healthy)),
      ),
  },
  {
    name: "hearsay_rollout_devices",
    type: "gauge",
    labels: ["rollout", "version", "healthy"],
    help: "Reachable devices that take part in a roll-out, by installed version and health.",
    read: (all) =>
      all.flatMap(({ name, devices: { versions } = { versions: [] } }) =>
        versions.slice(0, MAX_MEASURED).flatMap((one) => byHealth(name, one.version, one.devices, one.healthy)),
      ),
  },
];
