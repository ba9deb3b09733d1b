/**
 * The gateways and devices that a device knows: a partial view without open links, because devices sleep most of the time. Devices
 * exchange entries as in a shuffle of HyParView (Leitão, Pereira, Rodrigues 2007, section 4.4).
 */
import { formatEndpoint, type Rng, setNewest } from "@hearsay/core";
import type { DevicePeer } from "./messages.ts";
import { areAwakeTogether, awakeForMs, type Schedule } from "./schedule.ts";

/** Most devices in a book, as in the passive view of HyParView for 10,000 members. */
export const bookSize = 30;
/** Entries that one side sends in an exchange. */
const exchanged = 4;
const maxGateways = 8;

export class PeerBook {
  readonly #rng: Rng;
  /** By `ADDRESS:PORT`, the one that has answered last at the end. */
  #gateways = new Map<string, DevicePeer>();
  readonly #devices = new Map<string, DevicePeer>();

  constructor(rng: Rng) {
    this.#rng = rng;
  }

  get size(): number {
    return this.#devices.size;
  }

  /** The gateway that has answered last is the first one. */
  gateways(): readonly DevicePeer[] {
    return [...this.#gateways.values()].reverse();
  }

  all(): readonly DevicePeer[] {
    return [...this.#gateways.values(), ...this.#devices.values()];
  }

  /** The devices that are awake now, in random order. */
  awake(now: number): readonly DevicePeer[] {
    return this.#shuffled([...this.#devices.values()].filter(({ schedule }) => awakeForMs(schedule!, now) > 0));
  }

  isGateway(address: string): boolean {
    return this.#gateways.has(address);
  }

  /** Whether a device is known to be awake now. */
  isAwake(address: string, now: number): boolean {
    const schedule = this.#devices.get(address)?.schedule;
    return schedule !== undefined && awakeForMs(schedule, now) > 0;
  }

  /** A gateway has answered. */
  onGateway(peer: DevicePeer): void {
    const address = formatEndpoint(peer.endpoint);
    setNewest(this.#gateways, address, { endpoint: peer.endpoint, schedule: undefined }, maxGateways);
    this.#devices.delete(address);
  }

  /** A peer that should be awake does not answer. The last gateway stays: a device without any must be set up anew. */
  onSilent(address: string): void {
    this.#devices.delete(address);
    if (this.#gateways.size > 1) this.#gateways.delete(address);
  }

  /** Some random entries for another device. */
  sample(): DevicePeer[] {
    return this.#shuffled([...this.#devices.values()]).slice(0, exchanged);
  }

  /**
   * Adds the entries of a message. Devices that are never awake together with this one are left out.
   * @param sent entries that the other side got, which are the first to be replaced
   */
  merge(received: readonly DevicePeer[], own: Schedule, sent: readonly DevicePeer[] = []): void {
    const replaceable = sent.map(({ endpoint }) => formatEndpoint(endpoint));
    for (const peer of received) {
      const address = formatEndpoint(peer.endpoint);
      if (peer.schedule === undefined) {
        // A gateway that has not answered this device yet is asked after the others.
        if (!this.#gateways.has(address) && this.#gateways.size < maxGateways)
          this.#gateways = new Map([[address, peer], ...this.#gateways]);
        continue;
      }
      if (this.#gateways.has(address) || !areAwakeTogether(own, peer.schedule)) continue;
      if (!this.#devices.has(address) && this.#devices.size >= bookSize) {
        const random = [...this.#devices.keys()][this.#rng.below(bookSize)]!;
        this.#devices.delete(replaceable.find((other) => this.#devices.has(other)) ?? random);
      }
      this.#devices.set(address, peer);
    }
  }

  #shuffled<T>(list: T[]): T[] {
    for (let i = list.length - 1; i > 0; i--) {
      const other = this.#rng.below(i + 1);
      [list[i], list[other]] = [list[other]!, list[i]!];
    }
    return list;
  }
}
