/**
 * Arrival times of the packets from a member that has an update, by the time since the member got it. Gossip rounds
 * follow one another at an interval ± 10 %, the first within 5 % of an interval; pings and acks are sent continuously.
 * Each packet arrives after a log-normal delay.
 *
 * A member may have hundreds of transmissions, but all members have the update after a few rounds. A round is therefore
 * computed only when a requested age reaches it, and covers only the time in which its packets arrive.
 */
import { latencySigma, normalQuantile } from "../world/latency.ts";

/**
 * As shares of the gossip interval: the time within which the first packets are sent, and the jitter in both directions.
 */
export const burstShare = 0.05;
export const jitterShare = 0.1;
/** Steps with fewer packets than this are ignored. */
const negligible = 1e-9;

/** Arrivals of one gossip round, for one packet of each member: values of the time steps from `at` on. */
interface Round {
  readonly at: number;
  readonly values: Float64Array;
}

export interface ScheduleInputs {
  /** Members, including the source. */
  readonly n: number;
  readonly gossipNodes: number;
  readonly gossipIntervalMs: number;
  readonly probeIntervalMs: number;
  /** Transmissions of one broadcast by each member that has it. */
  readonly transmitLimit: number;
  readonly latencyMs: number;
  /** Steps in a gossip interval, or in the latency where that is longer. Default 1000. */
  readonly steps?: number;
}

export class Schedule {
  /** Time until the transmissions are used up: ms. */
  readonly lifeMs: number;
  /** Time steps since the member got the update, ascending, and the packets that arrive in each, including lost ones. */
  readonly ages: number[] = [];
  readonly packets: number[] = [];
  readonly #inputs: ScheduleInputs;
  readonly #stepMs: number;
  readonly #fanout: number;
  readonly #total: Float64Array;
  /** The next round to add, and the packets that each round sends. */
  #round: Round;
  readonly #sent: readonly number[];
  #added = 0;
  /** `ages` is complete below this age. */
  #ready = 0;

  constructor(inputs: ScheduleInputs, stepMs: number) {
    const { gossipIntervalMs, gossipNodes, latencyMs, n } = inputs;
    this.#inputs = inputs;
    this.#stepMs = stepMs;
    this.#fanout = Math.min(gossipNodes, n - 1);
    const delays = quantiles(64).map((share) => latencyMs * Math.exp(latencySigma * normalQuantile(share)));
    const rounds = Math.ceil(inputs.transmitLimit / this.#fanout);
    const length = Math.ceil((rounds * gossipIntervalMs * (1 + jitterShare) + 20 * latencyMs) / stepMs) + 2;
    this.#total = new Float64Array(length);
    this.#round = this.#first(delays);
    const carriedPerMs = 2 / inputs.probeIntervalMs;
    [this.#sent, this.lifeMs] = this.#plan(carriedPerMs);
    const meanDelay = delays.reduce((sum, delay) => sum + delay, 0) / delays.length;
    for (let ms = stepMs / 2; ms < this.lifeMs; ms += stepMs) {
      put(this.#total, (ms + meanDelay) / stepMs, carriedPerMs * stepMs);
    }
  }

  /** Completes `ages` up to the given age. */
  reach(age: number): void {
    while (this.#added < this.#sent.length && this.#round.at <= age + 1) this.#add();
    // Steps that no later round reaches are final.
    const end = this.#added < this.#sent.length ? this.#round.at : this.#total.length;
    for (; this.#ready < end; this.#ready++) {
      const packets = this.#total[this.#ready]!;
      if (packets <= negligible) continue;
      // Packets never arrive in the step in which they were sent.
      this.ages.push(Math.max(1, this.#ready));
      this.packets.push(packets);
    }
  }

  /**
   * Packets of each round, and the time until all transmissions are used up. Pings and acks use some between the rounds,
   * and those that are left after the last round.
   */
  #plan(carriedPerMs: number): [sent: number[], lifeMs: number] {
    const { gossipIntervalMs, transmitLimit } = this.#inputs;
    const perInterval = this.#fanout + carriedPerMs * gossipIntervalMs;
    const sent: number[] = [];
    let lifeMs = 0;
    for (let k = 0; ; k++) {
      const left = transmitLimit - k * perInterval;
      const now = Math.min(this.#fanout, left);
      if (now <= 0) return [sent, lifeMs];
      sent.push(now);
      lifeMs = k * gossipIntervalMs + Math.min(gossipIntervalMs, (left - now) / carriedPerMs);
    }
  }

  #first(delays: readonly number[]): Round {
    const burstMs = burstShare * this.#inputs.gossipIntervalMs;
    const values = new Float64Array(Math.ceil((burstMs + delays.at(-1)!) / this.#stepMs) + 2);
    for (const share of quantiles(64)) {
      for (const delay of delays) put(values, (share * burstMs + delay) / this.#stepMs, 1 / (64 * delays.length));
    }
    return { at: 0, values };
  }

  /** Adds the current round and computes the next. */
  #add(): void {
    const { at, values } = this.#round;
    const sent = this.#sent[this.#added++]!;
    const end = Math.min(values.length, this.#total.length - at);
    for (let i = 0; i < end; i++) this.#total[at + i]! += sent * values[i]!;
    if (this.#added < this.#sent.length) this.#round = this.#later(this.#round);
  }

  #later({ at, values }: Round): Round {
    const interval = this.#inputs.gossipIntervalMs / this.#stepMs;
    const shifts = quantiles(this.#jitters(interval)).map((share) => interval * (1 + jitterShare * (2 * share - 1)));
    const first = Math.floor(shifts[0]!);
    const later = new Float64Array(values.length + Math.floor(shifts.at(-1)!) - first + 1);
    for (const shift of shifts) shiftInto(later, values, shift - first, 1 / shifts.length);
    return { at: at + first, values: later };
  }

  /** Number of samples of the jitter: few when an interval has few steps, which could not show more. */
  #jitters(interval: number): number {
    return interval >= 100 ? 200 : Math.max(2, Math.ceil(2 * interval));
  }
}

/** Midpoints of `count` equal shares. */
function quantiles(count: number): number[] {
  return Array.from({ length: count }, (_, i) => (i + 0.5) / count);
}

/** Splits a weight between the two steps around `at`, which keeps means exact. */
function put(target: Float64Array, at: number, weight: number): void {
  const low = Math.floor(at);
  if (low + 1 >= target.length) return;
  target[low]! += weight * (1 - (at - low));
  target[low + 1]! += weight * (at - low);
}

function shiftInto(target: Float64Array, source: Float64Array, shift: number, weight: number): void {
  const low = Math.floor(shift);
  const high = shift - low;
  for (let i = 0; i < source.length; i++) {
    const value = source[i]!;
    if (value === 0) continue;
    target[i + low]! += value * weight * (1 - high);
    target[i + low + 1]! += value * weight * high;
  }
}
