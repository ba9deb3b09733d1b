/**
 * Paces the repair of conflicts. A conflict is one version of a generation with two contents, and its repair copies the whole generation.
 * Most conflicts end by themselves, because one member has merely dropped void instances before the other. So a copy waits.
 */
import type { CounterTable } from "./counter-table.ts";

/** A copy waits one round for this many tallies. That allows about 1 kB a second for each conflict. */
const talliesPerRound = 20;
/** The longest wait: rounds. It is shorter than the time between two drops, each of which may change the difference. */
const longestWait = 30;
/** A conflict that was not seen for this many rounds has ended. A former process is compared rarely. */
const endedRounds = 120;
/** After a copy has restored a tally, no copy waits for this many rounds. */
const alertRounds = 10;
const maxConflicts = 4096;

export class CounterConflicts {
  readonly #table: CounterTable;
  /** By id and difference of the contents. Additions do not change that difference, because the content hash is a sum. */
  readonly #conflicts = new Map<string, { readonly dueIn: number; readonly seenIn: number }>();
  #round = 0;
  #repairs = 0;
  #alertUntil = 0;

  constructor(table: CounterTable) {
    this.#table = table;
  }

  onRound(): void {
    this.#round++;
    for (const [key, { seenIn }] of this.#conflicts)
      if (seenIn < this.#round - endedRounds) this.#conflicts.delete(key);
  }

  /** Whether to copy a generation now, of which a peer holds the same version with other contents. */
  isCopyDue(id: string, theirContent: number): boolean {
    const [table, round] = [this.#table, this.#round];
    if (table.repairs !== this.#repairs) this.#alertUntil = round + alertRounds;
    this.#repairs = table.repairs;
    const wait = Math.min(longestWait, Math.floor((table.generation(id)?.tallies.size ?? 0) / talliesPerRound));
    if (wait === 0 || round < this.#alertUntil) return true;
    const key = `${id} ${(theirContent - table.contentOf(id)) >>> 0}`;
    const dueIn = this.#conflicts.get(key)?.dueIn ?? round + wait;
    if (this.#conflicts.size >= maxConflicts) this.#conflicts.clear();
    this.#conflicts.set(key, { dueIn: round < dueIn ? dueIn : round + wait, seenIn: round });
    return round >= dueIn;
  }
}
