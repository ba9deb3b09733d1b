/** Keeps a gateway's `Ledger` in the pool's shared keys: reads and writes in batches, and takes over the records of former gateways. */

import { finish, hashText } from "@hearsay/mesh/peers/hash";
import type { Logger } from "@hearsay/node/api/api";
import { rendezvous } from "@hearsay/node/selection/rendezvous";
import { pause } from "@hearsay/node/time/pause";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import type { Unaccounted } from "../../protocol/device-count.ts";
import type { DeviceReports } from "../../protocol/device-reports.ts";
import { capacityOf, closedPerOpen, compacted, type InstallationRecord } from "../../protocol/installations.ts";
import { Ledger, type SilenceTest } from "../../protocol/ledger.ts";
import type { Plan } from "../../protocol/plan.ts";
import { type DeviceList, hasStopped, type Records } from "../model/records.ts";

/** Time in which the other keys of a roll-out follow its plan: ms. */
export const SETTLE_MS = 2000;
/** Shortest time between two writes, and between two reads for reports: ms. */
const BATCH_MS = 250;

export interface LedgerContext {
  readonly self: string;
  readonly records: Records;
  readonly reports: Pick<DeviceReports, "has" | "forget">;
  readonly time: TimeSource;
  readonly logger: Logger | undefined;
  /** Names of the living gateways. */
  readonly gateways: () => readonly string[];
}

export interface LedgerKind {
  readonly list: DeviceList;
  /** Most devices in one gateway's record. Default: as many as fit. */
  readonly most?: number;
  /** Whether a device that is in no gateway's memory counts as lost. */
  readonly isLost: SilenceTest;
  /** The warning about a failed write. */
  readonly writeProblem: string;
}

export class LedgerStore {
  readonly ledger: Ledger;
  readonly #kind: LedgerKind;
  readonly #name: string;
  readonly #plan: Plan;
  readonly #context: LedgerContext;
  readonly #lifetime = new AbortController();
  #stored: readonly InstallationRecord[] = [];
  #readAt = Number.NEGATIVE_INFINITY;
  /** Earliest time of the next write. The first write waits for the record of this gateway's earlier process. */
  #writeAt: number;
  #nextWrite: Promise<boolean> | undefined;
  #hasWarned = false;

  constructor(kind: LedgerKind, name: string, plan: Plan, context: LedgerContext) {
    const { self, records, time } = context;
    this.#kind = kind;
    this.#name = name;
    this.#plan = plan;
    this.#context = context;
    const capacity = capacityOf(records.maxValueBytes, kind.most);
    this.ledger = new Ledger(self, plan.id, capacity, finish(hashText(records.newId())));
    this.#writeAt = time.now() + SETTLE_MS;
  }

  get closed(): AbortSignal {
    return this.#lifetime.signal;
  }

  /** Whether the device has an open entry at any gateway. */
  has(device: string): boolean {
    this.#readIfDue();
    return this.ledger.idsOf(device).length > 0;
  }

  /** Whether an open entry of the device has reached the shared keys. */
  isStored(device: string): boolean {
    return this.ledger.idsOf(device).some((id) => this.#stored.some(({ open }) => open.includes(id)));
  }

  /** The devices that this gateway adds to its count: of its own record, and of its share of the records of former gateways. */
  count(): Unaccounted {
    const { self, records, reports, time } = this.#context;
    this.#read();
    if (this.#isChanged(this.ledger.record)) void this.write();
    const counting = records.gateways().filter(({ isReachable, count }) => isReachable && count.rollouts[this.#name]);
    const names = [...new Set([self, ...counting.map(({ name }) => name)])];
    const former = this.#stored.map(({ gateway }) => gateway).filter((gateway) => !names.includes(gateway));
    const inherited = new Set(former.filter((gateway) => rendezvous(gateway, names)[0] === self));
    // A gateway that has just started may have outdated copies.
    if (counting.some(({ name, count }) => name === self && count.devices > 0 && !count.isLearning))
      this.#compact(inherited);
    const answersFor = (gateway: string) => gateway === self || inherited.has(gateway);
    const isRemembered = (device: string) => reports.has(device);
    return this.ledger.unaccounted(answersFor, isRemembered, time.now(), this.#kind.isLost);
  }

  close(): void {
    this.#lifetime.abort();
  }

  /** Removes the closed entries from the records of former gateways, so that the tombstones can end. The next count repeats a failed write. */
  #compact(inherited: ReadonlySet<string>): void {
    const { gateways, records } = this.#context;
    const capacity = capacityOf(records.maxValueBytes);
    for (const record of compacted(this.#stored)) {
      const isGone = inherited.has(record.gateway) && !gateways().includes(record.gateway);
      // A joined record can exceed the limit of one key.
      const fits = record.open.length <= capacity && record.closed.length <= closedPerOpen * capacity;
      if (isGone && fits && this.#isChanged(record))
        records.writeInstallations(this.#name, this.#plan, record, this.#kind.list).catch(() => {});
    }
  }

  #readIfDue(): void {
    if (this.#context.time.now() - this.#readAt >= BATCH_MS) this.#read();
  }

  #read(): void {
    const { records, reports, time } = this.#context;
    this.#readAt = time.now();
    this.#stored = records.installations(this.#name, this.#plan, this.#kind.list);
    for (const device of this.ledger.merge(this.#stored, this.#readAt)) reports.forget(device);
  }

  #isChanged(record: InstallationRecord): boolean {
    const stored = this.#stored.find(({ gateway }) => gateway === record.gateway);
    if (stored) return JSON.stringify(stored) !== JSON.stringify(record);
    return record.open.length + record.closed.length + record.successes > 0;
  }

  /** Resolves to whether the shared key has the changes up to now. Calls within `BATCH_MS` share one write. */
  write(): Promise<boolean> {
    const { time } = this.#context;
    const { signal } = this.#lifetime;
    this.#nextWrite ??= pause(time, Math.max(Math.ceil(this.#writeAt - time.now()), 0), signal).then(() => {
      this.#nextWrite = undefined;
      this.#writeAt = time.now() + BATCH_MS;
      return !signal.aborted && this.#writeNow();
    });
    return this.#nextWrite;
  }

  async #writeNow(): Promise<boolean> {
    const { records, logger } = this.#context;
    try {
      this.#read();
      const { record } = this.ledger;
      if (!this.#isChanged(record)) return true;
      await records.writeInstallations(this.#name, this.#plan, record, this.#kind.list);
      this.#hasWarned = false;
      return true;
    } catch (error) {
      if (this.#hasWarned || hasStopped(error)) return false;
      this.#hasWarned = true;
      const text = `roll-out of ${this.#name}: ${this.#kind.writeProblem}: ${error}`;
      logger?.warn({ err: error, rollout: this.#name }, text);
      return false;
    }
  }
}
