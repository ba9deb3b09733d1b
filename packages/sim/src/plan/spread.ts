/**
 * Spread of an update in a pool, computed in small time steps: the push recurrence u' = u·e^(−received) (Demers et al.
 * 1987, 1.3; Pittel 1987), but for members that do not gossip in step. A member that has had the update for `a` ms sends
 * on a schedule that depends only on `a`:
 *
 *   age 0 … 5 % of an interval      the first packets (gossip on demand, `core/src/gossip/gossip.ts`)
 *   an interval ± 10 % later each   the next, until the transmissions are used up
 *   all the time                    pings and acks carry it too, and use transmissions up
 *
 * The update therefore crosses most of the pool in a burst of short hops, whereas gossip on a fixed tick needs a round
 * for each hop. Random variation is averaged, except for the last members: the chance that all members have the update
 * follows from the expected number without it.
 */
import { burstShare, jitterShare, Schedule, type ScheduleInputs } from "./schedule.ts";

export interface SpreadInputs extends ScheduleInputs {
  readonly loss: number;
  /** Another source from which members learn of the update: its spread. */
  readonly otherwise?: Spread;
}

/** The predicted course of one update through a pool. */
export class Spread {
  /** Time between two values of `without`: ms. */
  readonly stepMs: number;
  /** The number of members besides the update's author. */
  readonly others: number;
  /** Share of the other members without the update at each step; the last value holds from then on. */
  readonly without: Float64Array;

  constructor(stepMs: number, others: number, without: Float64Array) {
    this.stepMs = stepMs;
    this.others = others;
    this.without = without;
  }

  /** Time after which nothing changes any more: ms. */
  get endMs(): number {
    return (this.without.length - 1) * this.stepMs;
  }

  withoutAt(ms: number): number {
    const at = Math.min(this.without.length - 1, Math.max(0, Math.floor(ms / this.stepMs)));
    return this.without[at]!;
  }

  /** Median time until this share of all members has the update: ms; null if never. */
  shareMs(share: number): number | null {
    const mayLack = Math.floor((1 - share) * (this.others + 1) + 1e-9);
    // The number of members without the update is Poisson distributed. At a mean of about k + ln 2, it is at most k in half of all cases.
    return this.#first((left) => left <= mayLack + Math.LN2);
  }

  /** Time until all members have it with this probability: ms; null when gossip alone does not achieve this. */
  everyoneMs(chance: number): number | null {
    return this.#first((left) => left <= -Math.log(chance));
  }

  /** Mean time until all members have it, over the cases in which all get it: ms. */
  meanEveryoneMs(): number {
    let sum = 0;
    const last = Math.exp(-this.others * this.missed());
    for (const share of this.without) sum += Math.max(0, 1 - Math.exp(-this.others * share) / last);
    return sum * this.stepMs;
  }

  /** Share of the members that it never reaches. */
  missed(): number {
    return this.without[this.without.length - 1]!;
  }

  /** The first time step at which the expected number of members without the update meets the condition: ms. */
  #first(done: (left: number) => boolean): number | null {
    for (let i = 0; i < this.without.length; i++) {
      if (done(this.without[i]! * this.others)) return i * this.stepMs;
    }
    return null;
  }
}

export function spread(inputs: SpreadInputs): Spread {
  const { n, gossipNodes, gossipIntervalMs, loss, otherwise } = inputs;
  const stepMs = Math.max(gossipIntervalMs, inputs.latencyMs) / (inputs.steps ?? 1000);
  const others = n - 1;
  const schedule = new Schedule(inputs, stepMs);
  const fanout = Math.min(gossipNodes, others);
  // The targets of one round are different members, which matters in small pools.
  const hit = -Math.log(Math.max(1e-9, 1 - (fanout * (1 - loss)) / others)) / fanout;
  const waitMs = 30 * (burstShare * gossipIntervalMs + 3 * inputs.latencyMs);
  const steps = Math.ceil((schedule.lifeMs * (1 + jitterShare) + waitMs) / stepMs);
  const without = new Float64Array(steps + 1);
  /** Members that get the update in each step. */
  const fresh = new Float64Array(steps + 1);
  without[0] = 1;
  fresh[0] = 1;
  let escaped = 1;
  let last = steps;
  for (let t = 1; t <= steps; t++) {
    let packets = 0;
    schedule.reach(t);
    for (let i = 0; i < schedule.ages.length; i++) {
      const age = schedule.ages[i]!;
      if (age > t) break;
      packets += fresh[t - age]! * schedule.packets[i]!;
    }
    escaped *= Math.exp(-packets * hit);
    const share = otherwise ? escaped * otherwise.withoutAt(t * stepMs) : escaped;
    without[t] = share;
    fresh[t] = others * Math.max(0, without[t - 1]! - share);
    if (share * others < 1e-7) {
      last = t;
      break;
    }
  }
  return new Spread(stepMs, others, without.slice(0, last + 1));
}
