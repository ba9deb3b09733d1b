/**
 * Probabilities for one probe of a healthy member: whether each path succeeds in time, and whether all paths fail (SWIM,
 * section 3.1, with memberlist's ping over TCP as a further path). Losses are assumed to be independent of each other.
 * Real losses come in bursts, so these are the best case for a given loss rate.
 */
import { streamDelayMs } from "@hearsay/core";
import { latencySigma, normalQuantile } from "../world/latency.ts";
import type { PlanInputs } from "./inputs.ts";

export interface ProbeChances {
  /** Ping and ack arrive before the probe timeout. */
  readonly direct: number;
  /** One relay returns an ack before the end of the probe. */
  readonly relay: number;
  /** The ping on a stream is answered before the end of the probe. */
  readonly stream: number;
  /** All packets fail: the direct ping and every relay. */
  readonly packetsFail: number;
  /** All paths fail: the healthy member is suspected. */
  readonly suspected: number;
}

/** First timeout of TCP for a lost SYN (RFC 6298, 2.1): ms. It doubles with each loss. */
const synTimeoutMs = 1000;
/** Linux's shortest timeout for lost data: ms. It doubles with each loss. */
const dataTimeoutMs = 200;

/** @param score the prober's health score: each point extends the probe by one interval */
export function probeChances(inputs: PlanInputs, score = 0): ProbeChances {
  const { config, loss, latencyMs, nodes } = inputs;
  const arrives = 1 - loss;
  const restMs = (score + 1) * config.probeIntervalMs - config.probeTimeoutMs;
  const direct = arrives ** 2 * chanceWithin(2, config.probeTimeoutMs, latencyMs);
  const relay = arrives ** 4 * chanceWithin(4, restMs, latencyMs);
  const delayMs = streamDelayMs(roundTripTimeoutMs(latencyMs), config.probeTimeoutMs, score);
  const streamMs = (score + 1) * config.probeIntervalMs - delayMs;
  const stream = config.streamPings ? streamChance(loss, latencyMs, streamMs) : 0;
  const relays = Math.min(config.indirectChecks, Math.max(0, nodes - 2));
  const packetsFail = (1 - direct) * (1 - relay) ** relays;
  return { direct, relay, stream, packetsFail, suspected: packetsFail * (1 - stream) };
}

/** Quantile of the sum of `legs` one-way delays: ms. */
export function delayQuantileMs(legs: number, latencyMs: number, share: number): number {
  const { median, sigma } = sumOf(legs, latencyMs);
  return median * Math.exp(sigma * normalQuantile(share));
}

/** Chance that the sum of `legs` one-way delays is at most `ms`. */
export function chanceWithin(legs: number, ms: number, latencyMs: number): number {
  if (ms <= 0) return 0;
  const { median, sigma } = sumOf(legs, latencyMs);
  return normalShare(Math.log(ms / median) / sigma);
}

/** Mean of TCP's retransmission timeout: the mean of a round trip and four times its mean absolute deviation (RFC 6298). */
function roundTripTimeoutMs(latencyMs: number): number {
  const { median, sigma } = sumOf(2, latencyMs);
  const deviation = 2 * (2 * normalShare(sigma / 2) - 1);
  return median * Math.exp(sigma ** 2 / 2) * (1 + 4 * deviation);
}

/** Approximates a sum of log-normal delays by a log-normal with the same mean and variance (Fenton 1960). */
function sumOf(legs: number, latencyMs: number): { median: number; sigma: number } {
  const variance = Math.exp(latencySigma ** 2) - 1;
  const sigma = Math.sqrt(Math.log(1 + variance / legs));
  const mean = legs * latencyMs * Math.exp(latencySigma ** 2 / 2);
  return { median: mean / Math.exp(sigma ** 2 / 2), sigma };
}

/**
 * Chance that a ping on a stream is answered in time. There are four legs: two for the handshake, then ping and ack. A
 * lost segment is sent again after its timeout, then after twice that. The timeouts together must leave time for the four
 * legs.
 */
function streamChance(loss: number, latencyMs: number, leftMs: number): number {
  const tries = 6;
  let chance = 0;
  const visit = (leg: number, waitedMs: number, likelihood: number): void => {
    if (waitedMs >= leftMs) return;
    if (leg === 4) {
      chance += likelihood * chanceWithin(4, leftMs - waitedMs, latencyMs);
      return;
    }
    let timerMs = leg < 2 ? synTimeoutMs : dataTimeoutMs;
    let waits = 0;
    for (let lost = 0; lost < tries; lost++) {
      visit(leg + 1, waitedMs + waits, likelihood * loss ** lost * (1 - loss));
      waits += timerMs;
      timerMs *= 2;
    }
  };
  visit(0, 0, 1);
  return chance;
}

/** Standard normal distribution function (Abramowitz and Stegun 7.1.26: error below 1.5e-7). */
export function normalShare(x: number): number {
  const z = Math.abs(x) / Math.SQRT2;
  const t = 1 / (1 + 0.3275911 * z);
  const poly = t * (0.254829592 + t * (-0.284496736 + t * (1.421413741 + t * (-1.453152027 + t * 1.061405429))));
  const tail = (poly * Math.exp(-z * z)) / 2;
  return x >= 0 ? 1 - tail : tail;
}
