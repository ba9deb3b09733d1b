/** A gateway's write-ahead log for one roll-out: puts each installation into the pool's records before the device may begin it. */

import { finish, hashText } from "@hearsay/mesh/hash";
import type { Logger } from "@hearsay/node/api/api";
import { rendezvous } from "@hearsay/node/rendezvous";
import { pause } from "@hearsay/node/time/pause";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import { isOlderGateway, type Unaccounted } from "../protocol/device-count.ts";
import { type DeviceReports, expectedPeriod, hasTried } from "../protocol/device-reports.ts";
import { capacityOf, closedPerOpen, compacted, type InstallationRecord } from "../protocol/installations.ts";
import { Ledger } from "../protocol/ledger.ts";
import { type Report, targetOf } from "../protocol/member.ts";
import type { Plan } from "../protocol/plan.ts";
import { hasStopped, type Records } from "./records.ts";

/** Time in which the other keys of a roll-out follow its plan: ms. */
export const SETTLE_MS = 2000;
/** Shortest time between two writes, and between two reads for reports: ms. */
const BATCH_MS = 250;
/** Time that gossip gets to pass a record on before the device begins: ms. */
const SPREAD_MS = 500;

interface InstallationLogContext {
  readonly self: string;
  readonly records: Records;
  readonly reports: Pick<DeviceReports, "has" | "forget">;
  readonly time: TimeSource;
  readonly logger: Logger | undefined;
  /** Names of the living gateways. */
  readonly gateways: () => readonly string[];
}

export class InstallationLog {
  readonly plan: Plan;
  readonly #name: string;
  readonly #context: InstallationLogContext;
  readonly #ledger: Ledger;
  readonly #lifetime = new AbortController();
  /** Devices whose installation is open only for an announcement that has no answer yet. */
  readonly #unanswered = new Set<string>();
  #stored: readonly InstallationRecord[] = [];
  #readAt = Number.NEGATIVE_INFINITY;
  /** Earliest time of the next write. The first write waits for the record of this gateway's earlier process. */
  #writeAt: number;
  #nextWrite: Promise<boolean> | undefined;
  #hasWarned = false;

  constructor(name: string, plan: Plan, context: InstallationLogContext) {
    const { self, records, time } = context;
    this.plan = plan;
    this.#name = name;
    this.#context = context;
    this.#ledger = new Ledger(self, plan.id, capacityOf(records.maxValueBytes), finish(hashText(records.newId())));
    this.#writeAt = time.now() + SETTLE_MS;
  }

  get isFull(): boolean {
    return this.#ledger.isFull;
  }

  get isBlocked(): boolean {
    return this.#ledger.isBlocked(this.#context.time.now());
  }

  /** Whether the device has an open installation. */
  has(device: string): boolean {
    this.#readIfDue();
    return this.#ledger.idsOf(device).length > 0;
  }

  /** Records an announced installation. Resolves to false if the record is full or cannot be written. `answer` must follow. */
  async begin(device: string, periodMs: number): Promise<boolean> {
    const { time } = this.#context;
    if (!this.has(device)) this.#unanswered.add(device);
    const isRecorded = this.#ledger.idsOf(device).some((id) => this.#stored.some(({ open }) => open.includes(id)));
    if (!this.#ledger.open(device, "announced", expectedPeriod(periodMs), time.now())) return false;
    const written = this.#write();
    // A device that has fallen asleep during the wait must not wait again at each wake-up.
    if (isRecorded) return true;
    if (!(await written)) return false;
    await pause(time, SPREAD_MS, this.#lifetime.signal);
    // The refusal of a repeated announcement may have withdrawn the installation.
    return this.has(device);
  }

  /** Takes in the answer to an announcement. A refusal withdraws the installation, unless the device may have begun earlier. */
  answer(device: string, mayBegin: boolean): void {
    const isFirst = this.#unanswered.delete(device);
    if (mayBegin || !isFirst || !this.has(device)) return;
    this.#ledger.withdraw(device);
    void this.#write();
  }

  /** Takes in a report that announces no installation. */
  note(device: string, report: Report, periodMs: number): void {
    const isOpen = this.has(device);
    const hasTarget = targetOf(report) === this.plan.version;
    const isUnproven = hasTried(this.plan, report) && report.health !== "healthy";
    if (!isOpen && !isUnproven) return;
    if (hasTarget) this.#unanswered.delete(device);
    const progress = report.health === "unhealthy" ? "unhealthy" : "tried";
    if (hasTarget && report.health === "healthy") this.#ledger.succeed(device);
    else
      this.#ledger.open(device, hasTarget ? progress : "untried", expectedPeriod(periodMs), this.#context.time.now());
    void this.#write();
  }

  /** The installations that this gateway adds to its count: of its own record, and of its share of the records of former gateways. */
  count(): Unaccounted {
    const { self, records, reports, time } = this.#context;
    this.#read();
    if (this.#isChanged(this.#ledger.record)) void this.#write();
    const counting = records.gateways().filter(({ isReachable, count }) => isReachable && count.rollouts[this.#name]);
    const recording = counting.filter(({ count }) => !isOlderGateway(count.rollouts[this.#name]!));
    const names = [...new Set([self, ...recording.map(({ name }) => name)])];
    const former = this.#stored.map(({ gateway }) => gateway).filter((gateway) => !names.includes(gateway));
    const inherited = new Set(former.filter((gateway) => rendezvous(gateway, names)[0] === self));
    // A gateway that has just started may have outdated copies.
    if (counting.some(({ name, count }) => name === self && count.devices > 0 && !count.isLearning))
      this.#compact(inherited);
    const answersFor = (gateway: string) => gateway === self || inherited.has(gateway);
    const isRemembered = (device: string) => reports.has(device);
    if (recording.length < counting.length) {
      // These devices may have reported their success to an older gateway, which closes no installation.
      this.#ledger.closeUnaccounted(answersFor, isRemembered);
      void this.#write();
    }
    return this.#ledger.unaccounted(answersFor, isRemembered, time.now());
  }

  close(): void {
    this.#lifetime.abort();
  }

  /** Removes the closed installations from the records of former gateways, so that the tombstones can end. The next count repeats a failed write. */
  #compact(inherited: ReadonlySet<string>): void {
    const { gateways, records } = this.#context;
    const capacity = capacityOf(records.maxValueBytes);
    for (const record of compacted(this.#stored)) {
      const isGone = inherited.has(record.gateway) && !gateways().includes(record.gateway);
      // A joined record can exceed the limit of one key.
      const fits = record.open.length <= capacity && record.closed.length <= closedPerOpen * capacity;
      if (isGone && fits && this.#isChanged(record))
        records.writeInstallations(this.#name, this.plan, record).catch(() => {});
    }
  }

  #readIfDue(): void {
    if (this.#context.time.now() - this.#readAt >= BATCH_MS) this.#read();
  }

  #read(): void {
    const { records, reports, time } = this.#context;
    this.#readAt = time.now();
    this.#stored = records.installations(this.#name, this.plan);
    for (const device of this.#ledger.merge(this.#stored, this.#readAt)) reports.forget(device);
  }

  #isChanged(record: InstallationRecord): boolean {
    const stored = this.#stored.find(({ gateway }) => gateway === record.gateway);
    if (stored) return JSON.stringify(stored) !== JSON.stringify(record);
    return record.open.length + record.closed.length + record.successes > 0;
  }

  /** Resolves to whether the shared key has the changes up to now. Calls within `BATCH_MS` share one write. */
  #write(): Promise<boolean> {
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
      const { record } = this.#ledger;
      if (!this.#isChanged(record)) return true;
      await records.writeInstallations(this.#name, this.plan, record);
      this.#hasWarned = false;
      return true;
    } catch (error) {
      if (this.#hasWarned || hasStopped(error)) return false;
      this.#hasWarned = true;
      const text = `roll-out of ${this.#name}: installations cannot be recorded, so the canaries have to wait: ${error}`;
      logger?.warn({ err: error, rollout: this.#name }, text);
      return false;
    }
  }
}
