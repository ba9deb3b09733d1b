/** The encryption key that each device of a gateway used at its last check-in, for the gateway's answers to key queries. */

import { setNewest } from "@hearsay/core";
import { type KeyUsage, toBase64 } from "@hearsay/serf";
import { maxScheduleMs } from "./schedule.ts";

const maxDevices = 100_000;
/** Check-ins that a device can miss until the gateway forgets the device. */
export const forgottenAfter = 10;
/** Shorter periods count as this long, because a busy device can be late by some seconds: ms. */
export const shortestPeriodMs = 20_000;
/** Assumed period of a device whose program decides when it wakes up: ms. */
const dayMs = 86_400_000;

interface CheckIn {
  /** Shared by many devices. */
  readonly key: Uint8Array;
  readonly at: number;
  readonly periodMs: number;
}

/** The time within which a device is expected to check in again. */
export function expectedPeriodMs(announcedPeriodMs: number): number {
  return announcedPeriodMs === maxScheduleMs ? dayMs : Math.max(announcedPeriodMs, shortestPeriodMs);
}

export class DeviceKeys {
  /** The longest period that any gateway has recorded in the pool. Set when the gateway opens. */
  sharedPeriodMs: () => number = () => 0;
  /** By the device's name, the oldest first. */
  readonly #checkIns = new Map<string, CheckIn>();
  /** The table has all devices that have checked in since this time. */
  #since = 0;

  /** Notes a check-in at the device's home gateway. @param key undefined: the check-in was not encrypted */
  note(device: string, key: Uint8Array | undefined, announcedPeriodMs: number, now: number): void {
    this.forget(device);
    if (key === undefined) return;
    if (this.#checkIns.size === maxDevices) {
      const [evicted] = this.#checkIns.values();
      if (!isGone(evicted!, now)) this.learnAgain(now);
    }
    const periodMs = expectedPeriodMs(announcedPeriodMs);
    setNewest(this.#checkIns, device, { key, at: now, periodMs }, maxDevices);
  }

  /** Another gateway counts the device from now on. */
  forget(device: string): void {
    this.#checkIns.delete(device);
  }

  /** This gateway may be the home of devices that are not in the table. */
  learnAgain(now: number): void {
    this.#since = now;
  }

  /** Counts the devices by key, and forgets the devices that have gone. */
  usage(now: number): KeyUsage {
    const counts = new Map<Uint8Array, number>();
    let longestPeriodMs = this.sharedPeriodMs();
    for (const [device, checkIn] of this.#checkIns) {
      if (isGone(checkIn, now)) {
        this.forget(device);
        continue;
      }
      counts.set(checkIn.key, (counts.get(checkIn.key) ?? 0) + 1);
      longestPeriodMs = Math.max(longestPeriodMs, checkIn.periodMs);
    }
    const keys: Record<string, number> = {};
    for (const [key, count] of counts) {
      const name = toBase64(key);
      keys[name] = (keys[name] ?? 0) + count;
    }
    return { keys, countedMs: Math.floor(now - this.#since), longestPeriodMs };
  }
}

function isGone({ at, periodMs }: CheckIn, now: number): boolean {
  return now - at > forgottenAfter * periodMs;
}
