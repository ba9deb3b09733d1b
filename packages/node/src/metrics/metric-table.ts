/** Describes metrics as data, and reads them from a source. */

import type { MetricFamily, MetricSample } from "../api/metric-api.ts";
import type { HistogramValues } from "../time/histogram.ts";

/** The values of a metric with a label, by the label's value. */
export type ByLabel = Readonly<Record<string, number>>;

interface Common {
  readonly name: string;
  readonly help: string;
}

export type MetricSpec<Source> = Common &
  (
    | {
        readonly type: "counter" | "gauge";
        readonly label?: undefined;
        /** Undefined: there is no value now. */
        readonly read: (source: Source) => number | undefined;
      }
    | {
        readonly type: "counter" | "gauge" | "summary";
        /** Name of the label; `quantile` in a summary. */
        readonly label: string;
        readonly read: (source: Source) => ByLabel;
      }
    | {
        readonly type: "gauge";
        readonly label?: undefined;
        /** Names of several labels. */
        readonly labels: readonly string[];
        readonly read: (source: Source) => readonly Omit<MetricSample, "name">[];
      }
    | {
        readonly type: "histogram";
        readonly label?: undefined;
        /** Upper limits of the buckets: ms. The metric has seconds. */
        readonly limits: readonly number[];
        readonly read: (source: Source) => HistogramValues;
      }
    | {
        readonly type: "histogram";
        readonly label: string;
        readonly limits: readonly number[];
        readonly read: (source: Source) => readonly (readonly [label: string, values: HistogramValues])[];
      }
  );

type Counted = { readonly stats: object; readonly measures: object };
type NumberIn<T> = { [K in keyof T]: T[K] extends number ? K : never }[keyof T];

const plain =
  (type: "counter" | "gauge") =>
  <Source extends Counted>(
    name: string,
    field: NumberIn<Source["stats"] & Source["measures"]>,
    help: string,
  ): MetricSpec<Source> => ({
    name,
    type,
    help,
    read: ({ stats, measures }) => Reflect.get(stats, field) ?? Reflect.get(measures, field),
  });

/** Metrics that are one field of a node's `stats` or `measures`. */
export const counter = plain("counter");
export const gauge = plain("gauge");

export function readMetrics<Source>(specs: readonly MetricSpec<Source>[], source: Source): MetricFamily[] {
  return specs.map((spec) => {
    const { name, type, help } = spec;
    return { name, type, help, samples: samplesOf(spec, source) };
  });
}

const noLabels = {};

function samplesOf<Source>(spec: MetricSpec<Source>, source: Source): readonly MetricSample[] {
  const { name } = spec;
  if (spec.type === "histogram") {
    if (spec.label === undefined) return bucketSamples(name, spec.limits, spec.read(source));
    const { label, limits } = spec;
    return spec.read(source).flatMap(([key, values]) => bucketSamples(name, limits, values, { [label]: key }));
  }
  if ("labels" in spec) return spec.read(source).map((sample) => ({ name, ...sample }));
  if (spec.label === undefined) {
    const value = spec.read(source);
    return value === undefined ? [] : [{ name, labels: noLabels, value }];
  }
  const { label } = spec;
  return Object.entries(spec.read(source)).map(([key, value]) => ({ name, labels: { [label]: key }, value }));
}

function bucketSamples(
  name: string,
  limits: readonly number[],
  { counts, sumMs }: HistogramValues,
  labels: MetricSample["labels"] = noLabels,
): MetricSample[] {
  let count = 0;
  const samples: MetricSample[] = [];
  for (let i = 0; i < counts.length; i++) {
    count += counts[i]!;
    const le = i < limits.length ? String(limits[i]! / 1000) : "+Inf";
    samples.push({ name: `${name}_bucket`, labels: { ...labels, le }, value: count });
  }
  samples.push({ name: `${name}_sum`, labels, value: sumMs / 1000 });
  samples.push({ name: `${name}_count`, labels, value: count });
  return samples;
}
