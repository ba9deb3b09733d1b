/** Adds the metrics of nodes to a registry of prom-client, or to one with the same interface. */

import type { BaseNode } from "../api/api.ts";
import type { MetricFamily, MetricsOptions, MetricType } from "../api/metric-api.ts";

/** The part of prom-client's `Registry` that is used. */
export interface MetricRegistry {
  // `never`: prom-client accepts only its own classes by type, but any object with their methods.
  registerMetric(metric: never): void;
  /** Reveals that the registry was cleared. */
  getSingleMetric?(name: string): unknown;
}

/** What a registry reads from a metric. */
interface CollectedMetric {
  readonly name: string;
  readonly help: string;
  readonly type: MetricType;
  readonly aggregator: "sum";
  readonly values: readonly {
    readonly metricName?: string;
    readonly labels: Readonly<Record<string, string>>;
    readonly value: number;
  }[];
}

/** The nodes of each registry. */
const registries = new WeakMap<MetricRegistry, RegisteredNodes>();

/**
 * Adds the node's metrics to a registry of prom-client. Their label `node` has the node's name, so that a registry can have
 * several nodes. Returns a function that removes the node again, for programs that close it and continue. `registry.clear()`
 * removes all nodes.
 * @param node a node, or a member of a raw pool. A metric that it gains later appears from the second scrape on
 * @param options used for the first node of a registry
 * @example
 * const remove = registerMetrics(node, register);
 */
export function registerMetrics(
  node: Pick<BaseNode, "name" | "metrics">,
  registry: MetricRegistry,
  options: MetricsOptions = {},
): () => void {
  let nodes = registries.get(registry);
  if (!nodes?.isRegistered()) {
    nodes = new RegisteredNodes(registry, options);
    for (const family of node.metrics(options)) nodes.register(family);
    registries.set(registry, nodes);
  }
  return nodes.add(node);
}

type Source = Pick<BaseNode, "name" | "metrics">;

class RegisteredNodes {
  readonly #nodes = new Set<Source>();
  readonly #registry: MetricRegistry;
  readonly #options: MetricsOptions;
  /** The objects that the registry was given, by the name of their metric. */
  readonly #metrics = new Map<string, object>();
  /** Samples by the name of their metric, while a registry reads all metrics. */
  #samples: ReadonlyMap<string, CollectedMetric["values"]> | undefined;

  constructor(registry: MetricRegistry, options: MetricsOptions) {
    this.#registry = registry;
    this.#options = options;
  }

  add(node: Source): () => void {
    this.#nodes.add(node);
    return () => void this.#nodes.delete(node);
  }

  register(family: MetricFamily): void {
    const metric = this.#metric(family);
    this.#registry.registerMetric(metric as never);
    this.#metrics.set(family.name, metric);
  }

  /** Whether the registry still has one of the metrics. A program may have removed others on purpose. */
  isRegistered(): boolean {
    const registry = this.#registry;
    if (!registry.getSingleMetric) return true;
    return [...this.#metrics].some(([name, metric]) => registry.getSingleMetric?.(name) === metric);
  }

  /** An object with the methods of prom-client's metrics. The registry may shorten its `name`. */
  #metric({ name: family, help, type }: MetricFamily) {
    const read = () => this.#read().get(family) ?? [];
    return {
      name: family,
      help,
      type,
      aggregator: "sum" as const,
      async get(): Promise<CollectedMetric> {
        const { name } = this;
        return { name, help, type, aggregator: "sum", values: read() };
      },
      /** The counts are the node's own, and only rise. */
      reset(): void {},
    };
  }

  /** A registry reads its metrics one after another in one turn: the nodes are asked once. */
  #read(): ReadonlyMap<string, CollectedMetric["values"]> {
    if (this.#samples === undefined) {
      this.#samples = this.#collect();
      queueMicrotask(() => {
        this.#samples = undefined;
      });
    }
    return this.#samples;
  }

  #collect(): ReadonlyMap<string, CollectedMetric["values"]> {
    const values = new Map<string, CollectedMetric["values"][number][]>();
    for (const node of this.#nodes) {
      for (const metric of node.metrics(this.#options)) {
        const { name: family, samples } = metric;
        // Some features have metrics only from their first use on.
        if (!this.#metrics.has(family) && !this.#registry.getSingleMetric?.(family)) this.register(metric);
        const list = values.get(family) ?? [];
        values.set(family, list);
        for (const { name, labels, value } of samples) {
          const suffix = name === family ? {} : { metricName: name };
          list.push({ ...suffix, labels: { node: node.name, ...labels }, value });
        }
      }
    }
    return values;
  }
}
