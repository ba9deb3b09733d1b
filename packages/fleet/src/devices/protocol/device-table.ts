/** The devices that have greeted a gateway and answer others. The gateway names some of them to each device that greets it. */
import { type Endpoint, formatEndpoint, type Rng } from "@hearsay/core";
import type { DevicePeer } from "./messages.ts";
import { awakeForMs, type Schedule } from "./schedule.ts";

/** Enough for each device to find others that are awake, whatever the size of the fleet. */
const maxDevices = 4096;
/** Devices that have not greeted for this number of their periods are removed. */
const periodsKept = 3;

interface Entry {
  readonly endpoint: Endpoint;
  readonly schedule: Schedule;
  readonly seenAt: number;
}

export class DeviceTable {
  readonly #rng: Rng;
  /** By `ADDRESS:PORT`, the oldest first. */
  readonly #devices = new Map<string, Entry>();

  constructor(rng: Rng) {
    this.#rng = rng;
  }

  get size(): number {
    return this.#devices.size;
  }

  set(endpoint: Endpoint, schedule: Schedule, now: number): void {
    const address = formatEndpoint(endpoint);
    this.#devices.delete(address);
    this.#devices.set(address, { endpoint, schedule, seenAt: now });
    for (const [oldest, entry] of this.#devices) {
      if (this.#devices.size <= maxDevices && !isGone(entry, now)) break;
      this.#devices.delete(oldest);
    }
  }

  isAwake(address: string, now: number): boolean {
    const entry = this.#devices.get(address);
    return entry !== undefined && awakeForMs(entry.schedule, now) > 0;
  }

  /** Random devices that are awake now. */
  pick(count: number, except: Endpoint, now: number): DevicePeer[] {
    const own = formatEndpoint(except);
    const awake: DevicePeer[] = [];
    for (const [address, entry] of this.#devices) {
      if (address !== own && !isGone(entry, now) && awakeForMs(entry.schedule, now) > 0) awake.push(entry);
    }
    for (let i = 0; i < count && i < awake.length; i++) {
      const other = i + this.#rng.below(awake.length - i);
      [awake[i], awake[other]] = [awake[other]!, awake[i]!];
    }
    return awake.slice(0, count).map(({ endpoint, schedule }) => ({ endpoint, schedule }));
  }
}

function isGone({ seenAt, schedule }: Entry, now: number): boolean {
  return now - seenAt > periodsKept * Math.max(schedule.periodMs, schedule.awakeMs);
}
