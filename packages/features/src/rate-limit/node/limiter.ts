/** Counts the hits of all stores of a node at the owners of their keys, and counts for the other members. */

import crypto from "node:crypto";
import { toUSVString } from "node:util";
import { counter, gauge, type MetricSpec, readMetrics } from "@hearsay/node/metrics/metric-table";
import { checkNames, checkSetting } from "@hearsay/node/options/option-checks";
import { MAX_DELAY_MS } from "@hearsay/node/time/scheduler";
import { NodeRing, type RingHost } from "../../ring/node/node-ring.ts";
import type { RingApi } from "../../ring/node/ring-api.ts";
import type { RateLimitOptions } from "./rate-limit-api.ts";
import { type Count, type Hit, Windows } from "./windows.ts";

const handler = "hearsay:rate-limit";
const DEFAULT_TIMEOUT_MS = 250;
const MAX_BATCH = 2048;
/** A longer key is replaced by its hash: characters. */
const MAX_KEY_LENGTH = 128;

interface Table {
  readonly stats: Windows;
  readonly measures: { hits: number; fallbacks: number };
}

export const rateLimitMetricSpecs: readonly MetricSpec<Table>[] = [
  counter("hearsay_rate_limit_hits_total", "hits", "Calls to this node's rate limit stores."),
  counter(
    "hearsay_rate_limit_fallbacks_total",
    "fallbacks",
    "Rate limit hits counted locally because the key's owner did not answer.",
  ),
  gauge("hearsay_rate_limit_keys", "size", "Rate limit keys whose hits this node counts."),
  counter(
    "hearsay_rate_limit_evictions_total",
    "evicted",
    "Rate limit keys evicted early because this node's key table was full.",
  ),
];

const tables = new WeakMap<RingHost, Table>();

const isHit = (hit: unknown): hit is Hit =>
  Array.isArray(hit) &&
  typeof hit[0] === "string" &&
  hit[0].length <= MAX_KEY_LENGTH &&
  hit.length >= 3 &&
  hit.every((field, i) => i === 0 || Number.isFinite(field));

const finite = (value: number | undefined) => (Number.isFinite(value) ? value! : Number.MAX_SAFE_INTEGER);

/** A client may choose the key, and the ring refuses a lone surrogate. JSON has no infinite numbers. */
function sendable([name, windowMs, amount, max, penalty]: Hit): Hit {
  const key = name.length > MAX_KEY_LENGTH ? crypto.hash("sha256", name, "base64") : toUSVString(name);
  return penalty ? [key, finite(windowMs), amount, finite(max), penalty] : [key, finite(windowMs), amount];
}

function tableOf(host: RingHost): Table {
  const known = tables.get(host);
  if (known) return known;
  const table = { stats: new Windows(), measures: { hits: 0, fallbacks: 0 } };
  host.requests.handle(handler, (hits) => {
    if (!Array.isArray(hits) || !hits.every(isHit)) throw new Error("malformed hits");
    const now = host.node.scheduler.time.now();
    return hits.map((hit) => table.stats.count(hit, now));
  });
  host.metrics.push(() => readMetrics(rateLimitMetricSpecs, table));
  tables.set(host, table);
  return table;
}

type Batch = { readonly hit: Hit; resolve(count: Count): void }[];

export class Limiter {
  readonly prefix: string;
  readonly host: RingHost;
  readonly #ring: NodeRing;
  readonly #table: Table;
  readonly #timeoutMs: number;
  /** The hits of this turn of the event loop, by owner. */
  readonly #batches = new Map<string, Batch>();

  /** @throws NodeError BAD_OPTION, UNSUPPORTED, LEFT, CLOSED */
  constructor(node: RingApi, options: RateLimitOptions = {}) {
    checkNames("options", options, ["tags", "prefix", "timeoutMs"]);
    this.#timeoutMs = Number(checkSetting("timeoutMs", options.timeoutMs ?? DEFAULT_TIMEOUT_MS, [1, MAX_DELAY_MS]));
    this.prefix = options.prefix ?? "";
    this.#ring = node.ring(options.tags) as NodeRing;
    this.host = NodeRing.hostOf(this.#ring);
    this.#table = tableOf(this.host);
  }

  /** Never rejects. */
  count(given: Hit): Promise<Count> {
    const hit = sendable(given);
    const owner = this.#ring.ownerName(hit[0]);
    this.#table.measures.hits++;
    return new Promise((resolve) => {
      if (owner === undefined || owner === this.host.name) return resolve(this.#countHere(hit, owner === undefined));
      let batch = this.#batches.get(owner);
      if (!batch || batch.length >= MAX_BATCH) {
        const next: Batch = [];
        this.#batches.set(owner, next);
        this.host.node.scheduler.time.afterInput(() => void this.#send(owner, next));
        batch = next;
      }
      batch.push({ hit, resolve });
    });
  }

  async #send(owner: string, batch: Batch): Promise<void> {
    if (this.#batches.get(owner) === batch) this.#batches.delete(owner);
    const hits = batch.map(({ hit }) => hit);
    const reply = await this.host.requests
      .request(owner, handler, hits, { timeoutMs: this.#timeoutMs })
      .catch(() => []);
    for (const [i, { hit, resolve }] of batch.entries()) {
      const count = (reply as Count[] | undefined)?.[i];
      resolve(Array.isArray(count) ? count : this.#countHere(hit, true));
    }
  }

  #countHere(hit: Hit, isFallback: boolean): Count {
    if (isFallback) this.#table.measures.fallbacks++;
    return this.#table.stats.count(hit, this.host.node.scheduler.time.now());
  }
}
