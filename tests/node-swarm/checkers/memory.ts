/** Memory (docs/limits.md): after members have come and gone, the tables of a node return to their size. */
import type { TestNodeOptions } from "hearsay/testing";
import { limitedTables, tableSizes } from "../../table-sizes.ts";
import type { Checker, Context } from "../checker.ts";

const KEEP_MS = 40_000;
/** Settings with which a pool forgets its guests within `FORGET_MS` instead of a day. */
export const forgetful = {
  config: { reconnectTimeoutMs: KEEP_MS },
  tombstoneTimeoutMs: KEEP_MS,
  state: { tombstoneGraceMs: KEEP_MS, deadListedMs: KEEP_MS / 2, deadKeptMs: KEEP_MS },
  // A sender is forgotten four times this long after its removal from the member list.
  channels: { maxAgeMs: KEEP_MS / 8 },
} satisfies TestNodeOptions;
export const FORGET_MS = 90_000;

/** The classes of the test pool itself, and of tables that its nodes share. */
const shared = /^(World|SimNode|VirtualTime|Scheduler|MemoryDisk|NameTable|SeenPeers)\b/;
/** Tables with a limit in numbers, below which they are not cleaned, or only later than `FORGET_MS`. */
const limited = new Set([
  ...limitedTables,
  "ChannelLog.#messages",
  // At most `maxMarks` (32) for each feed, and they end with it.
  "Feed.marks",
  "Gossip.#turns",
  "KnownPeers.#seenAt",
  "MemberList.#seen",
  "NameMap.#values",
  "RateLimiter.#causes",
  "RecentIntents.#intents",
  "ZoneReport.#failures",
  "ZoneTable.#zones[].summaries[].failures",
]);
/** The classes of channels. Their tables grow together, and count as one kind of violation. */
const ofChannels = /^(Channel|LogReader|Publications\.#held|Relay|Sender|Subscribers|ZoneLink)/;

export class MemoryChecker implements Checker {
  readonly #run: Context;
  readonly #sizes: Map<string, number>[] = [];

  constructor(run: Context) {
    this.#run = run;
  }

  /** A table leaks if it has grown twice in a row. One increase can be chance, or the first use of the table. */
  measure(): void {
    const { name, api, handles } = this.#run.started[0]!;
    this.#sizes.push(tableSizes([api, handles], (value) => shared.test(value.constructor?.name ?? "")));
    if (this.#sizes.length < 3) return;
    for (const table of this.#sizes.at(-1)!.keys()) {
      const [a, b, c] = this.#sizes.slice(-3).map((sizes) => sizes.get(table) ?? 0) as [number, number, number];
      // The bundler numbers classes whose names are equal.
      const plain = table.replace(/\$\d+/, "");
      if (a < b && b < c && !limited.has(plain))
        this.#run.report(
          `memory: ${ofChannels.test(plain) ? "channels" : plain.split(".")[0]}`,
          `${plain} has ${a}, ${b} and ${c} entries on ${name}`,
        );
    }
  }
}
