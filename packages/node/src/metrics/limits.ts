/**
 * Usage of the limits on replicated data, as a gauge and as a warning of `health()`. A feature names its limits in
 * `FeatureTables.limits`, and reports their usage in `Service.usage`.
 */

import type { HealthReason } from "../api/api.ts";
import type { ByLabel, MetricSpec } from "./metric-table.ts";

/** Usage from which `health()` warns. */
const NEAR_SHARE = 0.8;

export interface FeatureLimits {
  /** By the label of each limit: what happens at the limit, and the remedy. */
  readonly limits?: Readonly<Record<string, string>>;
}

const limitsOf = (features: readonly FeatureLimits[]) => features.flatMap(({ limits = {} }) => Object.entries(limits));
const measureName = (limit: string) => `usage of ${limit}`;
const usageIn = (measures: object, limit: string): number => Reflect.get(measures, measureName(limit));

/** A measure for each limit: its highest usage in any scope. */
export function limitMeasures(features: readonly FeatureLimits[], usages: readonly ByLabel[] = []): ByLabel {
  const highest = (limit: string) => Math.max(0, ...usages.map((usage) => usage[limit] ?? 0));
  return Object.fromEntries(limitsOf(features).map(([limit]) => [measureName(limit), highest(limit)]));
}

export function limitMetric(features: readonly FeatureLimits[]): MetricSpec<{ readonly measures: object }> {
  return {
    name: "hearsay_limit_usage_ratio",
    type: "gauge",
    label: "limit",
    help: "Used share of each limit on replicated data, in the fullest scope. At 1, new data is refused.",
    read: ({ measures }) => Object.fromEntries(limitsOf(features).map(([limit]) => [limit, usageIn(measures, limit)])),
  };
}

export function limitReasons(features: readonly FeatureLimits[], measures: object): HealthReason[] {
  return limitsOf(features)
    .filter(([limit]) => usageIn(measures, limit) >= NEAR_SHARE)
    .map(([limit, advice]) => ({
      code: "near-limit",
      severity: "warning",
      message: `${Math.floor(100 * usageIn(measures, limit))} % of the ${limit} limit is in use: ${advice}`,
    }));
}
