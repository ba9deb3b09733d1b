/**
 * Rates at which packet loss alone leads to a healthy member being suspected or declared dead.
 *
 * Each member is probed once per period on average, and less often if the probers' health scores are raised
 * (`health.ts`). `chance.ts` gives the probability that a probe fails on all paths. The suspect learns of the suspicion
 * by gossip and from the pings of its probers (Lifeguard's buddy system, IV-C; unless it is off), and refutes. It is
 * declared dead only after a further failure: either no message about the suspicion reaches it in time, or its refutation
 * misses a member, which then declares it dead until the next push/pull corrects this.
 */
import { suspicionMinMs } from "@hearsay/core";
import { probeChances } from "./chance.ts";
import { missedMembers } from "./convergence.ts";
import { type FigureGroup, figuresOf, papers } from "./figure.ts";
import { health } from "./health.ts";
import type { PlanInputs } from "./inputs.ts";
import { transmitLimit } from "./transmissions.ts";

/** How often the failure detector errs about a healthy member. */
export interface Mistakes {
  /** P(a probe of a healthy member fails). */
  readonly probeFails: number;
  /** The same without the ping on a stream. */
  readonly packetsFail: number;
  /** Daily false suspicions per member. */
  readonly suspicionsPerMemberDay: number;
  /** Daily false suspicions in the pool. */
  readonly suspicionsPerPoolDay: number;
  /** P(the suspect does not learn of the suspicion in time). */
  readonly unheard: number;
  /** Declarations of a healthy member as dead, by any member. */
  readonly deathsPerMemberDay: number;
  /** Daily false positives in the pool. */
  readonly deathsPerPoolDay: number;
}

const dayMs = 86_400_000;

export function mistakes(inputs: PlanInputs): Mistakes {
  const { config, nodes, loss } = inputs;
  const chances = probeChances(inputs);
  const suspicions = (health(inputs).suspicions * dayMs) / config.probeIntervalMs;
  const longestMs =
    suspicionMinMs(config.suspicionMult, nodes, config.probeIntervalMs) * config.suspicionMaxTimeoutMult;
  // Pings arrive as a Poisson process, and each carries the suspicion. Without the buddy system, only gossip does.
  const pings = config.buddy ? Math.max(0, longestMs / config.probeIntervalMs - 1) : 0;
  const unheard = loss === 0 ? 0 : Math.exp(-(1 - loss) * (transmitLimit(inputs) + pings));
  const deaths = suspicions * (unheard + missedMembers(inputs));
  return {
    probeFails: chances.suspected,
    packetsFail: chances.packetsFail,
    suspicionsPerMemberDay: suspicions,
    suspicionsPerPoolDay: suspicions * nodes,
    unheard,
    deathsPerMemberDay: deaths,
    deathsPerPoolDay: deaths * nodes,
  };
}

/** The input that, by itself, makes more probes of healthy members fail. */
export function causeOfMistakes(inputs: PlanInputs): "latencyMs" | "loss" {
  const byLatency = probeChances({ ...inputs, loss: 0 }).suspected;
  const byLoss = probeChances({ ...inputs, latencyMs: 0.001 }).suspected;
  return byLatency > byLoss ? "latencyMs" : "loss";
}

export function mistakesGroup({ config }: PlanInputs, m: Mistakes): FigureGroup {
  const figure = figuresOf(m);
  const health = `${papers.swim} 3.1; ${papers.lifeguard} IV-A; sim/src/plan/health.ts`;
  const unheard = config.buddy ? "(gossip and pings lost)" : "(gossip lost; no buddy system)";
  const probe = `${papers.swim} 3.1`;
  const stream = `${papers.rfc6298} 2.1; core/src/probe/probe.ts`;
  return {
    key: "mistakes",
    title: "Mistakes about a healthy member, by this loss and latency alone",
    figures: [
      figure(
        "packetsFail",
        "a probe's packets all fail",
        "share",
        "(1 - q^2)(1 - q^4)^k, q = 1 - loss, in time",
        probe,
      ),
      figure("probeFails", "and the stream too: suspected", "share", "x P(no TCP answer in what is left of T)", stream),
      figure(
        "suspicionsPerMemberDay",
        "suspected, one member",
        "per day",
        `one probe a period, less by the probers' health (${config.nacks ? "nacks that miss" : "no nacks"}) x P(it fails)`,
        health,
      ),
      figure("suspicionsPerPoolDay", "suspected, the whole pool", "per day", "n x the same", health),
      figure(
        "deathsPerMemberDay",
        "declared dead, one member",
        "per day",
        `x (P(suspect receives nothing) ${unheard} + members the refutation misses)`,
        `${papers.swim} 4.2, ${papers.lifeguard} IV-C`,
      ),
      figure(
        "deathsPerPoolDay",
        "declared dead, the whole pool",
        "per day",
        "n x the same",
        `${papers.swim} 4.2, ${papers.lifeguard} IV-C`,
      ),
    ],
  };
}
