/**
 * Under a steady load, costs level off: the traffic, the tables of a server that stays, and the download of a joiner. A history has four equal
 * periods. The first two pass each lifetime once, so a cost must not rise in both of the others.
 */
import { exceededLimits, limitedTables } from "../../table-sizes.ts";
import type { Checker, Context, Process } from "../checker.ts";
import { PERIODS, REPLACED } from "../draw-shop.ts";
import { meterTraffic } from "../traffic.ts";
import { tablesOf } from "./memory.ts";

/** A smaller rise from one period to the next can be chance: a share of the cost, and one entry for each replaced server. */
const LEAST_RISE = { share: 0.1, entries: REPLACED };
/** The traffic of a later period may be this many times the traffic of the first period, in which no data has expired yet. */
const MOST_TRAFFIC = 2;
/** A joiner's download includes what its subscriptions bring within this time after it is ready: ms. */
const JOIN_MS = 1000;
/** A counter without a `ttl` keeps an entry for each former process (docs/guides/counters.md, "Former processes"). */
const FORMER_PROCESSES = /^(Counter|Generation|Tallies)/;

export class GrowthChecker implements Checker {
  readonly #run: Context;
  /** Each of these has one entry for each period that has ended. */
  readonly #traffic: number[] = [];
  readonly #downloads: number[] = [];
  readonly #tables: ReadonlyMap<string, number>[] = [];
  #meter: (() => number) | undefined;
  #joins: number[] = [];

  constructor(run: Context) {
    this.#run = run;
  }

  check(): void {
    this.#meter ??= meterTraffic(this.#run);
  }

  onReady(joiner: Process): void {
    if (joiner.machine.spec.isGuest) void this.#run.sleep(JOIN_MS).then(() => this.#joins.push(receivedBy(joiner)));
  }

  onPeriodEnd(): void {
    const run = this.#run;
    this.#traffic.push(this.#meter!());
    this.#meter = meterTraffic(run);
    this.#downloads.push(Math.min(...this.#joins));
    this.#joins = [];
    if (this.#traffic.length > 1) this.#tables.push(tablesOf(run.started[0]!));
    if (this.#tables.length < 3) return;
    if (keepsRising(this.#traffic) || this.#traffic.at(-1)! > MOST_TRAFFIC * this.#traffic[0]!)
      run.report("growth: traffic", `a server sends ${this.#traffic.join(", ")} bytes a second`);
    if (keepsRising(this.#downloads))
      run.report("growth: download", `a joiner receives ${this.#downloads.join(", ")} bytes`);
    this.#checkTables();
  }

  #checkTables(): void {
    const { shop, nodes } = this.#run.history;
    const latest = this.#tables.at(-1)!;
    const limits = new Map([
      ...limitedTables,
      // The test pool remembers the names of all its nodes.
      ["MemberList.#seen", nodes.length],
      ["NameMap: unused slots", nodes.length],
    ]);
    for (const text of exceededLimits(latest, limits)) this.#run.report("growth: limit", text);
    const hasLastingCounter = shop!.samples.includes("total");
    for (const table of latest.keys()) {
      if (limits.has(table) || (hasLastingCounter && FORMER_PROCESSES.test(table))) continue;
      const sizes = this.#tables.map((tables) => tables.get(table) ?? 0);
      // A small table can rise twice by chance. A leak has at least one entry for each server that has left.
      if (keepsRising(sizes) && sizes.at(-1)! >= PERIODS * REPLACED)
        this.#run.report(`growth: ${table}`, `${table} has ${sizes.join(", ")} entries`);
    }
  }
}

function keepsRising(costs: readonly number[]): boolean {
  const rises = (from: number, to: number) => to - from >= Math.max(LEAST_RISE.share * from, LEAST_RISE.entries);
  const [a, b, c] = costs.slice(-3) as [number, number, number];
  return rises(a, b) && rises(b, c);
}

function receivedBy({ api }: Process): number {
  const totals = api.metrics().filter(({ name }) => /^hearsay_(stream_|connection_)?received_bytes_total$/.test(name));
  return totals.reduce((sum, { samples }) => sum + samples[0]!.value, 0);
}
