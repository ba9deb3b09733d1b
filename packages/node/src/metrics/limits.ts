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

interface Limit {
  readonly label: string;
  /** The name of its measure. */
  readonly measure: string;
  readonly advice: string;
}

/** By a node's list of features, because each health check reads the limits twice. */
const known = new WeakMap<readonly FeatureLimits[], readonly Limit[]>();

function limitsOf(features: readonly FeatureLimits[]): readonly Limit[] {
  if (!known.has(features)) {
    const entries = features.flatMap(({ limits = {} }) => Object.entries(limits));
    known.set(
      features,
      entries.map(([label, advice]) => ({ label, measure: `usage of ${label}`, advice })),
    );
  }
  return known.get(features)!;
}

const usageIn = (measures: object, { measure }: Limit): number => Reflect.get(measures, measure);

/** A measure for each limit: its highest usage in any scope. */
export function limitMeasures(features: readonly FeatureLimits[], usages: readonly ByLabel[] = []): ByLabel {
  const measures: Record<string, number> = {};
  for (const { label, measure } of limitsOf(features))
    measures[measure] = usages.reduce((highest, usage) => Math.max(highest, usage[label] ?? 0), 0);
  return measures;
}

export function limitMetric(features: readonly FeatureLimits[]): MetricSpec<{ readonly measures: object }> {
  return {
    name: "hearsay_limit_usage_ratio",
    type: "gauge",
    label: "limit",
    help: "Used share of each limit on replicated data, in the fullest scope. At 1, new data is refused.",
    read: ({ measures }) =>
      Object.fromEntries(limitsOf(features).map((limit) => [limit.label, usageIn(measures, limit)])),
  };
}

export function limitReasons(features: readonly FeatureLimits[], measures: object): HealthReason[] {
  return limitsOf(features)
    .filter((limit) => usageIn(measures, limit) >= NEAR_SHARE)
    .map((limit) => ({
      code: "near-limit",
      severity: "warning",
      message: `${Math.floor(100 * usageIn(measures, limit))} % of the ${limit.label} limit is in use: ${limit.advice}`,
    }));
}
