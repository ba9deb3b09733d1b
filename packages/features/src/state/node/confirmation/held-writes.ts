/** The side of a confirmation that runs beside the data: names this node's writes, and checks the writes that a peer asks about. */

import { setNewest } from "@hearsay/core";
import { type Host, ownName } from "@hearsay/node/port/feature";
import { StateExtension } from "../../protocol/extension.ts";
import type { KeyWriteId } from "../../protocol/transfers/write-ids.ts";
import type { Subject } from "./port.ts";
import type { CountsWriteId, WriteId } from "./question.ts";

/**
 * A hand-over confirms the writes of this time. A member that lacks older ones reports `keys-behind`: ms. The value is twice the `lateMs`
 * of that report.
 */
const HAND_OVER_MS = 60_000;
/** Most writes of earlier owners that a node remembers: four times the default limit of shared keys. */
const MAX_INHERITED = 65_536;

/** The part of the feature that keeps the counts. */
export interface CountsWrites {
  ownIds(): CountsWriteId[];
  holds(id: CountsWriteId): boolean;
  /** Asks a peer for the changes that this node lacks. */
  fetch(peer: string, ids: readonly CountsWriteId[]): void;
}

export class HeldWrites {
  /** Set by its feature before the start. */
  counts: CountsWrites | undefined;
  readonly #host: Host;
  /** The writes of earlier owners. The keys that they belong to may move on before these writes have spread. `at`: monotonic ms. */
  readonly #inherited = new Map<string, { readonly id: WriteId; readonly at: number }>();

  constructor(host: Host) {
    this.#host = host;
  }

  idsOf(subject: Subject): WriteId[] {
    if (subject.is === "shared") return this.#keys.ofShared(subject.key);
    if (subject.is === "counts") return this.counts!.ownIds();
    // A write that flow control delays has no version yet.
    this.#host.scope.run(StateExtension, ({ replica }, now) => replica.releaseDelayed(now));
    return this.#keys.ofOwnKeys();
  }

  /** @param writtenAt the time of this node's latest write: monotonic ms */
  idsForHandOver(writtenAt: number): WriteId[] {
    const { time } = this.#host.platform.scheduler;
    const since = time.now() - HAND_OVER_MS;
    for (const [name, { id, at }] of this.#inherited) if (at < since || !this.#holds(id)) this.#inherited.delete(name);
    const inherited = Array.from(this.#inherited.values(), ({ id }) => id);
    if (writtenAt < since) return inherited;
    const shared = this.#keys.ofSharedSince(time.wallNow() - HAND_OVER_MS);
    return [...shared, ...this.idsOf({ is: "own" }), ...this.idsOf({ is: "counts" }), ...inherited];
  }

  /** Returns the indexes of the writes that this node lacks, and begins to fetch them from the member. */
  check(member: string, ids: readonly WriteId[]): number[] {
    const missing = ids.filter((id) => !this.#holds(id));
    if (missing.length === 0) return [];
    const { settings, scope } = this.#host;
    const peer = ownName({ ...settings, name: member }, scope.kind);
    const keys = missing.filter((id): id is KeyWriteId => id[0] !== "counts");
    const counts = missing.filter((id) => id[0] === "counts");
    if (keys.length > 0) scope.run(StateExtension, (state, now) => state.fetch(peer, keys, now));
    if (counts.length > 0) this.counts!.fetch(peer, counts);
    return [...ids.keys()].filter((index) => !this.#holds(ids[index]!));
  }

  inherit(ids: readonly WriteId[]): void {
    const at = this.#host.platform.scheduler.time.now();
    // Own keys end with their member.
    for (const id of ids)
      if (id[0] !== "own") setNewest(this.#inherited, `${id[0]} ${id[1]}`, { id, at }, MAX_INHERITED);
  }

  #holds(id: WriteId): boolean {
    return id[0] === "counts" ? this.counts!.holds(id) : this.#keys.holds(id);
  }

  /** Beyond the zone, the first use starts the machine. */
  get #keys() {
    const { scope } = this.#host;
    return (scope.find(StateExtension) ?? scope.run(StateExtension, (state) => state)).replica.writeIds;
  }
}
