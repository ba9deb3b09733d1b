/** Memory (docs/reference/limits.md): after members have come and gone, the tables of a node return to their size. */
import type { TestNodeOptions } from "hearsay/testing";
import { exceededLimits, limitedTables, tableSizes } from "../../table-sizes.ts";
import type { Checker, Context, Process } from "../checker.ts";

const KEEP_MS = 40_000;
/** The channels' `maxAgeMs` in such a history. */
export const SHORT_RETENTION_MS = KEEP_MS / 8;
/** Settings with which a pool forgets its guests within `FORGET_MS` instead of a day. */
export const forgetful = {
  config: { reconnectTimeoutMs: KEEP_MS },
  tombstoneTimeoutMs: KEEP_MS,
  state: { tombstoneGraceMs: KEEP_MS, deadListedMs: KEEP_MS / 2, deadKeptMs: KEEP_MS },
  // A sender is forgotten four times this long after its removal from the member list.
  channels: { maxAgeMs: SHORT_RETENTION_MS },
} satisfies TestNodeOptions;
export const FORGET_MS = 90_000;

/** The classes of the test pool itself, and of tables that its nodes share. */
const shared = /^(World|SimNode|VirtualTime|Scheduler|MemoryDisk|NameTable|SeenPeers)\b/;

/** The sizes of a process's tables. */
export const tablesOf = ({ api, handles }: Process): Map<string, number> =>
  tableSizes([api, handles], (value) => shared.test(value.constructor?.name ?? ""));

export class MemoryChecker implements Checker {
  readonly #run: Context;
  readonly #sizes: Map<string, number>[] = [];
  readonly #limits: ReadonlyMap<string, number>;

  constructor(run: Context) {
    this.#run = run;
    // The test pool remembers the names of all its nodes, and a bridge has a second name.
    const names = 2 * run.history.nodes.length;
    const lasting = run.history.nodes.filter(({ isGuest }) => !isGuest).length;
    this.#limits = new Map([
      ...limitedTables,
      ["MemberList.#seen", names],
      ["NameMap: unused slots", names],
      // The channels of a history, and the timers of probes that are under way.
      ["Budget.#keeping", 2],
      ["TimerHeap.#byKey", 4],
      // In a large pool, a node does not connect to all lasting members in the first round.
      ...(run.history.maxSmallPool ? [["ConnectionTable.#pairs", lasting - 1] as const] : []),
    ]);
  }

  /** A table leaks if it has grown twice in a row. One increase can be chance, or the first use of the table. */
  measure(): void {
    const first = this.#run.started[0]!;
    const { name } = first;
    const latest = tablesOf(first);
    for (const text of exceededLimits(latest, this.#limits)) this.#run.report("memory: limit", `${text} on ${name}`);
    this.#sizes.push(latest);
    if (this.#sizes.length < 3) return;
    for (const table of latest.keys()) {
      const [a, b, c] = this.#sizes.slice(-3).map((sizes) => sizes.get(table) ?? 0) as [number, number, number];
      if (a < b && b < c && !this.#limits.has(table))
        this.#run.report(`memory: ${table.split(".")[0]}`, `${table} has ${a}, ${b} and ${c} entries on ${name}`);
    }
  }
}
