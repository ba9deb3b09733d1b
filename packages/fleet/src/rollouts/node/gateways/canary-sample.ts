/**
 * A bounded sample of the devices that have installed a version, and have not woken again with it. The pool's records keep the sample, so
 * that these devices still count after a change of the gateways. No device waits for a place in the sample.
 */

import type { Unaccounted } from "../../protocol/device-count.ts";
import { expectedPeriod, isAway, isForgotten } from "../../protocol/device-reports.ts";
import type { Plan } from "../../protocol/plan.ts";
import { type LedgerContext, type LedgerKind, LedgerStore } from "./ledger-store.ts";

const sampleKind: LedgerKind = {
  list: "canaries",
  most: 100,
  // A new gateway needs one more period to learn how many devices fall silent outside the stage.
  isLost: (silentMs, periodMs) => isAway(silentMs - periodMs, periodMs),
  writeProblem: "failed to record which devices are canaries, so this gateway will lose track of them if it restarts",
};

export class CanarySample {
  readonly #name: string;
  readonly #plan: Plan;
  readonly #context: LedgerContext;
  readonly #store: LedgerStore;

  constructor(name: string, plan: Plan, context: LedgerContext) {
    this.#name = name;
    this.#plan = plan;
    this.#context = context;
    this.#store = new LedgerStore(sampleKind, name, plan, context);
  }

  /** When this process last learnt that the device has not woken again. Undefined: the device is not in the sample. */
  heardAt(device: string): number | undefined {
    return this.#store.has(device) ? this.#store.ledger.heardAt(device) : undefined;
  }

  /** Adds a device, or takes it over from another gateway, unless this gateway's sample is full. */
  add(device: string, periodMs: number): void {
    const isAdded = this.#store.ledger.open(device, "tried", expectedPeriod(periodMs), this.#context.time.now());
    if (isAdded) void this.#store.write();
  }

  remove(device: string): void {
    if (!this.#store.has(device)) return;
    this.#store.ledger.succeed(device);
    void this.#store.write();
  }

  /** The sampled devices that are in no gateway's memory, as far as this gateway answers for them. */
  count(): Unaccounted {
    const { records, time } = this.#context;
    // Silent devices stay until the gate has had the time to fail the stage because of them.
    if (records.hasWoken(this.#name, this.#plan)) {
      const { forMs } = this.#plan.gate;
      this.#store.ledger.closeSilent((silentMs, periodMs) => isForgotten(silentMs - forMs, periodMs), time.now());
    }
    return this.#store.count();
  }

  close(): void {
    this.#store.close();
  }
}
