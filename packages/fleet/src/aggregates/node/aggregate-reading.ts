/**
 * Converts the protocol machine's estimate to the public `AggregateReading`, and protects the machine from the application's
 * source function.
 */

import { warnOnce } from "@hearsay/node/log/process-warning";
import type { AggregateSummary } from "../../levels/protocol/messages.ts";
import type { AggregateEstimate } from "../protocol/aggregate-config.ts";
import type { AggregateReading } from "./aggregate-api.ts";

export function readingFor(estimate: AggregateEstimate): AggregateReading {
  const { ageMs, epoch, count, sum, mean, min, max, variance, meanError, countError, quantileError } = estimate;
  const quantiles = quantilesBy((q) => estimate.quantile(q) ?? Number.NaN);
  return { age: ageMs, epoch, count, sum, mean, min, max, variance, quantiles, meanError, countError, quantileError };
}

function quantilesBy(at: (q: number) => number): AggregateReading["quantiles"] {
  return { p01: at(0.01), p05: at(0.05), p25: at(0.25), p50: at(0.5), p75: at(0.75), p95: at(0.95), p99: at(0.99) };
}

/**
 * The reading of an aggregate over several zones.
 * @param epoch of this node's zone
 */
export function wideReading(all: AggregateSummary, epoch: number, now: number): AggregateReading {
  const { count, mean, min, max, variance } = all;
  const { takenAt, meanError, countError } = all.quality;
  return {
    age: now - takenAt,
    epoch,
    count,
    sum: count * mean,
    mean,
    min,
    max,
    variance,
    quantiles: quantilesBy(() => Number.NaN),
    meanError,
    countError,
    quantileError: 0,
  };
}

/**
 * Wraps a source so that it returns a finite number or undefined, and never throws. An exception of the application's function
 * is thrown in a microtask: it must not interrupt the protocol machine.
 */
export function safeSource(name: string, source: () => unknown): () => number | undefined {
  return () => {
    try {
      const value = source();
      const mistake = mistakeIn(value);
      if (mistake !== undefined)
        warnOnce("HEARSAY_NO_READING", `the callback for aggregate ${JSON.stringify(name)} ${mistake}`);
      return typeof value === "number" && Number.isFinite(value) ? value : undefined;
    } catch (error) {
      queueMicrotask(() => {
        throw error;
      });
      return undefined;
    }
  };
}

/** Describes a result that was meant as a value, but cannot be used. Results such as undefined and NaN mean "no value". */
function mistakeIn(value: unknown): string | undefined {
  if (typeof value === "bigint") return "returned a bigint, which is ignored; convert it with Number()";
  if (typeof (value as PromiseLike<unknown> | undefined)?.then === "function")
    return "returned a promise, which is ignored; return a number synchronously";
  return undefined;
}
