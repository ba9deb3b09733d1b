/**
 * The peers that each device of a fleet knows: partial views without open links, because devices sleep most of the time. Devices
 * exchange entries as in a shuffle of HyParView. All views lie in one array, so that 100,000 of them take 12 MB.
 */
import type { Rng } from "@hearsay/core";

/** Most peers of a device, as in the passive view of HyParView for 10,000 members. */
const bookSize = 30;
/** Entries that one side sends in an exchange, besides itself. */
export const exchanged = 4;

export class PeerBooks {
  readonly #peers: Int32Array;
  readonly #lengths: Uint8Array;
  readonly #ids: Int32Array;
  readonly #rng: Rng;
  readonly #fromA = new Int32Array(exchanged + 1);
  readonly #fromB = new Int32Array(exchanged + 1);

  /** @param ids the id of each device, as it stands in the books of others */
  constructor(ids: Int32Array, rng: Rng) {
    this.#ids = ids;
    this.#peers = new Int32Array(ids.length * bookSize);
    this.#lengths = new Uint8Array(ids.length);
    this.#rng = rng;
  }

  size(device: number): number {
    return this.#lengths[device]!;
  }

  isFull(device: number): boolean {
    return this.#lengths[device] === bookSize;
  }

  at(device: number, index: number): number {
    return this.#peers[device * bookSize + index]!;
  }

  clear(device: number): void {
    this.#lengths[device] = 0;
  }

  has(device: number, peer: number): boolean {
    return this.#find(device, peer) >= 0;
  }

  /** Adds a peer, in place of a random one if the book is full. */
  add(device: number, peer: number): void {
    if (this.has(device, peer)) return;
    const length = this.#lengths[device]!;
    const at = length < bookSize ? length : this.#rng.below(bookSize);
    if (length < bookSize) this.#lengths[device] = length + 1;
    this.#peers[device * bookSize + at] = peer;
  }

  remove(device: number, peer: number): void {
    const at = this.#find(device, peer);
    if (at < 0) return;
    const last = device * bookSize + --this.#lengths[device]!;
    this.#peers[at] = this.#peers[last]!;
  }

  /**
   * Two devices send each other some random entries.
   * @param accepts whether a peer can be of use to a device
   */
  exchange(a: number, b: number, accepts: (device: number, peer: number) => boolean): void {
    const countA = this.#sample(a, this.#fromA);
    const countB = this.#sample(b, this.#fromB);
    this.#merge(a, this.#fromB, countB, this.#fromA, countA, accepts);
    this.#merge(b, this.#fromA, countA, this.#fromB, countB, accepts);
  }

  /** Writes the device itself and some of its entries. Returns their number. */
  #sample(device: number, into: Int32Array): number {
    into[0] = this.#ids[device]!;
    const length = this.#lengths[device]!;
    const count = Math.min(exchanged, length);
    const start = this.#rng.below(length);
    for (let i = 0; i < count; i++) into[i + 1] = this.at(device, (start + i) % length);
    return count + 1;
  }

  /** The entries that were sent to the other side are the first to be replaced. */
  #merge(
    device: number,
    received: Int32Array,
    count: number,
    sent: Int32Array,
    sentCount: number,
    accepts: (device: number, peer: number) => boolean,
  ): void {
    let next = 1;
    for (let i = 0; i < count; i++) {
      const peer = received[i]!;
      if (peer === this.#ids[device] || !accepts(device, peer) || this.has(device, peer)) continue;
      while (this.isFull(device) && next < sentCount) this.remove(device, sent[next++]!);
      this.add(device, peer);
    }
  }

  #find(device: number, peer: number): number {
    const start = device * bookSize;
    const end = start + this.#lengths[device]!;
    for (let at = start; at < end; at++) if (this.#peers[at] === peer) return at;
    return -1;
  }
}
