/** When a device is awake. This follows from its name, its settings and its power supply. */

import { crc32 } from "@hearsay/wire";
import { maxScheduleMs, msSinceWake, type Schedule } from "../protocol/schedule.ts";
import type { DevicePower } from "./device-api.ts";
import type { DeviceSettings } from "./device-options.ts";

export class SleepSchedule {
  power: DevicePower;
  /** Time of the last wake-up: monotonic ms. */
  wokeAt = 0;
  readonly #name: string;
  readonly #awakeMs: number;
  readonly #periodMs: number;

  constructor(name: string, { power, awakeMs, periodMs }: DeviceSettings) {
    this.#name = name;
    this.power = power;
    this.#awakeMs = awakeMs;
    this.#periodMs = periodMs;
  }

  get neverSleeps(): boolean {
    return this.power === "mains" && this.#periodMs > 0 && this.#awakeMs >= this.#periodMs;
  }

  /** The schedule as peers get it. */
  get announced(): Schedule {
    return { wokeAt: this.wokeAt, awakeMs: this.#awakeMs, periodMs: this.#periodMs || maxScheduleMs };
  }

  /** Devices wake up evenly spread over the period, each at a time that follows from its name. */
  untilWakeMs(wallNow: number): number {
    const phaseMs = crc32(new TextEncoder().encode(this.#name)) % this.#periodMs;
    return this.#periodMs - msSinceWake({ wokeAt: phaseMs, awakeMs: this.#awakeMs, periodMs: this.#periodMs }, wallNow);
  }
}
