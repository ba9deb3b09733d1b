/**
 * Distribution of a file to many devices that sleep most of the time: a model of `fleet/devices` with its chunk selection. A sleeping
 * device costs nothing but its memory, and no object is made for a transfer, so that one process holds 100,000 devices.
 * `tests/rollouts/firmware-model.full.test.ts` holds the model against real devices.
 *
 * - Each device is awake for a part of each period, and then checks in at the gateway. The times are spread evenly.
 * - Devices on mains power send the chunks that they have. A device knows which of them are awake.
 * - The gateway sends only chunks that none of these has: each once a minute, and any to a device that gets none from others.
 */

import type { Rng } from "@hearsay/core";
import { chooseChunk } from "@hearsay/fleet/files/protocol/choose-chunk";
import { addChunk, allChunks, chunkSetBytes, deleteChunk } from "@hearsay/fleet/files/protocol/chunk-set";
import { chunkBytesFor, chunkCount, chunkLength } from "@hearsay/fleet/files/protocol/manifest";
import { defaultUploads } from "@hearsay/fleet/files/protocol/upload-slots";
import { WakeQueue } from "@hearsay/sim/world/wake-queue";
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

/** Requests that a device has open at the same time. */
const slots = 2;
/** Peers whose chunks a device compares before a request, and the most that it asks. Both are fitted to real devices. */
const maxLinks = 12;
const maxAsked = 7;
/** Time until a device that has found no chunk asks its peers again: ms. */
const retryMs = 3000;
/** Longest time without a chunk from another device until the gateway sends any chunk: ms. */
const longestStarvationTimeoutMs = 10_000;
const roundTripMs = 100;
/** Data in a packet, and the headers of IP and TCP. */
const segmentBytes = 1460;
const headerBytes = 40;
/** Mean sizes on the network, fitted to real devices, with the packets that open and close the connection: bytes. */
const checkIn = { request: 340, reply: 420 };
const question = { request: 290, reply: 450 };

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
  /** By device: the chunks that it has, and those that are on their way to it. */
  readonly #maps: readonly Uint8Array[];
  readonly #requested: readonly Uint8Array[];
  readonly #missing: Uint16Array;
  /** By slot: the chunk that is on its way, or -1, and whether another device sends it. */
  readonly #arriving: Int32Array;
  readonly #isFromPeer: Uint8Array;
  /** By device: the times until which its link sends and receives, and of its wake-up or its last chunk from another device. */
  readonly #sendsUntil: Float64Array;
  readonly #receivesUntil: Float64Array;
  readonly #fedAt: Float64Array;
  /** The devices on mains power that have or fetch the file, in the order of their wake-ups. Those that sleep are removed late. */
  readonly #senders: number[] = [];
  /** The last two wake-ups of devices on mains power: ms. */
  #poweredWakeUps = [Number.NEGATIVE_INFINITY, Number.NEGATIVE_INFINITY];
  /** By device: bytes on the network. */
  readonly received: Float64Array;
  readonly sent: Float64Array;
  /** By slot: the arrival of its chunk, or its next attempt. */
  readonly #wakes = new WakeQueue();
  readonly #copies: Uint16Array;
  /** The chunks that the requesting device has or expects; and the same together with the chunks of its peers. */
  readonly #known: Uint8Array;
  readonly #all: Uint8Array;
  readonly publisher: Publisher;
  readonly #act: (device: number) => boolean;
  /** Wake-ups since the start. Device `i` wakes up at `i / devices` of each period. */
  #woken = 0;
  now = 0;
  /** Devices that have the file. */
  complete = 0;
  /** Chunks that devices have received. */
  arrived = 0;
  replaced = 0;
  events = 0;

  /** @param act called when a device has checked in, and when its file is complete; returns whether the device wants the file */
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
    const rowsOf = (all: Uint8Array) =>
      Array.from({ length: devices }, (_, i) => all.subarray(i * rowBytes, (i + 1) * rowBytes));
    this.#maps = rowsOf(new Uint8Array(devices * rowBytes));
    this.#requested = rowsOf(new Uint8Array(devices * rowBytes));
    this.#missing = new Uint16Array(devices).fill(this.chunks);
    this.#arriving = new Int32Array(slots * devices).fill(-1);
    this.#isFromPeer = new Uint8Array(slots * devices);
    this.#sendsUntil = new Float64Array(devices);
    this.#receivesUntil = new Float64Array(devices);
    this.#fedAt = new Float64Array(devices);
    this.received = new Float64Array(devices);
    this.sent = new Float64Array(devices);
    this.#copies = new Uint16Array(8 * rowBytes);
    this.#known = new Uint8Array(rowBytes);
    this.#all = allChunks(this.chunks);
    this.publisher = new Publisher(this.chunks, this.#chunkBytes, options.awakeMs);
  }

  isPowered(device: number): boolean {
    return this.#isPowered[device] === 1;
  }

  isComplete(device: number): boolean {
    return this.#missing[device] === 0;
  }

  /** Changes with each replacement of the device. */
  idOf(device: number): number {
    return this.#ids[device]!;
  }

  /** The device sends its report to the gateway, and receives its orders. */
  checkIn(device: number): void {
    this.#count(device, -1, checkIn);
  }

  run(ms: number): void {
    const end = this.now + ms;
    const { devices, periodMs } = this.#options;
    for (;;) {
      const wakeAt = (this.#woken * periodMs) / devices;
      const eventAt = this.#wakes.time;
      if (Math.min(wakeAt, eventAt) > end) break;
      this.events++;
      this.now = Math.min(wakeAt, eventAt);
      if (wakeAt <= eventAt) this.#wake(this.#woken++ % devices);
      else this.#continue(this.#wakes.node);
    }
    this.now = end;
  }

  #isAwake(device: number): boolean {
    const { devices, periodMs, awakeMs } = this.#options;
    const latest = this.#woken - 1;
    // Whole numbers, because a rounding error would make a device miss its wake-up.
    const number = latest - ((latest - device + devices) % devices);
    return (number * periodMs) / devices + awakeMs > this.now;
  }

  #wake(device: number): void {
    const { churn, periodMs } = this.#options;
    if (this.#senders[0] === device) this.#senders.shift();
    if (this.#rng.float() < (churn * periodMs) / 3_600_000) this.#replace(device);
    this.checkIn(device);
    this.#fedAt[device] = this.now;
    const fetches = this.#act(device) && !this.isComplete(device);
    if (fetches) this.#count(device, -1, question);
    if (this.isPowered(device)) {
      this.#poweredWakeUps = [this.#poweredWakeUps[1]!, this.now];
      if (fetches || this.#missing[device]! < this.chunks) this.#senders.push(device);
    }
    for (let slot = slots * device; slot < slots * (device + 1); slot++) {
      // The check-in, the manifest and the first maps come first.
      if (this.#arriving[slot]! < 0) this.#wakes.set(slot, fetches ? this.now + 8 * roundTripMs : Infinity, slot);
    }
  }

  #replace(device: number): void {
    if (this.isComplete(device)) this.complete--;
    this.replaced++;
    this.#ids[device]! += this.#options.devices;
    this.#maps[device]!.fill(0);
    this.#requested[device]!.fill(0);
    this.#arriving.fill(-1, slots * device, slots * (device + 1));
    this.#missing[device] = this.chunks;
    this.received[device] = 0;
    this.sent[device] = 0;
  }

  /** A chunk that is on its way when the time awake ends still arrives. */
  #continue(slot: number): void {
    const device = Math.floor(slot / slots);
    const chunk = this.#arriving[slot]!;
    this.#wakes.set(slot, Number.POSITIVE_INFINITY, 0);
    if (chunk >= 0) {
      this.#arriving[slot] = -1;
      if (this.#isFromPeer[slot]) this.#fedAt[device] = this.now;
      deleteChunk(this.#requested[device]!, chunk);
      addChunk(this.#maps[device]!, chunk);
      this.arrived++;
      if (--this.#missing[device]! === 0) this.complete++;
    }
    if (!this.#isAwake(device)) return;
    if (!this.isComplete(device)) this.#request(device, slot);
    else if (chunk >= 0) this.#act(device);
  }

  /** Requests the rarest chunk of a random peer that has a missing one, or a chunk from the gateway, or tries again later. */
  #request(device: number, slot: number): void {
    const senders = this.#senders;
    const own = this.#maps[device]!;
    const requested = this.#requested[device]!;
    while (senders.length > 0 && !this.#isAwake(senders[0]!)) senders.shift();
    this.#copies.fill(0);
    for (let byte = 0; byte < own.length; byte++) this.#known[byte] = own[byte]! | requested[byte]!;
    const start = this.#rng.below(senders.length);
    let chosen = -1;
    for (let i = 0; i < Math.min(senders.length, maxLinks); i++) {
      const peer = senders[(start + i) % senders.length]!;
      if (peer === device) continue;
      const isUseful = this.#compare(own, requested, this.#maps[peer]!);
      if (chosen >= 0) continue;
      if (i < maxAsked) this.#count(device, peer, question);
      if (isUseful && this.#sendsUntil[peer]! - this.now < (defaultUploads - 1) * this.chunkMs) chosen = peer;
    }
    const chunk =
      chosen >= 0
        ? chooseChunk(own, requested, this.#maps[chosen]!, this.#copies, this.#rng)
        : this.#askPublisher(device);
    if (chunk >= 0) this.#transfer(chunk, chosen, device, slot);
    else this.#wakes.set(slot, this.now + this.#rng.jitter(retryMs, 0.5), slot);
  }

  /** The chunk that the gateway sends, or -1. */
  #askPublisher(device: number): number {
    const { awakeMs } = this.#options;
    const { publisher, now } = this;
    const isPowered = this.isPowered(device);
    // This device may be the last one that woke up.
    const isAlone = now - this.#poweredWakeUps[isPowered ? 0 : 1]! > awakeMs;
    const isStarving = isAlone || now - this.#fedAt[device]! > Math.min(longestStarvationTimeoutMs, awakeMs / 4);
    const known = this.#known;
    let chunk = -1;
    if (isStarving) chunk = chooseChunk(known, known, this.#all, this.#copies, this.#rng);
    else if (isPowered) chunk = publisher.offer(known, now, this.#rng);
    if (chunk < 0) return -1;
    this.#count(device, -1, question);
    if (!publisher.isFree(device, now)) return -1;
    if (isPowered) publisher.source.onSent(chunk, now);
    return chunk;
  }

  /** @param from -1: the gateway */
  #transfer(chunk: number, from: number, to: number, slot: number): void {
    const { size, linkBytes, publisherBytes } = this.#options;
    const share = chunkLength({ size, chunkBytes: this.#chunkBytes }, chunk) / this.#chunkBytes;
    const bytes = share * this.#chunkBytes * this.#overhead;
    const { publisher } = this;
    // Connecting, and the way of the request.
    const startsAt = this.now + 1.5 * roundTripMs;
    const after = (busyUntil: number, speed: number) => Math.max(startsAt, busyUntil) + (1000 * bytes) / speed;
    const sentAt = from < 0 ? after(publisher.busyUntil, publisherBytes) : after(this.#sendsUntil[from]!, linkBytes);
    this.#receivesUntil[to] = after(this.#receivesUntil[to]!, linkBytes);
    const arrivesAt = Math.max(sentAt, this.#receivesUntil[to]!, startsAt + share * this.chunkMs) + roundTripMs / 2;
    if (from < 0) {
      publisher.busyUntil = sentAt;
      publisher.give(to, bytes, this.now, arrivesAt);
    } else {
      this.#sendsUntil[from] = sentAt;
      this.sent[from]! += bytes;
    }
    this.received[to]! += bytes;
    addChunk(this.#requested[to]!, chunk);
    this.#arriving[slot] = chunk;
    this.#isFromPeer[slot] = from < 0 ? 0 : 1;
    this.#wakes.set(slot, arrivesAt, slot);
  }

  /** Adds the chunks of a peer to the known ones. Returns whether one of them is neither in `own` nor in `requested`. */
  #compare(own: Uint8Array, requested: Uint8Array, map: Uint8Array): boolean {
    let isUseful = false;
    for (let byte = 0; byte < map.length; byte++) {
      let bits = map[byte]! & ~own[byte]! & ~requested[byte]!;
      if (bits !== 0) isUseful = true;
      this.#known[byte]! |= bits;
      for (; bits !== 0; bits &= bits - 1) this.#copies[8 * byte + 31 - Math.clz32(bits & -bits)]!++;
    }
    return isUseful;
  }

  /** Counts a request and its reply. @param peer -1: the gateway */
  #count(device: number, peer: number, { request, reply }: typeof question): void {
    this.sent[device]! += request;
    this.received[device]! += reply;
    if (peer < 0) {
      this.publisher.receivedBytes += request;
      this.publisher.sentBytes += reply;
    } else {
      this.received[peer]! += request;
      this.sent[peer]! += reply;
    }
  }
}
