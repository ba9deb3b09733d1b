/** The caches of a node by name, with their metrics. */

import { NodeError, optionError } from "@hearsay/node/api/errors";
import { type MetricSpec, readMetrics } from "@hearsay/node/metrics/metric-table";
import { checkNames } from "@hearsay/node/options/option-checks";
import { NodeRing, type RingHost } from "../../ring/node/node-ring.ts";
import type { RingApi } from "../../ring/node/ring-api.ts";
import type { Cache, CacheOptions } from "./cache-api.ts";
import { NodeCache } from "./node-cache.ts";

const MAX_NAME_LENGTH = 128;

type Caches = Map<string, NodeCache>;

const metric = (
  field: keyof ReturnType<NodeCache["numbers"]>,
  type: "counter" | "gauge",
  help: string,
): MetricSpec<Caches> => ({
  name: `hearsay_cache_${field}${type === "counter" ? "_total" : ""}`,
  type,
  help,
  label: "cache",
  read: (caches) => Object.fromEntries(Array.from(caches, ([name, cache]) => [name, cache.numbers()[field]])),
});

export const cacheMetricSpecs: readonly MetricSpec<Caches>[] = [
  metric("hits", "counter", "Cache reads by this node that found a value."),
  metric("misses", "counter", "Cache reads by this node that found no value, or no owner that answered."),
  metric("evictions", "counter", "Cache entries that this node dropped for lack of space."),
  metric("bytes", "gauge", "Size of the cache entries that this node owns, as counted for `maxBytes`."),
];

/**
 * Opens the cache with this name. Unless `maxBytes` is 0, the node becomes one of its owners.
 * A second call with the name returns the same cache.
 * @throws NodeError BAD_OPTION, TAGS_TOO_LARGE, UNSUPPORTED, LEFT, CLOSED
 * @example
 * const users = createCache(node, { name: "users", maxBytes: 64 * 1024 * 1024 });
 * await users.set("42", { name: "Ann" }, { ttl: 60_000 });
 */
export function createCache<V = unknown>(node: RingApi, options: CacheOptions): Cache<V> {
  const hint = 'use createCache(node, { name: "users", maxBytes: 64 * 1024 * 1024 })';
  if (typeof node?.ring !== "function")
    throw new NodeError("BAD_OPTION", `node must be the result of await createNode(); ${hint}`, { option: "node" });
  checkNames("options", options, ["name", "maxBytes", "majority"]);
  const { name, maxBytes, majority = false } = options;
  if (typeof name !== "string" || name === "" || name.length > MAX_NAME_LENGTH)
    throw optionError("name", name, `must be a string of 1 to ${MAX_NAME_LENGTH} characters`, { hint });
  if (!Number.isSafeInteger(maxBytes) || maxBytes < 0)
    throw optionError("maxBytes", maxBytes, "must be a non-negative integer", { hint });
  if (typeof majority !== "boolean") throw optionError("majority", majority, "must be a boolean");
  // The caches are kept at the node, so that two copies of the library share them.
  const host: RingHost & { caches?: Caches } = NodeRing.hostOf(node.ring());
  host.requests.requireOpen();
  const cache = host.caches?.get(name) ?? new NodeCache(host, { name, maxBytes, majority });
  if (cache.maxBytes !== maxBytes)
    throw optionError("maxBytes", maxBytes, `must be ${cache.maxBytes} to match the cache that is already open`);
  if (cache.majority !== majority)
    throw optionError("majority", majority, `must be ${cache.majority} to match the cache that is already open`);
  if (!host.caches) host.metrics.push(() => readMetrics(cacheMetricSpecs, host.caches!));
  if (!host.caches?.has(name)) {
    host.activities.add(() => cache.activity());
    host.reasons.push(() => cache.reasons());
  }
  host.caches = (host.caches ?? new Map()).set(name, cache);
  return cache as Cache as Cache<V>;
}
