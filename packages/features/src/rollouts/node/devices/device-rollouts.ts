/** The roll-outs that a device takes part in. Its reports and orders travel in its greetings to a gateway. */

import type { DeviceDuty, OrdersContext } from "../../../devices/node/duties.ts";
import { encodeDeviceReport } from "../../protocol/device-messages.ts";
import { type DevicePartContext, DeviceRolloutPart, type PartOptions } from "./device-rollout-part.ts";

export class DeviceRollouts implements DeviceDuty {
  readonly #periodMs: number;
  readonly #parts: readonly DeviceRolloutPart[];

  /** @param options by name; checked already */
  static async open(
    options: Readonly<Record<string, PartOptions>>,
    context: DevicePartContext,
  ): Promise<DeviceRollouts> {
    const parts = Object.entries(options).map(([name, one]) => DeviceRolloutPart.open(name, one, context));
    return new DeviceRollouts(context.periodMs, await Promise.all(parts));
  }

  private constructor(periodMs: number, parts: readonly DeviceRolloutPart[]) {
    this.#periodMs = periodMs;
    this.#parts = parts;
  }

  /** The report for the greeting of a wake-up. */
  report(): Uint8Array {
    return this.#parts[0]?.encode() ?? encodeDeviceReport({ name: "", periodMs: this.#periodMs });
  }

  /** Whether the file of this version may be installed, or installed again. */
  needs(name: string, version: string): boolean {
    return this.#parts.some((part) => part.needs(name, version));
  }

  /**
   * Follows the orders of a gateway. Resolves when there is nothing more to do.
   * @param orders the answer to `report`
   */
  async onOrders(orders: Uint8Array, context: OrdersContext): Promise<void> {
    // All at once: the file of one may take many wake-ups.
    const followed = this.#parts.map(async (part, index) => {
      const own = index === 0 ? orders : await context.exchange(part.encode());
      if (own) await part.follow(own, context);
    });
    await Promise.all(followed);
  }
}
