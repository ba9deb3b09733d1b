/** The public types of metrics, after the data model of Prometheus. */

/** The type of a metric in the data model of Prometheus. */
export type MetricType = "counter" | "gauge" | "histogram" | "summary";

/** One number of a metric. */
export interface MetricSample {
  /** The metric's name; in a histogram with the suffix `_bucket`, `_sum` or `_count`. */
  readonly name: string;
  /** Label values by label name. */
  readonly labels: Readonly<Record<string, string>>;
  /** The current value. */
  readonly value: number;
}

/** All samples of one name: a "metric family". */
export interface MetricFamily {
  /** The metric's name in Prometheus. */
  readonly name: string;
  /** The metric's type in Prometheus. */
  readonly type: MetricType;
  /** One sentence for people. */
  readonly help: string;
  /** The current values. */
  readonly samples: readonly MetricSample[];
}

/** Options of `HearsayNode.metrics` and `registerMetrics`. */
export interface MetricsOptions {
  /**
   * Add the metrics that Serf and memberlist have, under the names of their Prometheus sink, such as `memberlist_health_score`.
   * For dashboards made for the Go programs. Default false.
   */
  readonly serfNames?: boolean;
}
