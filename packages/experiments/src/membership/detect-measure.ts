/**
 * One run of `detect`: first a period without crashes, in which some members may be slow, then crashes among the others.
 */
import { Rng, suspicionMinMs } from "@hearsay/core";
import type { ExtendedNode, ExtendedPool } from "@hearsay/sim/pools/extended-pool";
import { advance, advanceUntil, type Steps } from "@hearsay/sim/report/experiment";
import { counted, sent, watchPool } from "../tools/pool-watch.ts";
import { drawn, slowDown } from "../tools/slow-members.ts";
import type { Values } from "./detect-settings.ts";
import { type Detector, detectorPool } from "./detector-pool.ts";

/** Time for gossip and health scores to reach their steady state at this loss: periods. */
const settlePeriods = 20;
/** Time for the result to spread after the longest suspicion: ms. */
const spareMs = 60_000;

export interface Case {
  readonly detector: Detector;
  readonly nodes: number;
  /** Share of packets lost: 0 … 1. */
  readonly loss: number;
  /** Number of slow members. */
  readonly slow: number;
}

interface Sample {
  /** Undefined when the member was already wrongly suspected at the time of the crash. */
  readonly suspectMs: number | undefined;
  readonly deadMs: number;
  readonly everyoneMs: number;
}

export interface Quiet {
  readonly probes: number;
  readonly probesFailed: number;
  readonly suspicions: number;
  /** Members without a slow phase that were declared dead: by any member, and by a member without a slow phase. */
  readonly declared: number;
  readonly declaredByWell: number;
  /** Slow members that were declared dead. */
  readonly declaredSlow: number;
  /** Traffic sent by all members. */
  readonly packets: number;
  readonly bytes: number;
}

/** Results of all runs of one case. */
export class Measured {
  readonly samples: Sample[] = [];
  readonly quiet: Quiet[] = [];
  /** Crashes that some members did not know of when the limit was reached. */
  missed = 0;
}

/** Makes one run and adds its results to `into`. */
export function* measure(settings: Values, { detector, nodes, loss, slow }: Case, seed: number, into: Measured): Steps {
  const { probeIntervalMs: period } = settings;
  const config = { probeIntervalMs: period, probeTimeoutMs: period / 2, streamPings: settings.streamPings };
  const pool = detectorPool(settings, { seed, nodes, detector, network: { loss }, config });
  const crashes = Math.max(1, Math.min(settings.crashes, Math.floor(nodes / 8)));
  const troubled = Array.from(drawn(nodes, slow + crashes, new Rng(seed).fork("crashes")));
  const victims = new Map(troubled.slice(0, crashes).map((index) => [index, newCrash()]));
  const slowOnes = new Set(troubled.slice(crashes));
  const slowness = {
    durationMs: settings.slowForMs,
    intervalMs: settings.wellForMs,
    standsStill: settings.slowKind === "process",
  };
  const longest = suspicionMinMs(pool.config.suspicionMult, nodes, period) * pool.config.suspicionMaxTimeoutMult;
  const limitMs = longest + 10 * period + spareMs;
  const settleMs = settlePeriods * period;
  const lengthMs = settleMs + settings.quietMs + crashes * period + limitMs;
  if (slowOnes.size > 0) {
    const members = pool.nodes.filter(({ index }) => slowOnes.has(index));
    slowDown(pool.world, members, slowness, pool.world.now + lengthMs);
  }
  yield* watchQuiet(pool, slowOnes, settleMs, settings.quietMs, into);
  const host = settings.crashOf === "host";
  yield* crash(pool, victims, slowOnes, host, period, limitMs, into);
}

/** The period without crashes. */
function* watchQuiet(
  pool: ExtendedPool,
  slowOnes: ReadonlySet<number>,
  settleMs: number,
  quietMs: number,
  into: Measured,
): Steps {
  const declared = new Set<number>();
  const declaredByWell = new Set<number>();
  watchPool(pool, {
    dead(observer, subject) {
      declared.add(subject);
      if (!slowOnes.has(observer.index)) declaredByWell.add(subject);
    },
  });
  yield* advance(pool.world, settleMs);
  const before = totals(pool);
  declared.clear();
  declaredByWell.clear();
  yield* advance(pool.world, quietMs);
  const after = totals(pool);
  const well = (members: ReadonlySet<number>) => [...members].filter((index) => !slowOnes.has(index)).length;
  into.quiet.push({
    probes: after.probes - before.probes,
    probesFailed: after.probesFailed - before.probesFailed,
    suspicions: after.suspicions - before.suspicions,
    declared: well(declared),
    declaredByWell: well(declaredByWell),
    declaredSlow: declared.size - well(declared),
    packets: after.packets - before.packets,
    bytes: after.bytes - before.bytes,
  });
}

interface Crash {
  /** World time in ms, like the other fields. */
  at: number;
  /** -1 until it happens. */
  suspect: number;
  dead: number;
  everyone: number;
  /** Members that list it as dead. */
  readonly holders: Set<number>;
}

function newCrash(): Crash {
  return { at: 0, suspect: -1, dead: -1, everyone: -1, holders: new Set() };
}

/**
 * Crashes one member per period, and waits until all crashes are known.
 * @param host whether their hosts go down too
 */
function* crash(
  pool: ExtendedPool,
  victims: ReadonlyMap<number, Crash>,
  slowOnes: ReadonlySet<number>,
  host: boolean,
  period: number,
  limitMs: number,
  into: Measured,
): Steps {
  const { world } = pool;
  const open = watchCrashes(pool, victims, slowOnes);
  for (const [index, victim] of victims) {
    victim.at = world.now;
    // Members that list it as dead already, wrongly until now, will not report it again.
    for (const observer of pool.nodes)
      if (isWitness(observer, victims, slowOnes) && holdsDead(pool, observer, index))
        victim.holders.add(observer.index);
    world.crash(pool.nodes[index]!, { host });
    yield* advance(world, period);
  }
  yield* advanceUntil(world, () => open() === 0, limitMs, period / 10);
  into.missed += open();
  for (const { at, suspect, dead, everyone } of victims.values()) {
    if (everyone < 0) continue;
    into.samples.push({
      suspectMs: suspect < 0 ? undefined : suspect - at,
      deadMs: dead - at,
      everyoneMs: everyone - at,
    });
  }
}

/**
 * Records when the witnesses learn of the crashes. Returns a function that counts the crashes which some of them do not
 * know.
 */
function watchCrashes(
  pool: ExtendedPool,
  victims: ReadonlyMap<number, Crash>,
  slowOnes: ReadonlySet<number>,
): () => number {
  const witnesses = pool.nodes.length - victims.size - slowOnes.size;
  watchPool(pool, {
    suspected(observer, subject, now) {
      const crashed = victims.get(subject);
      if (crashed && crashed.at > 0 && crashed.suspect < 0 && isWitness(observer, victims, slowOnes))
        crashed.suspect = now;
    },
    dead(observer, subject, now) {
      const crashed = victims.get(subject);
      if (!crashed || !isWitness(observer, victims, slowOnes)) return;
      if (crashed.dead < 0) crashed.dead = now;
      crashed.holders.add(observer.index);
      if (crashed.holders.size === witnesses) crashed.everyone = now;
    },
    joined(observer, subject) {
      victims.get(subject)?.holders.delete(observer.index);
    },
  });
  return () => [...victims.values()].filter(({ everyone }) => everyone < 0).length;
}

type Indices = Pick<ReadonlySet<number>, "has">;

/** Whether a member's knowledge counts: it must run and never be slow. */
function isWitness({ index }: { readonly index: number }, victims: Indices, slowOnes: Indices): boolean {
  return !victims.has(index) && !slowOnes.has(index);
}

function holdsDead(pool: ExtendedPool, observer: ExtendedNode, index: number): boolean {
  const state = observer.machine.swim.member(pool.nameOf(index))?.state;
  return state !== "alive" && state !== "suspect";
}

function totals(pool: ExtendedPool) {
  return {
    probes: counted(pool.nodes, "probes"),
    probesFailed: counted(pool.nodes, "probesFailed"),
    suspicions: counted(pool.nodes, "suspicions"),
    ...sent(pool.nodes),
  };
}
