/**
 * Effect of packet loss on probing. Lifeguard's health score (section IV-A, LHA-Probe) is modelled as a Markov chain,
 * which gives the rates of probes and of suspicions. A successful probe removes a point; points are added
 *
 *   by a probe that fails    one for each missing nack, or one if nacks are off (`core/src/probe/probe.ts`)
 *   by a suspicion           one, when the member refutes it (`core/src/claims/refutations.ts`)
 *
 * A probe at score s lasts up to s + 1 periods. The score falls by single points only, so in equilibrium the flow upwards
 * past a score equals the flow downwards. This gives the share of each score from those below it.
 *
 * The probes that a suspicion causes at once (`Prober.onSuspected`) are left out: they are few unless most packets are lost.
 * The wait for the pool's lag (`core/src/suspicion/adaptive-timeout.ts`) is left out, too: it makes more probes overlap.
 * At 30 % loss without pings over TCP, the model therefore gives about a tenth too few suspicions.
 */
import { chanceWithin, type ProbeChances, probeChances } from "./chance.ts";
import type { PlanInputs } from "./inputs.ts";

export interface Health {
  /** Mean score of a member. */
  readonly score: number;
  /** Probes that one member starts per probe interval. */
  readonly probes: number;
  /** Members that one member suspects per probe interval. */
  readonly suspicions: number;
}

/** When a relay sends its nack, as a share of the probe timeout (`core/src/probe/relay.ts`). */
const nackShare = 0.8;
/** Above this score, longer probes no longer change the outcome. */
const longest = 24;
/** Shares below this are ignored. */
const negligible = 1e-12;
/**
 * The chance of being suspected depends on all members' scores, and changes them slightly: iterations until both agree.
 */
const rounds = 12;

export function health(inputs: PlanInputs): Health {
  const scores = inputs.config.awarenessMaxMult;
  const levels: Level[] = [];
  const at = (score: number): Level => (levels[Math.min(score, longest)] ??= level(inputs, Math.min(score, longest)));
  let found = summary([1], at);
  for (let i = 0; i < rounds && found.suspicions > negligible; i++) {
    found = summary(shares(scores, at, refutations(found)), at);
  }
  return found;
}

/** Refutations per probe interval. A probe accuses the incarnation of its start, so one refutation serves all probes that overlap. */
function refutations({ score, suspicions }: Health): number {
  return suspicions / (1 + suspicions * (score + 1));
}

/** Probabilities at one score. */
interface Level {
  readonly fails: number;
  readonly packetsFail: number;
  /** P(a failed probe adds more than i points), by i. */
  readonly adds: readonly number[];
}

function level(inputs: PlanInputs, score: number): Level {
  const chances = probeChances(inputs, score);
  return { fails: chances.suspected, packetsFail: chances.packetsFail, adds: addedPoints(inputs, chances, score) };
}

/** P(more than i points), for i = 0, 1, …: missing nacks are independent of each other. */
function addedPoints(inputs: PlanInputs, chances: ProbeChances, score: number): number[] {
  const relays = Math.min(inputs.config.indirectChecks, Math.max(0, inputs.nodes - 2));
  if (!inputs.config.nacks || relays === 0) return [1];
  const missing = 1 - nackChance(inputs, chances, score);
  const exactly = new Array<number>(relays + 1).fill(0);
  exactly[0] = 1;
  for (let relay = 1; relay <= relays; relay++) {
    for (let i = relay; i >= 0; i--) exactly[i] = exactly[i]! * (1 - missing) + (i > 0 ? exactly[i - 1]! * missing : 0);
  }
  const more: number[] = [];
  for (let i = relays - 1, sum = 0; i >= 0; i--) {
    sum += exactly[i + 1]!;
    more[i] = sum;
  }
  return more;
}

/**
 * P(a relay's nack arrives in time), given that its ack does not: request and nack arrive, but the relay's own ping or
 * its ack does not.
 */
function nackChance({ config, loss, latencyMs }: PlanInputs, { relay }: ProbeChances, score: number): number {
  const arrives = 1 - loss;
  const restMs = (score + 1) * config.probeIntervalMs - config.probeTimeoutMs;
  const answered = arrives ** 2 * chanceWithin(2, nackShare * config.probeTimeoutMs, latencyMs);
  const comes = arrives ** 2 * chanceWithin(2, restMs - nackShare * config.probeTimeoutMs, latencyMs);
  return relay >= 1 ? 0 : Math.min(1, (comes * (1 - answered)) / (1 - relay));
}

/**
 * Mean number of probe intervals that a probe takes. A probe that lasts to its end finishes at about the time of a tick;
 * in half of the cases the tick comes first and starts no new probe (`onTick` in `core/src/probe/probe.ts`).
 */
function intervals(score: number, { packetsFail }: Level): number {
  return 1 + packetsFail * (score + 0.5);
}

/** Share of time at each score, up to the score where the rest is negligible. */
function shares(scores: number, at: (score: number) => Level, refuted: number): number[] {
  const found = [1];
  let total = 1;
  for (let score = 1; score < scores; score++) {
    let up = found[score - 1]! * refuted;
    for (let from = score - 1; from >= 0; from--) {
      const { fails, adds } = at(from);
      const chance = adds[score - 1 - from];
      if (chance === undefined) break;
      up += (found[from]! * fails * chance) / intervals(from, at(from));
    }
    const here = at(score);
    const share = (up * intervals(score, here)) / Math.max(negligible, 1 - here.fails);
    found.push(share);
    total += share;
    if (share < negligible * total) break;
  }
  return found.map((share) => share / total);
}

function summary(byScore: readonly number[], at: (score: number) => Level): Health {
  let score = 0;
  let probes = 0;
  let suspicions = 0;
  for (const [s, share] of byScore.entries()) {
    const here = at(s);
    const rate = share / intervals(s, here);
    score += s * share;
    probes += rate;
    suspicions += rate * here.fails;
  }
  return { score, probes, suspicions };
}
