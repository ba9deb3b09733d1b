/** A gateway's write-ahead log for one roll-out: puts each installation into the pool's records before the device may begin it. */

import { pause } from "@hearsay/node/time/pause";
import { expectedPeriod, hasTried, isAway, mayRun } from "../../protocol/device-reports.ts";
import { type Report, targetOf } from "../../protocol/member.ts";
import type { Plan } from "../../protocol/plan.ts";
import { CanarySample } from "./canary-sample.ts";
import { type LedgerContext, type LedgerKind, LedgerStore } from "./ledger-store.ts";

/** Time that gossip gets to pass a record on before the device begins: ms. */
const SPREAD_MS = 500;

const installationsKind: LedgerKind = {
  list: "devices",
  isLost: isAway,
  writeProblem: "failed to record installations, so canary updates are on hold",
};

export class InstallationLog {
  readonly plan: Plan;
  /** When this gateway learnt of the plan. */
  readonly openedAt: number;
  /** Follows some devices from the end of their installation on. */
  readonly sample: CanarySample;
  /** The open installations. */
  readonly store: LedgerStore;
  readonly #context: LedgerContext;
  /** Devices whose installation is open only for an announcement that has no answer yet. */
  readonly #unanswered = new Set<string>();

  constructor(name: string, plan: Plan, context: LedgerContext) {
    this.plan = plan;
    this.openedAt = context.time.now();
    this.sample = new CanarySample(name, plan, context);
    this.#context = context;
    this.store = new LedgerStore(installationsKind, name, plan, context);
  }

  /** For a device that this process has not heard from: a time at which it was already healthy with the version, if the records prove one. */
  healthyAt(device: string, report: Report): number | undefined {
    const sampledAt = this.sample.heardAt(device);
    if (this.store.has(device) || report.version !== this.plan.version) return undefined;
    // An earlier healthy report has closed the installation.
    return sampledAt ?? (hasTried(this.plan, report) ? Number.NEGATIVE_INFINITY : undefined);
  }

  /** Records an announced installation. Resolves to false if the record is full or cannot be written. `answer` must follow. */
  async begin(device: string, periodMs: number): Promise<boolean> {
    const { time } = this.#context;
    if (!this.store.has(device)) this.#unanswered.add(device);
    const isRecorded = this.store.isStored(device);
    if (!this.store.ledger.open(device, "announced", expectedPeriod(periodMs), time.now())) return false;
    const written = this.store.write();
    // A device that has fallen asleep during the wait must not wait again at each wake-up.
    if (isRecorded) return true;
    if (!(await written)) return false;
    await pause(time, SPREAD_MS, this.store.closed);
    // The refusal of a repeated announcement may have withdrawn the installation.
    return this.store.has(device);
  }

  /** Takes in the answer to an announcement. A refusal withdraws the installation, unless the device may have begun earlier. */
  answer(device: string, mayBegin: boolean): void {
    const isFirst = this.#unanswered.delete(device);
    if (mayBegin || !isFirst || !this.store.has(device)) return;
    this.store.ledger.withdraw(device);
    void this.store.write();
  }

  /** Takes in a report after the rollback. The records keep a device until it has another version. */
  noteReturn(device: string, report: Report): void {
    if (mayRun(this.plan, report)) return;
    this.sample.remove(device);
    if (!this.store.has(device)) return;
    this.store.ledger.succeed(device);
    void this.store.write();
  }

  /** Takes in a report that announces no installation. */
  note(device: string, report: Report, periodMs: number): void {
    const isOpen = this.store.has(device);
    const isHealthy = report.version === this.plan.version && report.health === "healthy";
    const isCanary = isOpen || hasTried(this.plan, report) || this.sample.heardAt(device) !== undefined;
    if (isHealthy && isCanary) this.sample.add(device, periodMs);
    else this.sample.remove(device);
    const hasTarget = targetOf(report) === this.plan.version;
    const isUnproven = hasTried(this.plan, report) && report.health !== "healthy";
    if (!isOpen && !isUnproven) return;
    if (hasTarget) this.#unanswered.delete(device);
    const progress = report.health === "unhealthy" ? "unhealthy" : "tried";
    if (hasTarget && report.health === "healthy") this.store.ledger.succeed(device);
    else
      this.store.ledger.open(
        device,
        hasTarget ? progress : "untried",
        expectedPeriod(periodMs),
        this.#context.time.now(),
      );
    void this.store.write();
  }

  close(): void {
    this.store.close();
    this.sample.close();
  }
}
