/**
 * Counters that can be deleted or have a time to live. They are built on the counter table, whose counters only grow.
 *
 * Each time a counter is created, the table gets a new instance of it. The name of an instance is the counter's own name.
 * After a deletion, or with a time to live, the times of its creation and expiry are appended:
 *
 *     requests                       created without a time to live, never deleted
 *     requests NUL BORN              created again after a deletion
 *     requests NUL BORN END          with a time to live; BORN and END are wall-clock ms, 8 digits of base 36 each
 *
 * The time of a counter's last deletion is stored in a shared key. All instances created before it are void on every member,
 * and so are counts for them that arrive late. An instance also becomes void when it expires. Every member can determine
 * this from the instance's name. So the table removes void instances, and refuses them if a returning member sends them.
 *
 * A full table does not keep expired instances for their grace time. Its member raises a watermark, a shared key, up to which all
 * members regard expired instances as void.
 */
import { utf8Length } from "@hearsay/wire";
import { CounterError } from "../table/counter-errors.ts";
import { dropEveryMs, graceMs, maxCounterNameBytes } from "../table/counter-limits.ts";
import { type CounterInstance, instanceName, parseInstance } from "../table/counter-names.ts";
import type { CounterTable } from "../table/counter-table.ts";
import { decodeDeletion, deletionKey } from "./counter-deletions.ts";
import { type ExactAllowance, isWholeSeconds, stepAround } from "./instance-times.ts";

/** After a search of a full table has freed fewer places than this, the next search waits for that time: ms. */
const manyPlaces = 1024;
const searchPauseMs = 1000;

export class CounterInstances {
  readonly table: CounterTable;
  /** Instances that expire up to this time are void: wall-clock ms. */
  watermark = 0;
  #searchedAt = Number.NEGATIVE_INFINITY;
  /** Reads the value of a shared key. */
  readonly #getShared: (key: string) => Uint8Array | undefined;
  /** Wall-clock ms. */
  readonly #wallMs: () => number;

  constructor(table: CounterTable, getShared: (key: string) => Uint8Array | undefined, wallMs: () => number) {
    this.table = table;
    this.#getShared = getShared;
    this.#wallMs = wallMs;
  }

  /** Names of all existing counters, without duplicates. */
  names(): readonly string[] {
    const names = new Set<string>();
    for (const name of this.table.names()) {
      const instance = parseInstance(name);
      if (this.#isValid(instance)) names.add(instance.counter);
    }
    return [...names];
  }

  value(counter: string): bigint {
    return this.#valid(counter).reduce((sum, name) => sum + this.table.value(name), 0n);
  }

  contribution(writer: string, counter: string): bigint {
    return this.#valid(counter).reduce((sum, name) => sum + this.table.contribution(writer, name), 0n);
  }

  /**
   * Name of the instance to which new counts are added. Throws CounterError "counter-name".
   * @param ttlMs time to live if this creates the counter; undefined: no expiry
   * @param allowance decides whether a new instance has exact times; without it, the times are exact
   */
  target(counter: string, ttlMs: number | undefined, allowance?: ExactAllowance): string {
    const [oldest] = this.#valid(counter);
    if (oldest !== undefined) return oldest;
    const deletedAt = this.deletedAt(counter);
    if (ttlMs === undefined && deletedAt === 0) return counter;
    const now = this.#wallMs();
    const isExact = !isWholeSeconds(ttlMs) || (allowance?.take(now) ?? true);
    const [first, last] = isExact ? [now, now] : stepAround(Math.floor(now), ttlMs);
    const name = instanceName(
      counter,
      Math.max(first, deletedAt + 1),
      ttlMs ? Math.max(last, this.watermark) + ttlMs : Number.POSITIVE_INFINITY,
    );
    const most = maxCounterNameBytes - (name.length - counter.length);
    if (utf8Length(counter) <= most) return name;
    throw new CounterError(
      "counter-name",
      `the counter name must be at most ${most} bytes long, received ${utf8Length(counter)} bytes`,
    );
  }

  /**
   * Time for a deletion that voids all known instances of the counter: wall-clock ms. Undefined if the counter does not
   * exist.
   */
  deletionFor(counter: string): number | undefined {
    const valid = this.#valid(counter);
    if (valid.length === 0) return undefined;
    return Math.max(Math.floor(this.#wallMs()), ...valid.map((name) => parseInstance(name).born));
  }

  /** When the counter was last deleted: wall-clock ms. 0: never, or the deletion has expired. */
  deletedAt(counter: string): number {
    return decodeDeletion(this.#getShared(deletionKey(counter)));
  }

  /**
   * Whether the table may remove and refuse an instance, because no member counts it any more.
   * @param wallMs the clock of the member that decides; default: this node's
   */
  isVoid(name: string, wallMs = this.#wallMs()): boolean {
    const instance = parseInstance(name);
    return instance.end <= Math.max(voidUpTo(wallMs), this.watermark) || this.#isDeleted(instance);
  }

  /** Whether a deletion or the watermark voids an instance before its grace time has ended. */
  isEndedEarly(name: string, watermark = this.watermark): boolean {
    const instance = parseInstance(name);
    return instance.end > voidUpTo(this.#wallMs()) && (instance.end <= watermark || this.#isDeleted(instance));
  }

  isDeleted(name: string): boolean {
    return this.#isDeleted(parseInstance(name));
  }

  /** Drops all expired instances. Returns whether there were any. */
  dropExpired(): boolean {
    const now = this.#wallMs();
    if (Math.abs(now - this.#searchedAt) < searchPauseMs) return false;
    const ends = this.table.names().map((name) => parseInstance(name).end);
    const latest = ends.reduce((most, end) => (end <= now && end > most ? end : most), 0);
    this.watermark = Math.max(this.watermark, latest);
    const count = latest > 0 ? this.table.drop() : 0;
    if (count < manyPlaces) this.#searchedAt = now;
    return count > 0;
  }

  #isDeleted({ counter, born }: CounterInstance): boolean {
    const deletedAt = this.deletedAt(counter);
    return deletedAt > 0 && born <= deletedAt;
  }

  #isValid(instance: CounterInstance): boolean {
    return instance.end > this.#wallMs() && !this.#isDeleted(instance);
  }

  /** Valid instances of the counter, the oldest first. */
  #valid(counter: string): string[] {
    return this.table
      .instancesOf(counter)
      .filter((name) => this.#isValid(parseInstance(name)))
      .sort();
  }
}

/**
 * The latest expiry whose grace time has ended: wall-clock ms. Members drop at different moments of an interval. They must drop the same
 * instances, so the interval's start decides.
 */
function voidUpTo(wallMs: number): number {
  return wallMs - (wallMs % dropEveryMs) - graceMs;
}
