/**
 * A bounded sample of the devices that have installed a version. The pool's records keep the sample, so that these devices still count
 * after a change of the gateways. No device waits for a place in the sample.
 */

import type { Unaccounted } from "../../protocol/device-count.ts";
import { expectedPeriod, isAway, isForgotten } from "../../protocol/device-reports.ts";
import { sampleSize } from "../../protocol/device-stage.ts";
import type { Plan } from "../../protocol/plan.ts";
import { type LedgerContext, type LedgerKind, LedgerStore } from "./ledger-store.ts";

const sampleKind: LedgerKind = {
  list: "canaries",
  most: sampleSize,
  // A new gateway needs one more period to learn how many devices fall silent outside the stage.
  isLost: (silentMs, periodMs) => isAway(silentMs - periodMs, periodMs),
  writeProblem: "failed to record which devices are canaries, so this gateway will lose track of them if it restarts",
};

export class CanarySample {
  readonly #context: LedgerContext;
  readonly #store: LedgerStore;
  /** The stage at the last count. */
  #stage = Number.POSITIVE_INFINITY;

  constructor(name: string, plan: Plan, context: LedgerContext) {
    this.#context = context;
    this.#store = new LedgerStore(sampleKind, name, plan, context);
  }

  /** When this process last heard the device, or began to wait for it. Undefined: the device is not in the sample. */
  heardAt(device: string): number | undefined {
    return this.#store.has(device) ? this.#store.ledger.heardAt(device) : undefined;
  }

  /** Adds a device, or takes it over from another gateway. If this gateway's sample is full, the device leaves the sample. */
  add(device: string, periodMs: number): void {
    const { ledger } = this.#store;
    const isKnown = this.#store.has(device);
    if (!ledger.open(device, "tried", expectedPeriod(periodMs), this.#context.time.now())) this.remove(device);
    else if (!isKnown || !this.#store.isStored(device)) void this.#store.write();
  }

  remove(device: string): void {
    if (!this.#store.has(device)) return;
    this.#store.ledger.succeed(device);
    void this.#store.write();
  }

  /**
   * The sampled devices that are in no gateway's memory, as far as this gateway answers for them.
   * @param keepsSilent whether silent devices stay in the sample beyond the time after which a gateway forgets them
   */
  count(stage: number, keepsSilent: boolean): Unaccounted {
    const { ledger } = this.#store;
    const now = this.#context.time.now();
    const hasPassed = stage > this.#stage;
    this.#stage = stage;
    if (!keepsSilent) ledger.closeSilent(isForgotten, now);
    const count = this.#store.count();
    if (!hasPassed) return count;
    // The previous stage has tolerated these devices. The new stage may not know the silent devices outside it, which excused them.
    ledger.closeSilent((silentMs, periodMs) => silentMs > periodMs, now);
    return this.#store.count();
  }

  close(): void {
    this.#store.close();
  }
}
