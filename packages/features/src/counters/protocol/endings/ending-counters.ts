/**
 * Counters that can be deleted, or expire after a time to live. This part carries out their operations and drops void counters
 * (deleted or expired ones) from the table.
 */

import { StateError } from "../../../state/protocol/config/errors.ts";
import type { ReplicatedState } from "../../../state/protocol/replicated-state.ts";
import { dropEveryMs } from "../table/counter-limits.ts";
import { parseInstance } from "../table/counter-names.ts";
import type { CounterTable } from "../table/counter-table.ts";
import { DeletionRecords, decodeDeletion, encodeDeletion, watermarkKey } from "./counter-deletions.ts";
import { CounterInstances } from "./counter-instances.ts";
import { DropLag } from "./drop-lag.ts";
import { ExactAllowance } from "./instance-times.ts";

/** How long the watermark stays a shared key: ms. The grace time of its instances ends earlier. */
const watermarkKeptMs = 15 * 60_000;

export class EndingCounters {
  readonly instances: CounterInstances;
  readonly deletions: DeletionRecords;
  readonly #allowance: ExactAllowance;
  readonly #lag: DropLag;
  readonly #state: ReplicatedState;
  protected now = 0;
  /** Number of the wall-clock interval of the last drop. */
  #droppedIn = 0;
  /** The highest watermark that was written to or read from the shared key. */
  #sharedWatermark = 0;

  /** @param members number of members that can create counters, this node included */
  constructor(table: CounterTable, state: ReplicatedState, members: () => number = () => 1) {
    this.#state = state;
    this.instances = new CounterInstances(
      table,
      (key) => state.getShared(key)?.value,
      () => this.#wallMs,
    );
    this.deletions = new DeletionRecords(state);
    this.#allowance = new ExactAllowance(table, members);
    this.#lag = new DropLag(
      this.instances,
      () => this.#wallMs,
      () => this.#highestWatermark,
    );
    table.isVoid = (name) => this.instances.isVoid(name);
    table.mayReturn = (name) => this.#outlastsItsDeletion(name);
    table.judge = this.#lag;
    table.makeRoom = () => this.instances.dropExpired();
  }

  /** Sets the time for the methods below: monotonic ms. To be called first on every input. */
  onInput(now: number): void {
    this.now = now;
  }

  /**
   * Adds to a counter. Throws CounterError.
   * @param ttlMs ms; applies if this call creates the counter
   */
  add(counter: string, amount: number, ttlMs: number | undefined): void {
    const { instances } = this;
    instances.table.add(instances.target(counter, ttlMs, this.#allowance), amount);
  }

  /** Deletes a counter. Returns whether it existed. Throws CounterError, StateError. */
  delete(counter: string): boolean {
    const ms = this.instances.deletionFor(counter);
    if (ms === undefined) return false;
    this.deletions.write(counter, ms, this.now);
    return true;
  }

  /** Whether the counter's deletion voids additions of this process that the table still holds. */
  hasDeletedAdditions(counter: string): boolean {
    const { table } = this.instances;
    const deleted = table.instancesOf(counter).filter((name) => this.instances.isDeleted(name));
    return deleted.some((name) => table.hasOwnTally(name));
  }

  /** The used share of the limit on counters. An expired counter frees its place on demand. */
  get counterUsage(): number {
    const { table } = this.instances;
    return table.countUnexpired(this.#wallMs) / table.limits.maxCounters;
  }

  /** Drops void counters, at most once in each interval of the wall clock. */
  sweep(): void {
    this.#shareWatermark();
    const interval = Math.floor(this.#wallMs / dropEveryMs);
    if (interval === this.#droppedIn) return;
    // The previous interval recurs after a small correction of the clock, which cannot have dropped a live counter.
    this.#lag.onInterval(interval < this.#droppedIn - 1);
    this.#droppedIn = interval;
    this.instances.table.drop();
  }

  /** Members whose tables differ would exchange them again and again, so all follow the highest watermark. */
  #shareWatermark(): void {
    const { instances } = this;
    const stored = this.#state.getShared(watermarkKey)?.value;
    const shared = decodeDeletion(stored);
    // The watermark of a member with a fast clock waits for this node's clock, because it would void live counters.
    if (shared > instances.watermark && shared <= this.#wallMs) {
      instances.watermark = shared;
      instances.table.drop();
    }
    try {
      if (instances.watermark > (stored ? shared : this.#sharedWatermark))
        this.#state.setShared(watermarkKey, encodeDeletion(instances.watermark), this.now, watermarkKeptMs);
    } catch (error) {
      // With a full shared map the tables differ until the grace time ends.
      if (!(error instanceof StateError)) throw error;
    }
    this.#sharedWatermark = instances.watermark;
  }

  /** Whether a deleted instance is still unexpired when the record of its deletion ends. */
  #outlastsItsDeletion(name: string): boolean {
    const { counter, end } = parseInstance(name);
    return this.instances.isDeleted(name) && end > this.deletions.endOf(counter);
  }

  get #wallMs(): number {
    return this.#state.wallAt(this.now);
  }

  get #highestWatermark(): number {
    return Math.max(this.instances.watermark, decodeDeletion(this.#state.getShared(watermarkKey)?.value));
  }
}
