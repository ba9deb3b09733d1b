/**
 * Epidemic dissemination in synchronous rounds: one item, one initial holder, and partners drawn at random among all
 * other members. This is the process that the textbook formulas describe, without a protocol around it. The formulas are
 * here too.
 *
 *   push        every holder sends to `fanout` members
 *   pull        every member without the item asks `fanout` members; holders answer
 *   push-pull   both in the same round
 *
 * All decisions of a round use the state at its start. Partners are drawn independently, so one may be drawn twice.
 * Sources: Demers et al. 1987 (push and pull); Frieze and Grimmett 1985, Pittel 1987 (rounds of push); Karp,
 * Schindelhauer, Shenker, Vöcking 2000 (push-pull).
 */
import type { Rng } from "@hearsay/core";

export type EpidemicMode = "push" | "pull" | "push-pull";
export const epidemicModes: readonly EpidemicMode[] = ["push", "pull", "push-pull"];

export interface Epidemic {
  readonly mode: EpidemicMode;
  /** Members: at least 2. */
  readonly nodes: number;
  /** Partners of one member in one round: at least 1. */
  readonly fanout: number;
  /** Share of messages lost, drawn separately for requests and answers: 0 … below 1. */
  readonly loss: number;
}

/** Limit on the rounds of a run. Runs with less than a million members and 50 % loss never need as many. */
const mostRounds = 1000;

/** `carries`: the message has the item. `arrives`: neither the network nor a fault has stopped it. */
type EpidemicListener = (from: number, to: number, carries: boolean, arrives: boolean) => void;

/** An epidemic that its caller advances round by round. At first no member has the item. */
export class EpidemicRounds {
  /** Number of members that have the item. */
  holders = 0;
  /** Called for each message. */
  onMessage: EpidemicListener | undefined;
  /** Whether one member can reach another. Undefined: always. */
  reaches: ((from: number, to: number) => boolean) | undefined;
  readonly #epidemic: Epidemic;
  readonly #rng: Rng;
  readonly #has: Uint8Array;
  readonly #gets: Uint8Array;

  constructor(epidemic: Epidemic, rng: Rng) {
    this.#epidemic = epidemic;
    this.#rng = rng;
    this.#has = new Uint8Array(epidemic.nodes);
    this.#gets = new Uint8Array(epidemic.nodes);
  }

  has(member: number): boolean {
    return this.#has[member] === 1;
  }

  infect(member: number): void {
    if (this.#has[member] === 1) return;
    this.#has[member] = 1;
    this.holders++;
  }

  /** Removes the item from all members. */
  reset(): void {
    this.#has.fill(0);
    this.#gets.fill(0);
    this.holders = 0;
  }

  round(): void {
    const { mode, nodes, fanout } = this.#epidemic;
    const has = this.#has;
    const gets = this.#gets;
    for (let member = 0; member < nodes; member++) {
      if (has[member] === 1) {
        if (mode === "pull") continue;
        for (let i = 0; i < fanout; i++) {
          const to = this.#partner(member);
          if (this.#send(member, to, true)) gets[to] = 1;
        }
      } else if (mode !== "push") {
        for (let i = 0; i < fanout; i++) {
          const from = this.#partner(member);
          if (this.#send(member, from, false) && has[from] === 1 && this.#send(from, member, true)) gets[member] = 1;
        }
      }
    }
    for (let member = 0; member < nodes; member++) if (gets[member] === 1) this.infect(member);
  }

  #partner(of: number): number {
    const drawn = this.#rng.below(this.#epidemic.nodes - 1);
    return drawn < of ? drawn : drawn + 1;
  }

  #send(from: number, to: number, carries: boolean): boolean {
    const { loss } = this.#epidemic;
    const isLost = loss !== 0 && this.#rng.float() < loss;
    const arrives = !isLost && (this.reaches === undefined || this.reaches(from, to));
    this.onMessage?.(from, to, carries, arrives);
    return arrives;
  }
}

/** Number of holders after each round, until all members have the item. The first entry, before any round, is 1. */
export function runEpidemic(epidemic: Epidemic, rng: Rng): number[] {
  const { nodes } = epidemic;
  const rounds = new EpidemicRounds(epidemic, rng);
  rounds.infect(rng.below(nodes));
  const history = [rounds.holders];
  while (rounds.holders < nodes && history.length <= mostRounds) {
    rounds.round();
    history.push(rounds.holders);
  }
  return history;
}

/** The first round after which at least this share of the members has the item; undefined if none. */
export function roundsToShare(history: readonly number[], nodes: number, share: number): number | undefined {
  const wanted = Math.ceil(share * nodes - 1e-9);
  const round = history.findIndex((holders) => holders >= wanted);
  return round < 0 ? undefined : round;
}

/**
 * Expected share of members without the item after the next round, given the share `u` now. The recurrences for large
 * pools: push `u·exp(−f(1−ℓ)(1−u))`, pull `u·(1 − (1−ℓ)²(1−u))^f`, push-pull with both factors.
 */
export function nextUninformed(epidemic: Epidemic, u: number): number {
  const { mode, fanout, loss } = epidemic;
  const push = Math.exp(-fanout * (1 - loss) * (1 - u));
  const pull = (1 - (1 - loss) ** 2 * (1 - u)) ** fanout;
  return u * (mode === "pull" ? 1 : push) * (mode === "push" ? 1 : pull);
}

/** Share of members without the item after each of `rounds` rounds, by the recurrence and from one holder on. */
export function uninformedCurve(epidemic: Epidemic, rounds: number): number[] {
  const curve = [1 - 1 / epidemic.nodes];
  for (let i = 0; i < rounds; i++) curve.push(nextUninformed(epidemic, curve[i]!));
  return curve;
}

/**
 * Rounds until a share of the members has the item, by the recurrence. Share 1 means the round after which probably
 * (`exp(−n·u) ≥ ½`) no member is without it. Between two rounds the result is interpolated linearly in the logarithm of
 * `u`, so that the curve over the pool's size has no steps.
 */
export function theoryRounds(epidemic: Epidemic, share: number): number {
  const target = share >= 1 ? Math.LN2 / epidemic.nodes : 1 - share;
  let u = 1 - 1 / epidemic.nodes;
  for (let round = 0; round < mostRounds; round++) {
    if (u <= target) return round;
    const next = nextUninformed(epidemic, u);
    if (next <= target) return round + (Math.log(u) - Math.log(target)) / (Math.log(u) - Math.log(next));
    u = next;
  }
  return Number.POSITIVE_INFINITY;
}

/**
 * Rounds until all members have the item, by the closed formulas, which hold up to a constant: push `log_{1+f(1−ℓ)} n +
 * ln n / (f(1−ℓ))`, pull `log_{1+f} n + log_{1+f} ln n`, push-pull `log_{1+2f} n + log_{1+f} ln n`. The last two hold
 * only without loss (with loss, their final phase is no longer doubly exponential): otherwise undefined.
 */
export function formulaRounds(epidemic: Epidemic): number | undefined {
  const { mode, nodes, fanout, loss } = epidemic;
  const ln = Math.log(nodes);
  if (mode === "push") {
    const reach = fanout * (1 - loss);
    return ln / Math.log(1 + reach) + ln / reach;
  }
  if (loss > 0) return undefined;
  const growth = mode === "pull" ? 1 + fanout : 1 + 2 * fanout;
  return ln / Math.log(growth) + Math.log(ln) / Math.log(1 + fanout);
}

/**
 * Share of a large pool that one wave does not reach when every member forwards an item once, to `fanout` members, on
 * first receipt: the root below 1 of `s = exp(−f(1−ℓ)(1−s))`. 1 when the wave dies out at once (`f(1−ℓ) ≤ 1`). A pool
 * that gossips on demand gets this far within its first gossip interval, if hops are short compared to the interval.
 * Source: Kermarrec, Massoulié, Ganesh 2003 (infect and die).
 */
export function waveResidue(fanout: number, loss: number): number {
  const reach = fanout * (1 - loss);
  if (reach <= 1) return 1;
  let s = 0;
  // A contraction towards the smaller root; it converges slowly when `reach` is close to 1.
  for (let i = 0; i < 10_000; i++) s = Math.exp(-reach * (1 - s));
  return s;
}
