/** The rate limit counts of a node, in all of its rings: the handlers for other members, the metrics, and the part in a leave. */

import { counter, gauge, type MetricSpec, readMetrics } from "@hearsay/node/metrics/metric-table";
import { pause } from "@hearsay/node/time/pause";
import type { NodeRing, RingHost } from "../../ring/node/node-ring.ts";
import { checkMessage, countsHandler, type Message } from "./messages.ts";
import { RingCounts } from "./ring-counts.ts";
import type { Count, Hit } from "./windows.ts";

/** Time between two removals of ended windows: ms. Lower values free memory sooner, at the cost of more passes over the keys. */
const SWEEP_MS = 10_000;

type Reply = readonly Count[] | Promise<readonly Count[]> | null;

export const rateLimitMetricSpecs: readonly MetricSpec<ReturnType<NodeCounts["numbers"]>>[] = [
  counter("hearsay_rate_limit_hits_total", "hits", "Calls to this node's rate limit stores."),
  counter(
    "hearsay_rate_limit_fallbacks_total",
    "fallbacks",
    "Rate limit hits counted locally because the key's owner did not answer.",
  ),
  gauge("hearsay_rate_limit_keys", "keys", "Rate limit keys whose hits this node counts."),
  gauge(
    "hearsay_rate_limit_remembered_keys",
    "seen",
    "Rate limit keys of other owners whose count this node remembers.",
  ),
  counter(
    "hearsay_rate_limit_evictions_total",
    "evicted",
    "Rate limit keys evicted early because this node's key table was full.",
  ),
  counter(
    "hearsay_rate_limit_lost_corrections_total",
    "lostCorrections",
    "Rate limit resets and refunds that the key's owner did not confirm.",
  ),
  counter(
    "hearsay_rate_limit_keys_left_behind_total",
    "leftBehind",
    "Rate limit keys that a leave did not move. The leaving node and one remaining owner both count each key, so a sum over nodes can count it twice.",
  ),
];

export class NodeCounts {
  readonly measures = { hits: 0, fallbacks: 0, lostCorrections: 0, leftBehind: 0 };
  readonly #host: RingHost;
  /** By the id of the ring. */
  readonly #rings = new Map<string, RingCounts>();

  constructor(host: RingHost) {
    this.#host = host;
    host.requests.handle(countsHandler, (message, { from }) => this.#onMessage(from, checkMessage(message)));
    host.requests.unordered.add(countsHandler);
    host.activities.add(() => ({ kind: "rate-limit", ...this.measures, ...this.numbers().stats }));
    host.metrics.push(() => readMetrics(rateLimitMetricSpecs, this.numbers()));
    host.stop.add({
      handOver: (phase) => Promise.all(Array.from(this.#rings.values(), ({ mover }) => mover.leave(phase))),
      leftBehind: () => {
        const keys = [...this.#rings.values()].reduce((sum, counts) => sum + counts.reportLeftBehind(), 0);
        return keys > 0 ? `${keys} rate limit keys` : undefined;
      },
    });
    void this.#sweepUntilEnd();
  }

  of(ring: NodeRing): RingCounts {
    if (!this.#rings.has(ring.id)) this.#rings.set(ring.id, new RingCounts(ring, this.measures));
    return this.#rings.get(ring.id)!;
  }

  numbers() {
    const stats = { keys: 0, seen: 0, evicted: 0 };
    for (const { owned, seen } of this.#rings.values()) {
      stats.keys += owned.size;
      stats.seen += seen.size;
      stats.evicted += owned.evicted;
    }
    return { stats, measures: this.measures };
  }

  get #first(): RingCounts {
    return this.#rings.values().next().value!;
  }

  #onMessage(from: string, [ring, isOwner, [kind, items]]: Message): Reply {
    const named = this.#rings.get(ring);
    const counts = named ?? this.#first;
    const now = counts.owners.time.now();
    named?.owners.learn(from, isOwner);
    if (kind === "read") return items.map((key) => counts.read(key, now));
    if (!counts.owners.isOwner) return null;
    if (kind === "merge") counts.merge(items, now);
    else if (kind === "left-behind") this.measures.leftBehind += items[0] ?? 0;
    else return this.#serve(items, kind, named);
    return [];
  }

  /** @param named undefined if this node has no store for the caller's ring */
  #serve(hits: readonly Hit[], source: "hits" | "forwarded", named: RingCounts | undefined): Reply {
    const now = this.#host.node.scheduler.time.now();
    const counts = hits.map((hit) => (named ?? this.#guessRing(hit[0])).serve(hit, source, now));
    return counts.every(Array.isArray) ? (counts as unknown as Count[]) : Promise.all(counts);
  }

  #guessRing(key: string): RingCounts {
    if (this.#rings.size === 1) return this.#first;
    return [...this.#rings.values()].find(({ owners }) => owners.ownerOf(key) === this.#host.name) ?? this.#first;
  }

  async #sweepUntilEnd(): Promise<void> {
    const { node, ended } = this.#host;
    const { time } = node.scheduler;
    while (!ended.aborted) {
      for (const { owned, seen, unconfirmed } of this.#rings.values())
        for (const table of [owned, seen, unconfirmed]) table.sweep(time.now());
      await pause(time, SWEEP_MS, ended);
    }
  }
}
