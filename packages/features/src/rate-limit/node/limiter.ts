/** What all kinds of store have in common: their options, and the way of a hit into the node's counts. */

import crypto from "node:crypto";
import { toUSVString } from "node:util";
import { optionError } from "@hearsay/node/api/errors";
import { checkNames, checkSetting } from "@hearsay/node/options/option-checks";
import { MAX_DELAY_MS } from "@hearsay/node/time/scheduler";
import { NodeRing, type RingHost } from "../../ring/node/node-ring.ts";
import type { NodeWithRings } from "../../ring/node/ring-api.ts";
import { MAX_KEY_LENGTH } from "./messages.ts";
import { NodeCounts } from "./node-counts.ts";
import type { RateLimitOptions } from "./rate-limit-api.ts";
import type { RingCounts } from "./ring-counts.ts";
import type { Count, Hit } from "./windows.ts";

/** The option `timeoutMs` in `rate-limit-api.ts` describes the trade-off. */
const DEFAULT_TIMEOUT_MS = 250;

/** The counts are kept at the node, so that the stores of two copies of the library share them. */
type CountingHost = RingHost & { rateLimitCounts?: NodeCounts };

/**
 * A window or a limit of a framework, which passes a text from `process.env` on unchanged.
 * @throws NodeError BAD_OPTION
 */
export function numberOf(option: string, value: unknown): number {
  const number = typeof value === "string" && value.trim() !== "" ? Number(value) : value;
  if (typeof number === "number" && number >= 0) return number;
  throw optionError(option, value, "must be a number of at least 0");
}

const finite = (value = Number.POSITIVE_INFINITY) => Math.min(value, Number.MAX_SAFE_INTEGER);

/** A client may choose the key, and the ring refuses a lone surrogate. JSON has no infinite numbers. */
function sendable([name, windowMs, amount, max, penalty, blockMs]: Hit): Hit {
  const key = name.length > MAX_KEY_LENGTH ? crypto.hash("sha256", name, "base64") : toUSVString(name);
  if (blockMs) return [key, finite(windowMs), amount, finite(max), 0, finite(blockMs)];
  return penalty ? [key, finite(windowMs), amount, finite(max), penalty] : [key, finite(windowMs), amount];
}

export class Limiter {
  readonly prefix: string;
  readonly host: CountingHost;
  readonly #all: NodeCounts;
  readonly #counts: RingCounts;
  readonly #timeoutMs: number;

  /** @throws NodeError BAD_OPTION, UNSUPPORTED, LEFT, CLOSED */
  constructor(node: NodeWithRings, options: RateLimitOptions = {}) {
    checkNames("options", options, ["tags", "prefix", "timeoutMs"]);
    this.#timeoutMs = Number(checkSetting("timeoutMs", options.timeoutMs ?? DEFAULT_TIMEOUT_MS, [1, MAX_DELAY_MS]));
    this.prefix = options.prefix ?? "";
    if (typeof this.prefix !== "string") throw optionError("prefix", this.prefix, "must be a string");
    if (typeof node?.ring !== "function") throw new TypeError("node must be the result of await createNode()");
    const ring = node.ring(options.tags) as NodeRing;
    this.host = NodeRing.hostOf(ring);
    this.host.rateLimitCounts ??= new NodeCounts(this.host);
    this.#all = this.host.rateLimitCounts;
    this.#counts = this.#all.of(ring);
    const { owners } = this.#counts;
    owners.timeoutMs = Math.max(owners.timeoutMs, this.#timeoutMs);
  }

  /**
   * Adds a framework's limit to the name of a limiter without a prefix, so that different limits never share counts. A prefix names
   * the limiter by itself, and its counts survive a change of the limit.
   */
  withLimit(name: string, limit: unknown): string {
    if (this.prefix !== "" || limit === undefined) return name;
    return `${name}/${typeof limit === "function" ? "function" : Number(limit)}`;
  }

  /** The part of the keys that is particular to a new limiter. Without a prefix, further limiters with this window and limit are numbered. */
  newName(window: string, limit: unknown): string {
    if (this.prefix !== "") return window;
    const name = this.withLimit(window, limit);
    const { limiters } = this.#counts;
    const number = (limiters.get(name) ?? 0) + 1;
    limiters.set(name, number);
    return number === 1 ? name : `${name}#${number}`;
  }

  /** Never rejects. */
  count(hit: Hit): Promise<Count> {
    this.#all.measures.hits++;
    return this.#counts.count(sendable(hit), "store", this.#timeoutMs);
  }
}
