/**
 * Decides when to contact the seeds. Time and random numbers are arguments.
 *
 * - At the start: at once, then with growing pauses until another member is alive.
 * - Isolated, after all other members have gone: the same.
 * - While other members are alive: from time to time, only those seeds whose address belongs to no living member. Such a seed
 *   is in another part of a split pool, or has restarted under a new name. Joining it merges the parts, even after both have
 *   forgotten each other.
 */

export interface SeedPlanOptions {
  /**
   * Pause after the first failed round: ms. It doubles up to `maxPauseMs`. The actual pause is random, from half to the whole.
   */
  readonly pauseMs?: number;
  readonly maxPauseMs?: number;
  /** While other members are alive, the seeds are checked after one to two of these intervals: ms. */
  readonly lookIntervalMs?: number;
  /** Do not contact the seeds before another member has been alive. Default false. */
  readonly lazy?: boolean;
  /** Returns a number from 0 to below 1. */
  random(): number;
}

export type SeedTask =
  /** Join all seeds. */
  | "join"
  /** Join those seeds whose address belongs to no living member. */
  | "look";

export class SeedPlan {
  readonly #pauseMs: number;
  readonly #maxPauseMs: number;
  readonly #lookIntervalMs: number;
  readonly #random: () => number;
  #alone = true;
  #failedAttempts = 0;
  #running = false;
  #due = -Infinity;

  constructor(options: SeedPlanOptions) {
    this.#pauseMs = options.pauseMs ?? 1000;
    this.#maxPauseMs = options.maxPauseMs ?? 30_000;
    this.#lookIntervalMs = options.lookIntervalMs ?? 60_000;
    this.#random = options.random;
    if (options.lazy) this.#due = Infinity;
  }

  /** Monotonic ms of the next task. Infinity during a task. */
  get deadline(): number {
    return this.#running ? Infinity : this.#due;
  }

  /** Begins the task that is due, which lasts until `done`. Undefined if none is due. */
  take(now: number): SeedTask | undefined {
    if (this.#running || now < this.#due) return undefined;
    this.#running = true;
    return this.#alone ? "join" : "look";
  }

  /** Ends the task. */
  done(now: number): void {
    this.#running = false;
    if (this.#alone) this.#due = now + this.#nextPause();
    else this.#planLook(now);
  }

  /**
   * Called when no other member is alive any more. The first attempt has a random delay too, because all nodes may have lost
   * the seeds at the same time.
   */
  isolated(now: number): void {
    if (this.#alone) return;
    this.#alone = true;
    this.#failedAttempts = 0;
    this.#due = now + this.#random() * this.#pauseMs;
  }

  /** Called when another member is alive. */
  connected(now: number): void {
    if (!this.#alone) return;
    this.#alone = false;
    this.#failedAttempts = 0;
    this.#planLook(now);
  }

  #planLook(now: number): void {
    this.#due = now + this.#lookIntervalMs * (1 + this.#random());
  }

  #nextPause(): number {
    const whole = Math.min(this.#pauseMs * 2 ** this.#failedAttempts++, this.#maxPauseMs);
    return whole * (0.5 + this.#random() / 2);
  }
}

/**
 * Number of checks in which an address is skipped after it has answered but belongs to no member. It is an alias of a member:
 * the address of a load balancer, or an address that is translated.
 */
const ALIAS_PAUSE_LOOKS = 10;

/** Remembers seed addresses that answer but belong to no member. */
export class SeedAliases {
  readonly #pauses = new Map<string, number>();

  /** Whether to join this address in this check. */
  worthTrying(address: string): boolean {
    const left = this.#pauses.get(address) ?? 0;
    if (left <= 0) return true;
    this.#pauses.set(address, left - 1);
    return false;
  }

  /**
   * Called when a seed has answered.
   * @param isMember whether the address now belongs to a member
   */
  answered(address: string, isMember: boolean): void {
    if (isMember) this.#pauses.delete(address);
    // The number of entries is bounded, because DNS could return new addresses each time.
    else if (this.#pauses.size < 256) this.#pauses.set(address, ALIAS_PAUSE_LOOKS);
  }
}
