/** The table and the plot of the `counter` experiment. */

import type { Column, Plot, Report, Table } from "@hearsay/sim/report/report";
import { duration, total } from "../tools/phrases.ts";
import type { CounterPool } from "./counter-pool.ts";

/** One combination of faults. */
export interface Trouble {
  readonly name: string;
  readonly loss: boolean;
  readonly split: boolean;
  readonly kills: boolean;
  readonly disk: boolean;
  readonly gone: boolean;
}

type Values = Readonly<Record<"nodes" | "addsPerSecond" | "counters" | "detectMs" | "runMs" | "roundMs", number>>;

export class CounterOutput {
  readonly table: Table;
  readonly #report: Report;
  readonly #plot: Plot;

  constructor(report: Report, settings: Values) {
    this.#report = report;
    const { nodes } = settings;
    const rate = nodes * settings.addsPerSecond;
    this.table = report.table("counter", `${nodes} members, ${rate} adds per second in total`, columns);
    this.#plot = report.plot(
      "behind",
      "Counts missing at the member that has received least",
      { title: "seconds" },
      { title: "share of the total" },
    );
    report.notes.push(
      "Exact: on every living member, each counter equals the sum of all adds except the lost ones. Lost: acknowledged by a " +
        "process that was killed before it had sent or stored the add. With a disk, a process stores each add before acknowledging " +
        "it, so only members that never return can lose adds.",
      `Each add changes one of ${settings.counters} counters by -200 to 799. The partition separates even and odd members ` +
        "for a quarter of the run. Permanent failures happen during the partition, if there is one, and are known after " +
        `${settings.detectMs / 1000} s.`,
      `Converged: the time from the last add, at ${settings.runMs / 1000} s, until all living members agree. A member asks ` +
        `two others every ${settings.roundMs / 1000} s. Process records: one for each process that has ever added. Each ` +
        "member compacts the records of failed members independently. File: the size of the saved state.",
    );
  }

  conclude(): void {
    const { rows } = this.table;
    const exact = rows.filter((row) => row.exact === "yes");
    this.#report.conclusions.push(
      `Apart from adds lost in crashes (${total(rows, "lost")} of ${total(rows, "adds")}), the counters end exact in ${exact.length} of ${rows.length} runs.`,
      `After the last add, the members take ${duration(rows, "agreedS", "s")} to agree.`,
    );
  }

  /** Plots the difference between the correct total and the lowest total of any member. */
  draw({ name }: Trouble, now: number, pool: CounterPool): void {
    const totals = pool.totals();
    let least = totals[0] ?? 0n;
    for (const total of totals) if (total < least) least = total;
    const behind = pool.added === 0n ? 0 : Number(pool.added - least) / Number(pool.added);
    this.#report.series(this.#plot, name).points.push([now / 1000, behind]);
  }
}

const columns: Column[] = [
  { key: "trouble", title: "faults" },
  { key: "adds", title: "adds" },
  { key: "exact", title: "exact" },
  { key: "lost", title: "adds lost in crashes" },
  { key: "agreedS", title: "converged after, s", digits: 2 },
  { key: "busyBytes", title: "bytes/s per member, busy" },
  { key: "restBytes", title: "bytes/s at rest" },
  { key: "lives", title: "process records" },
  { key: "folded", title: "compacted" },
  { key: "tableBytes", title: "table, bytes" },
];
