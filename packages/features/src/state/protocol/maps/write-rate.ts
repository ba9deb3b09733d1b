/**
 * Flow control: the rate at which a node may write its own map (van Renesse et al. 2008, section 4). The rate falls by
 * a factor when exchanges overflow their packets, because then all nodes together write too much, and rises by a
 * constant while they fit. When two nodes exchange and one of them wants a higher rate than it has, they redistribute
 * their rates and preserve the sum. So capacity moves to the nodes that need it. If a packet is lost or duplicated, the
 * sum changes, and later increases and decreases correct this.
 *
 * A token bucket enforces the rate. It holds the writes of one round, so that short bursts are not delayed.
 */
import { evictOldest } from "@hearsay/core";
import type { RateLine } from "../codec/messages.ts";
import { type FlowSettings, highestRate, rateUnit } from "../config/flow-config.ts";

/** Maximum number of exchanges opened by this node whose answer may still arrive. Beyond this the oldest is evicted. */
const maxOpenings = 16;
/** A token that lacks less than this is complete: the difference is rounding. */
const roundingError = 1e-4;

export class WriteRate {
  readonly #settings: FlowSettings;
  /** Time over which demand is averaged, and whose writes the bucket holds: ms. */
  readonly #windowMs: number;
  /** Thousandths of a write a second. */
  #rate: number;
  #fullInRow = 0;
  #easyInRow = 0;
  /** Recent demand: writes a second. */
  #demand = 0;
  #demandAt = 0;
  #tokens: number;
  #filledAt = 0;
  #exchange = 0;
  /** Rates sent when this node opened an exchange, by the number of the exchange. */
  readonly #openings = new Map<number, RateLine>();

  /** @param windowMs interval between rounds of anti-entropy */
  constructor(settings: FlowSettings, windowMs: number) {
    this.#settings = settings;
    this.#windowMs = windowMs;
    this.#rate = Math.round(settings.startRate * rateUnit);
    this.#tokens = this.#capacity;
  }

  /** Current rate: writes a second. */
  get perSecond(): number {
    return this.#rate / rateUnit;
  }

  start(now: number): void {
    this.#demandAt = now;
    this.#filledAt = now;
  }

  // Token bucket

  /** Records the request for one write. */
  demand(now: number): void {
    this.#demand = this.#demandNow(now) + 1000 / this.#windowMs;
    this.#demandAt = now;
  }

  /** Takes a token for one write. Returns false if there is none yet. */
  take(now: number): boolean {
    this.#fill(now);
    if (this.#tokens < 1 - roundingError) return false;
    this.#tokens -= 1;
    return true;
  }

  /** When `take` will succeed if the rate does not change: monotonic ms. */
  get nextTokenAt(): number {
    return this.#filledAt + (Math.max(0, 1 - this.#tokens) * 1000) / this.perSecond;
  }

  // Adaptation of the rate

  /**
   * Records the result of an exchange.
   * @param isFull updates did not fit into a packet
   */
  onExchange(isFull: boolean, now: number): void {
    const { decrease, increase, fullExchanges, easyExchanges } = this.#settings;
    this.#fullInRow = isFull ? this.#fullInRow + 1 : 0;
    this.#easyInRow = isFull ? 0 : this.#easyInRow + 1;
    if (this.#fullInRow >= fullExchanges) {
      this.#fullInRow = 0;
      this.#set(this.#rate * decrease, now);
    } else if (this.#easyInRow >= easyExchanges) {
      this.#easyInRow = 0;
      this.#set(this.#rate + increase * rateUnit, now);
    }
  }

  /**
   * Rates for the first message of an exchange.
   * @param held writes waiting for a token
   */
  open(held: number, now: number): RateLine {
    this.#exchange = (this.#exchange + 1) % 0x1_0000_0000;
    const line = this.#line(this.#exchange, held, now);
    this.#openings.set(line.exchange, line);
    evictOldest(this.#openings, maxOpenings);
    return line;
  }

  /**
   * Redistributes the rates with the initiator of an exchange. Returns the rates for the answer; undefined if neither
   * node wants more than it has.
   */
  answer(theirs: RateLine, held: number, now: number): RateLine | undefined {
    const ours = this.#line(theirs.exchange, held, now);
    if (theirs.demand <= theirs.rate && ours.demand <= ours.rate) return undefined;
    this.#set(theirs.rate + ours.rate - this.#shareOfOpener(theirs, ours), now);
    return ours;
  }

  /**
   * Redistributes the rates with a node that answered this one. Returns false if there is no such exchange, or if it
   * was answered already.
   */
  onAnswer(theirs: RateLine, now: number): boolean {
    const ours = this.#openings.get(theirs.exchange);
    if (ours === undefined) return false;
    this.#openings.delete(theirs.exchange);
    // Apply the difference, not the new value: another exchange may have changed the rate in the meantime.
    this.#set(this.#rate + this.#shareOfOpener(ours, theirs) - ours.rate, now);
    return true;
  }

  #shareOfOpener(opener: RateLine, other: RateLine): number {
    const { minRate, maxRate } = this.#settings;
    const sum = opener.rate + other.rate;
    // Keep both rates within their limits.
    const least = Math.max(minRate * rateUnit, sum - maxRate * rateUnit);
    const most = Math.min(maxRate * rateUnit, sum - minRate * rateUnit);
    return Math.round(Math.max(least, Math.min(most, sharedRate(opener, other))));
  }

  #line(exchange: number, held: number, now: number): RateLine {
    const demand = (this.#demandNow(now) + (held * 1000) / this.#windowMs) * rateUnit;
    return { exchange, rate: this.#rate, demand: Math.min(highestRate * rateUnit, Math.ceil(demand)) };
  }

  get #capacity(): number {
    return Math.max(1, (this.perSecond * this.#windowMs) / 1000);
  }

  #demandNow(now: number): number {
    return this.#demand * Math.exp(-Math.max(0, now - this.#demandAt) / this.#windowMs);
  }

  #fill(now: number): void {
    const elapsed = Math.max(0, now - this.#filledAt);
    this.#tokens = Math.min(this.#capacity, this.#tokens + (elapsed * this.perSecond) / 1000);
    this.#filledAt = Math.max(now, this.#filledAt);
  }

  #set(rate: number, now: number): void {
    this.#fill(now);
    const { minRate, maxRate } = this.#settings;
    this.#rate = Math.round(Math.max(minRate * rateUnit, Math.min(maxRate * rateUnit, rate)));
  }
}

/**
 * New rate of the first of two nodes that redistribute their rates. If the sum covers both demands, each node gets its
 * demand and half of the rest. If both demand half of the sum or more, each gets half. Otherwise the node with the
 * smaller demand gets that, and the other node the rest.
 */
export function sharedRate(first: RateDemand, second: RateDemand): number {
  const sum = first.rate + second.rate;
  const rest = sum - first.demand - second.demand;
  if (rest >= 0) return first.demand + rest / 2;
  if (first.demand >= sum / 2 && second.demand >= sum / 2) return sum / 2;
  return first.demand < second.demand ? first.demand : sum - second.demand;
}

type RateDemand = Pick<RateLine, "rate" | "demand">;
