/**
 * Detects totals that stay split in a pool with signed claims. A node that holds a generation's signed counts refuses higher unsigned
 * counts. Usually their signed copy follows within seconds. It never follows if the counts are forged, or if their signatures are lost.
 */
import type { GenerationDelta } from "./table/counter-generation.ts";
import { instanceIdOf, parseInstance } from "./table/counter-names.ts";
import type { CounterTable } from "./table/counter-table.ts";

/** A count that is refused for this time splits the total. After as long without a refusal, the split has ended: ms. */
const lastingMs = 60_000;
/** Maximum number of generations whose refusals are kept. */
const maxRefusals = 256;

export interface SplitTotal {
  readonly counter: string;
  readonly writer: string;
}

interface Refusal {
  readonly id: string;
  /** The first refused tally that this node still lacks. */
  readonly tally: GenerationDelta["tallies"][number];
  readonly firstAt: number;
  lastAt: number;
}

export class RefusedCounts {
  readonly #table: CounterTable;
  /** By id of the generation. */
  readonly #refusals = new Map<string, Refusal>();

  constructor(table: CounterTable) {
    this.#table = table;
  }

  /** The table has refused an unsigned delta. */
  onRefused({ id, tallies }: GenerationDelta, now: number): void {
    const known = this.#refusals.get(id);
    if (known && this.#isOpen(known, now)) {
      known.lastAt = now;
      return;
    }
    const tally = tallies.find((one) => this.#table.isRaisedBy(id, one));
    if (tally && (known || this.#refusals.size < maxRefusals))
      this.#refusals.set(id, { id, tally, firstAt: now, lastAt: now });
  }

  /** The totals that are split now, one for each generation. */
  splitTotals(now: number): SplitTotal[] {
    const totals: SplitTotal[] = [];
    for (const refusal of this.#refusals.values()) {
      const { id, tally, firstAt, lastAt } = refusal;
      if (!this.#isOpen(refusal, now)) this.#refusals.delete(id);
      else if (lastAt - firstAt >= lastingMs) {
        const { counter } =
          this.#table.remainders.instances.get(instanceIdOf(tally.counter)) ?? parseInstance(tally.counter);
        totals.push({ counter, writer: this.#table.generation(id)!.writer });
      }
    }
    return totals;
  }

  #isOpen({ id, tally, lastAt }: Refusal, now: number): boolean {
    const hasWriter = this.#table.generation(id)?.compacted === false;
    return hasWriter && now - lastAt < lastingMs && this.#table.isRaisedBy(id, tally);
  }
}
