/**
 * Time after a crash until the member is suspected, declared dead, and known to be dead by all members.
 *
 *   crash ── wait for a ping ──▶ pinged ── T ──▶ suspected ── suspicion ──▶ dead ── spread ──▶ all members
 *            exponential, mean T                              min, if two others confirm in time
 *
 * Members do not probe in step, so the pings to one member form a Poisson process: n − 1 probers, each of which pings it
 * once in n − 1 periods (SWIM, section 3.1). Every ping after the crash fails and leads to a suspicion, so confirmations
 * arrive at the same rate. Except in small pools, they shorten the suspicion to its minimum before that minimum is over
 * (Lifeguard, LHA-Suspicion).
 */
import { confirmationsWanted, suspicionMinMs, suspicionTotalMs } from "@hearsay/core";
import { inquiryMs, inquiryRounds, keepaliveMs } from "@hearsay/features/detectors/protocol/crash/host-watch";
import { type Figure, type FigureGroup, papers } from "./figure.ts";
import type { PlanInputs } from "./inputs.ts";
import type { Spread } from "./spread.ts";
import { spreadOf } from "./transmissions.ts";

/** The distribution of a delay. */
export interface Delay {
  /** Mean over crashes. */
  readonly meanMs: number;
  /** Median over crashes. */
  readonly medianMs: number;
  /** One of a hundred crashes takes longer. */
  readonly badMs: number;
}

/** How fast the pool detects a failed member. */
export interface Detection {
  /** Suspicion timeout with all confirmations. */
  readonly suspicionMinMs: number;
  /** Suspicion timeout without a confirmation. */
  readonly suspicionMaxMs: number;
  /** Time until the first member suspects the failed one. */
  readonly firstSuspicion: Delay;
  /** Time until the first member declares the failure. */
  readonly firstDead: Delay;
  /** Time until all members know of the failure. */
  readonly everyone: Delay;
  /** Standard deviation of the time until the first suspicion of one crash, which all later times inherit: ms. */
  readonly chanceMs: number;
}

/** Number of quantiles that represent the length of a suspicion. */
const slices = 4000;

/** @param steps see `ScheduleInputs` */
export function detection(inputs: PlanInputs, news: Spread = spreadOf(inputs), steps?: number): Detection {
  const { config, nodes } = inputs;
  const { probeIntervalMs } = config;
  const minMs = suspicionMinMs(config.suspicionMult, nodes, probeIntervalMs);
  const maxMs = minMs * config.suspicionMaxTimeoutMult;
  const spreadMs = news.shareMs(0.5) ?? 0;
  const wait = suspicionWait(inputs, minMs, maxMs, spreadMs);
  const firstSuspicion: Delay = {
    meanMs: 2 * probeIntervalMs,
    medianMs: probeIntervalMs * (1 + Math.LN2),
    badMs: probeIntervalMs * (1 + Math.log(100)),
  };
  const firstDead = afterSuspicion(probeIntervalMs, wait);
  // All other members suspect it too, slightly later. Their own timers expire if the dead message does not arrive first.
  const known = spreadOf(inputs, { otherwise: news, ...(steps === undefined ? {} : { steps }) });
  const everyone: Delay = {
    meanMs: firstDead.meanMs + known.meanEveryoneMs(),
    medianMs: firstDead.medianMs + (known.everyoneMs(0.5) ?? 0),
    badMs: firstDead.badMs + (known.everyoneMs(0.5) ?? 0),
  };
  return {
    suspicionMinMs: minMs,
    suspicionMaxMs: maxMs,
    firstSuspicion,
    firstDead,
    everyone,
    chanceMs: probeIntervalMs,
  };
}

/** Quantiles of a suspicion's length: ms, ascending. */
function suspicionWait(inputs: PlanInputs, minMs: number, maxMs: number, spreadMs: number): Float64Array {
  const { config, nodes } = inputs;
  const wanted = confirmationsWanted(config.suspicionMult, nodes);
  const totals = Array.from({ length: wanted + 1 }, (_, c) => suspicionTotalMs(c, wanted, minMs, maxMs));
  /** P(the suspicion lasts longer than x): fewer confirmations have arrived than would have ended it by then. */
  const survives = (x: number): number => {
    if (x < minMs) return 1;
    const needed = totals.findIndex((total) => total <= x);
    if (needed <= 0) return needed === 0 ? 0 : 1;
    return poissonBelow(needed, Math.max(0, x - spreadMs) / config.probeIntervalMs);
  };
  const wait = new Float64Array(slices);
  let x = minMs;
  const step = Math.max(1, (maxMs - minMs) / slices);
  for (let i = 0; i < slices; i++) {
    const share = (i + 0.5) / slices;
    while (x < maxMs && 1 - survives(x) < share) x = Math.min(maxMs, x + step);
    wait[i] = x;
  }
  return wait;
}

/** P(a Poisson variable with this mean is below `count`). */
function poissonBelow(count: number, mean: number): number {
  let term = Math.exp(-mean);
  let sum = 0;
  for (let i = 0; i < count; i++) {
    sum += term;
    term *= mean / (i + 1);
  }
  return sum;
}

/** Distribution of the sum of the wait for a ping, the probe and the suspicion. */
function afterSuspicion(probeIntervalMs: number, wait: Float64Array): Delay {
  const meanMs = 2 * probeIntervalMs + wait.reduce((sum, ms) => sum + ms, 0) / wait.length;
  /** P(the sum is at most t). */
  const over = (t: number): number => {
    let sum = 0;
    for (const ms of wait) {
      const left = t - probeIntervalMs - ms;
      if (left > 0) sum += 1 - Math.exp(-left / probeIntervalMs);
    }
    return sum / wait.length;
  };
  const quantile = (share: number): number => {
    let low = 0;
    let high = 20 * probeIntervalMs + wait[wait.length - 1]!;
    for (let i = 0; i < 50; i++) {
      const middle = (low + high) / 2;
      if (over(middle) < share) low = middle;
      else high = middle;
    }
    return high;
  };
  return { meanMs, medianMs: quantile(0.5), badMs: quantile(0.99) };
}

/** When a watcher connects again after its stream has ended (`features/src/detectors/protocol/crash/watch-streams.ts`): ms. */
const checkMs = 20;
/** Default of the node's `crashGraceMs`, and the shortest time in which a member may answer (`features/src/detectors/protocol/crash/extension.ts`). */
const graceMs = 250;
const minAnswerMs = 50;
const answerRoundTrips = 1.5;

function answerMsOf(probeTimeoutMs: number, latencyMs: number): number {
  return Math.max(minAnswerMs, probeTimeoutMs / 10, answerRoundTrips * Math.min(2 * latencyMs, probeTimeoutMs));
}

/** For the titles of times that leave out the delay between zones. */
const withinZone = (zones: number) => (zones > 1 ? ", within the zone" : "");

/** Time from the end of a process until all Hearsay members know of it. Other members wait for failed probes. */
export function processCrashGroup({ config, latencyMs, zones }: PlanInputs): FigureGroup {
  const answerMs = answerMsOf(config.probeTimeoutMs, latencyMs);
  // The end of the stream takes one way, the refused connection two, and the report about it one.
  const value = checkMs + 3 * latencyMs + Math.max(graceMs, latencyMs + answerMs);
  const formula = "check + 3 one-way delays + grace time, or the time for an answer";
  const figure = { key: "allKnowMs", title: "all members know", value, unit: "ms", formula } as const;
  const figures = [{ ...figure, source: "features/src/detectors/protocol/crash/refusals.ts" }];
  return { key: "processCrash", title: `After the crash of a process${withinZone(zones)}`, figures };
}

/** With `hostGraceMs`, and while two watchers of the member remain. Otherwise `detectionGroup` applies. */
export function hostLossGroup({ config, latencyMs, nodes, zones, hostGraceMs = 0 }: PlanInputs): FigureGroup {
  const answerMs = answerMsOf(config.probeTimeoutMs, latencyMs);
  const everyMs = keepaliveMs(hostGraceMs);
  const silenceMs = Math.max(inquiryMs(hostGraceMs, everyMs), inquiryRounds * 2 * latencyMs);
  // The second watcher reports one keepalive later. Each hop of a report reaches five times as many members.
  const spreadMs = (1 + Math.log(nodes) / Math.log(5)) * latencyMs;
  const value = everyMs / 2 + silenceMs + spreadMs + Math.max(graceMs, everyMs + answerMs);
  const formula = "wait for a keepalive + host's grace time + spread + grace time of a crash";
  const figure = { key: "allKnowMs", title: "all members know, median", value, unit: "ms", formula } as const;
  const figures = [{ ...figure, source: "features/src/detectors/protocol/crash/host-watch.ts" }];
  return { key: "hostLoss", title: `After the loss of a machine${withinZone(zones)}, found by its watchers`, figures };
}

export function detectionGroup({ zones }: PlanInputs, d: Detection): FigureGroup {
  const figures: Figure[] = [];
  const add = (key: string, title: string, delay: Delay, formula: string, source: string): void => {
    figures.push(
      { key: `${key}Ms`, title: `${title}, median`, value: delay.medianMs, unit: "ms", formula, source },
      { key: `${key}BadMs`, title: `${title}, bad (99 %)`, value: delay.badMs, unit: "ms", formula, source },
    );
  };
  add(
    "firstSuspicion",
    "first suspicion",
    d.firstSuspicion,
    "wait for a ping (exponential, mean T) + T",
    `${papers.swim} 3.1`,
  );
  add(
    "firstDead",
    "first declares it dead",
    d.firstDead,
    "+ suspicion: min, if confirmed in time",
    `${papers.lifeguard} IV-B; core/src/suspicion/suspicion.ts`,
  );
  add(
    "everyone",
    "known to all",
    d.everyone,
    "+ spread of the message, and each member's own timer",
    "sim/src/plan/spread.ts",
  );
  return { key: "detection", title: `After the loss of a machine${withinZone(zones)}`, figures };
}
