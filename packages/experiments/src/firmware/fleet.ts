/**
 * Distribution of a file to many devices that sleep most of the time: a simulation with the chunk selection of `packages/content`.
 * A sleeping device costs nothing but its memory, and no object is made for a transfer, so that one process holds 100,000 devices.
 *
 * - Each device is awake for a part of each period. The times are spread evenly, and a device knows those of its peers.
 * - Devices on mains power send chunks to others. Devices on battery only receive.
 * - A device receives one chunk at a time, and requests no chunk that cannot arrive before it or the sender goes to sleep.
 */

import type { Rng } from "@hearsay/core";
import { chooseChunk } from "@hearsay/features/files/protocol/choose-chunk";
import { addChunk, chunkSetBytes, hasChunk } from "@hearsay/features/files/protocol/chunk-set";
import { chunkBytesFor, chunkCount, chunkLength } from "@hearsay/features/files/protocol/manifest";
import { WakeQueue } from "@hearsay/sim/world/wake-queue";
import { exchanged, PeerBooks } from "./peer-books.ts";
import { Publisher } from "./publisher.ts";

export interface FleetOptions {
  readonly devices: number;
  /** Size of the file: bytes. */
  readonly size: number;
  readonly periodMs: number;
  readonly awakeMs: number;
  /** Share of the devices on mains power. */
  readonly powered: number;
  /** Share of the devices that are replaced by new ones in an hour. */
  readonly churn: number;
  /** Share of lost packets. */
  readonly loss: number;
  /** Speed of a device's link in each direction: bytes a second. */
  readonly linkBytes: number;
  /** The same for the publisher. */
  readonly publisherBytes: number;
}

/** Peers whose chunks a device compares before a request. */
const maxLinks = 8;
/** Longest queue of requests at a sender. Beyond it, the sender refuses: ms. */
const maxWaitMs = 8000;
/** Time until a device looks again for a peer with a missing chunk: ms. */
const retryMs = 3000;
/** Peers that a device contacts when it wakes up. */
const contacts = 3;
/** Time from a request to the first byte: ms. */
const roundTripMs = 100;
/** Data in a packet, and the headers of IP and TCP. */
const segmentBytes = 1460;
const headerBytes = 40;
/** A have-map with its question, headers included: bytes. */
const mapBytes = 150;
/** A device's report to the publisher, headers included: bytes. */
const reportBytes = 100;
/** One side of an exchange of peers, with the newest notice: bytes. */
const exchangeBytes = 100 + 24 * exchanged;

export class Fleet {
  readonly #options: FleetOptions;
  readonly #rng: Rng;
  readonly #chunkBytes: number;
  readonly chunks: number;
  /** Time that a full chunk, and the whole file, take on a device's link: ms. */
  readonly chunkMs: number;
  readonly fileMs: number;
  /** Bytes on the network for each byte of the file. */
  readonly #overhead: number;
  /** By device: its id, which changes when the device is replaced. */
  readonly #ids: Int32Array;
  readonly #isPowered: Uint8Array;
  readonly #maps: readonly Uint8Array[];
  readonly #missing: Uint16Array;
  /** The chunk that the device receives; -1 for none. */
  readonly #arriving: Int32Array;
  /** The time until which the device sends the chunks that were requested of it. */
  readonly #busyUntil: Float64Array;
  readonly #books: PeerBooks;
  /** The newest notice that the device knows: 0 for none. */
  readonly #notices: Uint16Array;
  /** By device: bytes on the network. */
  readonly received: Float64Array;
  readonly sent: Float64Array;
  readonly #wakes = new WakeQueue();
  readonly #copies: Uint16Array;
  readonly #none: Uint8Array;
  readonly publisher: Publisher;
  readonly #act: (device: number) => boolean;
  #notice = 0;
  /** Wake-ups since the start. Device `i` wakes up at `i / devices` of each period. */
  #woken = 0;
  now = 0;
  /** Devices that have the file. */
  complete = 0;
  /** Chunks that devices have received. */
  arrived = 0;
  replaced = 0;
  events = 0;

  /** @param act called whenever a device that is awake does something; returns whether the device wants the file */
  constructor(options: FleetOptions, rng: Rng, act: (device: number) => boolean) {
    const { devices, size, powered, loss, linkBytes } = options;
    // Mathis, Semke, Mahdavi, Ott 1997: "The Macroscopic Behavior of the TCP Congestion Avoidance Algorithm", equation 3.
    const tcpBytes = (1000 * segmentBytes * Math.sqrt(1.5 / loss)) / roundTripMs;
    this.#options = options;
    this.#rng = rng;
    this.#act = act;
    this.#chunkBytes = chunkBytesFor(size);
    this.chunks = chunkCount({ size, chunkBytes: this.#chunkBytes });
    this.#overhead = (1 + headerBytes / segmentBytes) / (1 - loss);
    this.chunkMs = (1000 * this.#chunkBytes * this.#overhead) / Math.min(linkBytes, tcpBytes);
    this.fileMs = (this.chunkMs * size) / this.#chunkBytes;
    this.#ids = Int32Array.from({ length: devices }, (_, i) => i);
    this.#isPowered = Uint8Array.from({ length: devices }, () => (rng.float() < powered ? 1 : 0));
    const rowBytes = chunkSetBytes(this.chunks);
    const rows = new Uint8Array(devices * rowBytes);
    this.#maps = Array.from({ length: devices }, (_, i) => rows.subarray(i * rowBytes, (i + 1) * rowBytes));
    this.#missing = new Uint16Array(devices).fill(this.chunks);
    this.#arriving = new Int32Array(devices).fill(-1);
    this.#busyUntil = new Float64Array(devices);
    this.#books = new PeerBooks(this.#ids, rng);
    this.#notices = new Uint16Array(devices);
    this.received = new Float64Array(devices);
    this.sent = new Float64Array(devices);
    this.#copies = new Uint16Array(8 * rowBytes);
    this.#none = new Uint8Array(rowBytes);
    this.publisher = new Publisher(this.chunks, options.periodMs);
    for (let i = 0; i < devices; i++) this.#fillBook(i);
  }

  isPowered(device: number): boolean {
    return this.#isPowered[device] === 1;
  }

  isComplete(device: number): boolean {
    return this.#missing[device] === 0;
  }

  /** The newest notice that the device knows. */
  noticeOf(device: number): number {
    return this.#notices[device]!;
  }

  /** Changes with each replacement of the device. */
  idOf(device: number): number {
    return this.#ids[device]!;
  }

  /** The device sends a small report to the publisher. Returns whether it arrives. */
  report(device: number): boolean {
    this.sent[device]! += reportBytes;
    this.publisher.receivedBytes += reportBytes;
    return this.#rng.float() >= this.#options.loss;
  }

  /** The publisher has something new to tell, and tells some devices that are awake. The others learn of it from their peers. */
  announce(): void {
    this.#notice++;
    const { devices } = this.#options;
    const awake = Math.max(1, Math.floor(devices * this.#awakeShare));
    const newest = this.#woken % devices;
    for (let i = 0; i < 10; i++) {
      this.#learn((newest + devices - 1 - this.#rng.below(awake)) % devices, this.#notice);
    }
  }

  run(ms: number): void {
    const end = this.now + ms;
    const { devices, periodMs } = this.#options;
    for (;;) {
      const wakeAt = (this.#woken * periodMs) / devices;
      const eventAt = this.#wakes.time;
      if (Math.min(wakeAt, eventAt) > end) break;
      this.events++;
      if (wakeAt <= eventAt) {
        this.now = wakeAt;
        this.#wake(this.#woken++ % devices);
      } else {
        this.now = eventAt;
        const device = this.#wakes.node;
        this.#wakes.set(device, Number.POSITIVE_INFINITY, 0);
        if (this.#arriving[device]! >= 0) this.#receive(device);
        if (this.#isAwake(device)) this.#continue(device);
      }
    }
    this.now = end;
  }

  get #awakeShare(): number {
    return this.#options.awakeMs / this.#options.periodMs;
  }

  /** Time at which the device went or will go to sleep after its latest wake-up. */
  #sleepsAt(device: number): number {
    const { devices, periodMs, awakeMs } = this.#options;
    const latest = this.#woken - 1;
    // Whole numbers, because a rounding error would make a device miss its wake-up.
    const number = latest - ((latest - device + devices) % devices);
    return (number * periodMs) / devices + awakeMs;
  }

  #isAwake(device: number): boolean {
    return this.#sleepsAt(device) > this.now;
  }

  #wake(device: number): void {
    const { churn, periodMs } = this.#options;
    if (this.#rng.float() < (churn * periodMs) / 3_600_000) this.#replace(device);
    let left = contacts;
    for (let i = 0; i < 4 * contacts && left > 0 && this.#books.size(device) > 0; i++) {
      const peer = this.#reach(device, this.#books.at(device, this.#rng.below(this.#books.size(device))));
      if (peer < 0) continue;
      left--;
      this.#contact(device, peer);
    }
    // A device that finds no peer asks the publisher.
    if (left === contacts && this.report(device)) this.#learn(device, this.#notice);
    this.#continue(device);
  }

  #continue(device: number): void {
    if (this.#act(device) && this.#missing[device]! > 0 && this.#arriving[device]! < 0) this.#request(device);
  }

  /** The index of a peer that answers; -1 if it sleeps, or no longer exists, which the device then notes. */
  #reach(device: number, id: number): number {
    const peer = id % this.#options.devices;
    if (!this.#isAwake(peer)) return -1;
    if (this.#ids[peer] === id) return peer;
    this.#books.remove(device, id);
    return -1;
  }

  /** Two devices tell each other the newest notice, and some peers. */
  #contact(a: number, b: number): void {
    this.#count(a, b, exchangeBytes);
    this.#count(b, a, exchangeBytes);
    // The question or the answer is lost.
    if (this.#rng.float() >= (1 - this.#options.loss) ** 2) return;
    this.#learn(a, this.#notices[b]!);
    this.#learn(b, this.#notices[a]!);
    this.#books.exchange(a, b, this.#accepts);
  }

  /** A device learns of a notice, and acts on it a moment later. */
  #learn(device: number, notice: number): void {
    if (notice <= this.#notices[device]!) return;
    this.#notices[device] = notice;
    if (this.#arriving[device]! < 0) this.#wakes.set(device, this.now + roundTripMs, device);
  }

  /** Devices remember only peers that send chunks and are awake at the same time for a while. */
  readonly #accepts = (device: number, id: number): boolean => {
    const { devices } = this.#options;
    const peer = id % devices;
    if (this.#isPowered[peer] === 0) return false;
    const apart = Math.abs(device - peer);
    return Math.min(apart, devices - apart) < devices * this.#awakeShare;
  };

  /** A new device gets its first peers from a registry. */
  #fillBook(device: number): void {
    const { devices } = this.#options;
    const reach = Math.floor(devices * this.#awakeShare);
    for (let i = 0; i < 20 * reach && !this.#books.isFull(device); i++) {
      const peer = (device + devices - reach + this.#rng.below(2 * reach + 1)) % devices;
      if (peer !== device && this.#accepts(device, this.#ids[peer]!)) this.#books.add(device, this.#ids[peer]!);
    }
  }

  #replace(device: number): void {
    if (this.#missing[device] === 0) this.complete--;
    this.replaced++;
    this.#ids[device]! += this.#options.devices;
    this.#maps[device]!.fill(0);
    this.#missing[device] = this.chunks;
    this.#notices[device] = 0;
    this.received[device] = 0;
    this.sent[device] = 0;
    this.#books.clear(device);
    this.#fillBook(device);
  }

  /** Requests the next chunk from the peer that can send it first. */
  #request(device: number): void {
    const own = this.#maps[device]!;
    const sleepsAt = this.#sleepsAt(device);
    this.#copies.fill(0);
    const size = this.#books.size(device);
    const start = this.#rng.below(size);
    let links = 0;
    let isOffered = false;
    let best = -1;
    let bestAt = this.now + maxWaitMs;
    for (let i = 0; i < size && links < maxLinks; i++) {
      const id = this.#books.at(device, (start + i) % size);
      const peer = id % this.#options.devices;
      if (this.#ids[peer] !== id || !this.#isAwake(peer)) continue;
      links++;
      this.#count(peer, device, mapBytes);
      if (!this.#compare(own, this.#maps[peer]!)) continue;
      isOffered = true;
      const startsAt = Math.max(this.now, this.#busyUntil[peer]!);
      if (startsAt >= bestAt || startsAt + this.chunkMs + roundTripMs > Math.min(sleepsAt, this.#sleepsAt(peer)))
        continue;
      best = peer;
      bestAt = startsAt;
    }
    if (best >= 0) {
      const chunk = chooseChunk(own, this.#none, this.#maps[best]!, this.#copies, this.#rng);
      const ms = (this.chunkMs * this.#bytesOf(chunk)) / this.#chunkBytes;
      this.#busyUntil[best] = bestAt + ms;
      this.sent[best]! += this.#bytesOf(chunk) * this.#overhead;
      this.#arriving[device] = chunk;
      this.#wakes.set(device, bestAt + ms + roundTripMs, device);
      return;
    }
    // Only devices that pass chunks on ask the publisher, and those that know no other device.
    const mayAsk = !isOffered && (this.#isPowered[device] === 1 || links === 0);
    if (mayAsk && this.#requestFromPublisher(device, sleepsAt)) return;
    const retryAt = this.now + this.#rng.jitter(retryMs, 0.5);
    if (retryAt + this.chunkMs < sleepsAt) this.#wakes.set(device, retryAt, device);
  }

  /** Returns whether the publisher sends a chunk. */
  #requestFromPublisher(device: number, sleepsAt: number): boolean {
    const { publisherBytes } = this.#options;
    const own = this.#maps[device]!;
    const chunk = this.publisher.offer(own, this.now, this.#rng);
    if (chunk < 0) return false;
    const bytes = this.#bytesOf(chunk) * this.#overhead;
    const startsAt = Math.max(this.now, this.publisher.busyUntil);
    const endsAt = Math.max(startsAt + (1000 * bytes) / publisherBytes, this.now + this.chunkMs) + roundTripMs;
    if (endsAt > sleepsAt) return false;
    this.publisher.give(chunk, bytes, this.now, startsAt + (1000 * bytes) / publisherBytes);
    this.#arriving[device] = chunk;
    this.#wakes.set(device, endsAt, device);
    return true;
  }

  /** Adds the chunks of a peer to the known copies. Returns whether one of them is missing in `own`. */
  #compare(own: Uint8Array, map: Uint8Array): boolean {
    let isUseful = false;
    for (let byte = 0; byte < map.length; byte++) {
      let bits = map[byte]!;
      if ((bits & ~own[byte]!) !== 0) isUseful = true;
      for (; bits !== 0; bits &= bits - 1) this.#copies[8 * byte + 31 - Math.clz32(bits & -bits)]!++;
    }
    return isUseful;
  }

  #receive(device: number): void {
    const chunk = this.#arriving[device]!;
    this.#arriving[device] = -1;
    this.received[device]! += this.#bytesOf(chunk) * this.#overhead;
    const map = this.#maps[device]!;
    if (hasChunk(map, chunk)) return;
    addChunk(map, chunk);
    this.arrived++;
    if (--this.#missing[device]! === 0) this.complete++;
  }

  #count(from: number, to: number, bytes: number): void {
    this.sent[from]! += bytes;
    this.received[to]! += bytes;
  }

  #bytesOf(chunk: number): number {
    return chunkLength({ size: this.#options.size, chunkBytes: this.#chunkBytes }, chunk);
  }
}
