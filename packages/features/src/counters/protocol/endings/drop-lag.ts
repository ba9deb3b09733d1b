/**
 * Tells a lag between the drops of two members from a conflict. Both show as one version of a generation with two contents. A conflict
 * is repaired by a copy of the whole generation. That copy is futile if the receiver refuses the differing tallies as void.
 *
 * The minute's drop of expired instances is recognised exactly, because the content hash is a sum. After a deletion or a watermark, each
 * member holds another part of the void tallies. A conflict could hide behind such a difference, so its copies are only slowed down.
 */
import { dropEveryMs } from "../table/counter-limits.ts";
import type { ConflictJudge, Removal } from "../table/counter-table.ts";
import type { CounterInstances } from "./counter-instances.ts";

/** How much later than this node a peer hears of a deletion or follows a watermark, at most: ms. */
const delayMs = 20_000;
/** The wait between two slowed copies of a generation, for each of its tallies: ms. That allows about 1 kB a second. */
const waitPerTallyMs = 50;
/** The longest such wait: ms. */
const longestWaitMs = 15_000;
/** A difference that was not seen for this time has ended, and so has its wait: ms. */
const endedMs = 5000;
/** After a copy has restored a count, no copy is slowed down for this time: ms. */
const alertMs = 2 * dropEveryMs;

/** All times are wall-clock ms. */
export class DropLag implements ConflictJudge {
  readonly #instances: CounterInstances;
  readonly #wallMs: () => number;
  readonly #highestWatermark: () => number;
  /** By id of a generation: the part of its content hash that the latest drop has removed. */
  readonly #dropped = new Map<string, number>();
  /** By id: until when peers may hold another part of the void tallies. */
  readonly #unevenUntil = new Map<string, number>();
  /** By id: when the next slowed copy is due, and when the difference was last seen. */
  readonly #waits = new Map<string, { dueAt: number; seenAt: number }>();
  #alertUntil = 0;

  /** @param highestWatermark of any member; this node may not have followed it yet */
  constructor(instances: CounterInstances, wallMs: () => number, highestWatermark: () => number) {
    this.#instances = instances;
    this.#wallMs = wallMs;
    this.#highestWatermark = highestWatermark;
  }

  /** Called before the drop of each interval. */
  onInterval(isClockSetBack: boolean): void {
    const now = this.#wallMs();
    this.#dropped.clear();
    for (const [id, until] of this.#unevenUntil) if (until <= now || isClockSetBack) this.#unevenUntil.delete(id);
    for (const [id, { seenAt }] of this.#waits) if (Math.abs(now - seenAt) > endedMs) this.#waits.delete(id);
    // A clock that was ahead may have dropped live counters.
    if (isClockSetBack) this.onRepaired();
  }

  onRemoved(removals: readonly Removal[], names: readonly string[]): void {
    const isUneven = names.some((name) => this.#instances.isEndedEarly(name));
    // A peer that hears of a deletion just after its drop keeps the instance until the next drop.
    const until = this.#wallMs() + dropEveryMs + delayMs;
    for (const { id, content } of removals) {
      if (content !== 0) this.#dropped.set(id, content);
      if (isUneven) this.#unevenUntil.set(id, until);
    }
  }

  onRepaired(): void {
    this.#alertUntil = this.#wallMs() + alertMs;
  }

  skipsRepair(id: string, theirContent: number): boolean {
    const now = this.#wallMs();
    const instances = this.#instances;
    const { table } = instances;
    const theirSurplus = (theirContent - table.contentOf(id)) >>> 0;
    if (theirSurplus === this.#dropped.get(id)) return true;
    const isUneven = now < (this.#unevenUntil.get(id) ?? 0) || this.#holdsEndedEarly(id, now);
    if (isUneven && now >= this.#alertUntil) return this.#waitsForCopy(id, now);
    const nextDrop = table.contentOfSome(id, (name) => instances.isVoid(name, now + dropEveryMs));
    return (theirSurplus + nextDrop) >>> 0 === 0;
  }

  #holdsEndedEarly(id: string, now: number): boolean {
    const highest = this.#highestWatermark();
    // The watermark of a clock that is far ahead would cover all live counters.
    const watermark = highest <= now + delayMs ? highest : 0;
    return this.#instances.table.contentOfSome(id, (name) => this.#instances.isEndedEarly(name, watermark)) !== 0;
  }

  #waitsForCopy(id: string, now: number): boolean {
    const { tallies } = this.#instances.table.generation(id)!;
    const waitMs = Math.min(longestWaitMs, waitPerTallyMs * tallies.size);
    const known = this.#waits.get(id);
    const dueAt = known && now - known.seenAt <= endedMs ? known.dueAt : now + waitMs;
    const isDue = now >= dueAt;
    this.#waits.set(id, { dueAt: isDue ? now + waitMs : dueAt, seenAt: now });
    return !isDue;
  }
}
