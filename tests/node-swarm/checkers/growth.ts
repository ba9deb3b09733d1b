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
const RECEIVED = /^hearsay_(stream_|connection_)?received_bytes_total$/;
/**
 * A counter without a `ttl` keeps an entry for each former process, and a deletion keeps a mark for each entry (docs/guides/counters.md,
 * "Former processes" and "Delete counters").
 */
const FORMER_PROCESSES = /^(Counter|Generation|Tallies|Instance\.marks)/;
/** What a joiner downloads for such an entry or mark, with its share of the digests: bytes. */
const ENTRY_BYTES = 80;

export class GrowthChecker implements Checker {
  readonly #run: Context;
  /** Each of these has one entry for each period that has ended. */
  readonly #traffic: number[] = [];
  readonly #downloads: number[] = [];
  readonly #entries: number[] = [];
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
    if (joiner.machine.spec.isGuest)
      void this.#run.sleep(JOIN_MS).then(() => this.#joins.push(totalOf(joiner, RECEIVED)));
  }

  onPeriodEnd(): void {
    const run = this.#run;
    this.#traffic.push(this.#meter!());
    this.#meter = meterTraffic(run);
    // Single downloads of one period differ by up to a half, so the rule compares their means.
    this.#downloads.push(Math.round(this.#joins.reduce((sum, bytes) => sum + bytes, 0) / this.#joins.length));
    this.#joins = [];
    this.#entries.push(
      run.history.shop!.samples.includes("carts") ? totalOf(run.started[0]!, /^hearsay_counters_entries$/) : 0,
    );
    if (this.#traffic.length > 1) this.#tables.push(tablesOf(run.started[0]!));
    if (this.#tables.length < 3) return;
    if (keepsRising(this.#traffic) || this.#traffic.at(-1)! > MOST_TRAFFIC * this.#traffic[0]!)
      run.report("growth: traffic", `a server sends ${this.#traffic.join(", ")} bytes a second`);
    if (
      keepsRising(
        this.#downloads,
        this.#entries.map((count) => count * ENTRY_BYTES),
      )
    )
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
    const hasLastingCounter = shop!.samples.some((name) => name === "total" || name === "carts");
    for (const table of latest.keys()) {
      if (limits.has(table) || (hasLastingCounter && FORMER_PROCESSES.test(table))) continue;
      const sizes = this.#tables.map((tables) => tables.get(table) ?? 0);
      // A small table can rise twice by chance. A leak has at least one entry for each server that has left.
      if (keepsRising(sizes) && sizes.at(-1)! >= PERIODS * REPLACED)
        this.#run.report(`growth: ${table}`, `${table} has ${sizes.join(", ")} entries`);
    }
  }
}

/** @param explained the part of each cost that may rise */
function keepsRising(costs: readonly number[], explained: readonly number[] = []): boolean {
  const restAt = (period: number) => costs.at(period)! - (explained.at(period) ?? 0);
  const rises = (period: number) =>
    restAt(period) - restAt(period - 1) >= Math.max(LEAST_RISE.share * costs.at(period - 1)!, LEAST_RISE.entries);
  return rises(-2) && rises(-1);
}

function totalOf({ api }: Process, metrics: RegExp): number {
  const totals = api.metrics().filter(({ name }) => metrics.test(name));
  return totals.reduce((sum, { samples }) => sum + samples[0]!.value, 0);
}
