/**
 * Sends recent writes ahead of messages, and applies those of peers (`model/ahead.ts`). For each connection it remembers how far the
 * writes of each writer have been carried. A member that passes a message on does the same with the writes that came ahead of it.
 */
import { AheadKind, aheadType, type Lateness, type PacketSource } from "@hearsay/core";
import { FixedWriter } from "@hearsay/wire";
import type { ConnectionTable } from "../connections/connection-table.ts";
import type { LinkTable } from "../links/link-table.ts";
import { type AheadData, type Mark, promisedBytes, recentMs, type WritesAhead } from "../model/ahead.ts";
import { maxLeadingBytes } from "../model/contract.ts";
import type { Extension, ZoneScope } from "../model/extension.ts";
import type { CapablePeer, CapablePeers } from "../peers/capable-peers.ts";
import { measuredBytes, NodeBudget, PeerBudget } from "./budget.ts";
import {
  type AheadWrites,
  ackKind,
  ackRequestKind,
  decodeAheadPacket,
  decodeAheadWrites,
  encodeAheadHead,
} from "./messages.ts";

const types = [aheadType];
const ackRequest = Uint8Array.of(aheadType, ackRequestKind);
/** A receiver ignores the bytes after a request for an acknowledgement. */
const padding = new Uint8Array(measuredBytes);
/** The bytes of a packet in addition to its writes and its message, and the bytes of the length of each block of writes. */
const packetHeadBytes = 3;
const lengthBytes = 2;
/**
 * A process that is later than this cannot tell a thin link from its own delay: ms. The value is the time from which a frame counts as
 * trickling (`connection-table.ts`).
 */
const punctualMs = 20;

export interface AheadHost {
  readonly name: string;
  readonly now: number;
  readonly peers: CapablePeers;
  readonly connections: ConnectionTable;
  readonly lateness: Lateness;
  readonly links: LinkTable;
  readonly emit: ZoneScope["emit"];
  readonly maxBytes: number;
  readonly traffic: ZoneScope["traffic"];
  /** Only reads Serf, so it leaves a call of `runFrames` as it is. */
  roundTripMs(name: string): number;
  /** Turns a call of `runFrames` into a call for all extensions. */
  widen(): void;
  /** Brings `lateness` up to date. */
  noteStall(): void;
  /** Handles the message of a packet, whose envelope is open. */
  dispatch(from: CapablePeer, body: Uint8Array, source: PacketSource | undefined, now: number): void;
}

/** A kind of data with writes to send. */
interface Due {
  readonly data: AheadData;
  readonly latest: Mark;
}

/** By kind of data: the latest write of one writer that a connection has carried. */
type Carried = (Mark | undefined)[];

type Block = readonly [head: Uint8Array, message: Uint8Array];

export class Ahead implements Extension, WritesAhead {
  readonly types = types;
  readonly frameTypes = types;
  readonly mayDetour = true;
  readonly #host: AheadHost;
  readonly #data: AheadData[] = [];
  /** By peer, and by writer. */
  readonly #carried = new Map<string, Map<string, Carried>>();
  /** By peer. A budget describes the link, so it outlasts a connection. */
  readonly #budgets = new Map<string, PeerBudget>();
  #nodeBudget: NodeBudget | undefined;
  #sweepAt = 0;

  constructor(host: AheadHost) {
    this.#host = host;
  }

  add(data: AheadData): void {
    this.#data.push(data);
  }

  precede(to: string, writer = this.#host.name): void {
    const known = this.#carried.get(to);
    const carried = known?.get(writer);
    const due = this.#due(writer, carried);
    if (due === undefined || writer === to || !(known || this.#isPeer(to))) return;
    const { connections, peers, now } = this.#host;
    const budget = this.#budgetOf(to);
    let room = budget.room(now);
    let burstBytes = 0;
    let isCut = false;
    const marks = carried ?? [];
    if (carried === undefined) this.#carried.set(to, (known ?? new Map()).set(writer, marks));
    for (const one of due) {
      const { data, latest } = one;
      const { block, isWhole } = this.#pack(
        one,
        writer,
        marks[data.kind],
        peers.find(to)!,
        Math.min(room, maxLeadingBytes),
      );
      if (block && !this.#send(to, block)) break;
      // If nothing has fitted, a later message may find more budget.
      if (block || isWhole) marks[data.kind] = latest;
      isCut ||= !isWhole && room < maxLeadingBytes && sizeOf(block) < promisedBytes;
      burstBytes += sizeOf(block);
      room -= sizeOf(block);
    }
    if (isCut) this.#host.emit({ type: "writes-overtaken", name: to });
    const isPadded = isCut && room >= padding.length && budget.needsSample(now);
    const needsAck = budget.spend(burstBytes + (isPadded ? padding.length : 0), connections.isOpen(to), now);
    if (needsAck && !connections.sendLeading(to, isPadded ? [ackRequest, padding] : [ackRequest])) budget.onLoss();
  }

  #send(to: string, block: Block): boolean {
    const { connections, traffic } = this.#host;
    if (!connections.sendLeading(to, block)) return false;
    traffic.packetsSent++;
    traffic.bytesSent += sizeOf(block);
    return true;
  }

  /** Packets can be lost or reordered, so each one repeats the recent writes. */
  wrap(to: string, writer: string, message: Uint8Array) {
    const due = this.#due(writer, undefined);
    if (due === undefined || writer === to || !this.#isPeer(to)) return { bytes: message, isWhole: true };
    const { peers, maxBytes } = this.#host;
    const packet = new FixedWriter(maxBytes).u8(aheadType);
    const space = maxBytes - packetHeadBytes - message.length;
    let room = space;
    let isWhole = true;
    for (const one of due) {
      const packed = this.#pack(one, writer, undefined, peers.find(to)!, room - lengthBytes);
      const size = sizeOf(packed.block);
      const fits = lengthBytes + size <= room;
      isWhole &&= packed.isWhole && fits;
      if (packed.block === undefined || !fits) continue;
      packet.u16(size).bytes(packed.block[0]).bytes(packed.block[1]);
      room -= lengthBytes + size;
    }
    return { bytes: room === space ? message : packet.u16(0).bytes(message).finish(), isWhole };
  }

  /** The data with recent writes that were not carried, the latest first. Undefined if there are none. */
  #due(writer: string, carried: Carried | undefined): Due[] | undefined {
    let due: Due[] | undefined;
    for (const data of this.#data) {
      const latest = data.latest(writer, this.#host.now);
      if (latest === undefined || latest === carried?.[data.kind]) continue;
      due ??= [];
      due.push({ data, latest });
    }
    return due?.sort((a, b) => b.latest.at - a.latest.at);
  }

  #pack({ data, latest }: Due, writer: string, after: Mark | undefined, to: CapablePeer, bytes: number) {
    const { name, now } = this.#host;
    const ageMs = Math.max(0, Math.ceil(now - latest.at));
    const head = encodeAheadHead({ kind: data.kind, ageMs, writer: writer === name ? "" : writer });
    const { message, isWhole } = data.pack(writer, after, to, bytes - head.length, now);
    return { block: message && ([head, message] as const), isWhole };
  }

  /** A peer that counts as failed still gets the packets that it asks for. */
  #isPeer(name: string): boolean {
    return this.#host.peers.find(name) !== undefined;
  }

  #budgetOf(name: string): PeerBudget {
    let budget = this.#budgets.get(name);
    if (budget === undefined) {
      this.#nodeBudget ??= new NodeBudget(this.#host.links);
      budget = new PeerBudget(this.#nodeBudget, this.#host.links.to(this.#host.peers.find(name)!.endpoint));
      this.#budgets.set(name, budget);
      const probedMs = this.#host.roundTripMs(name);
      if (probedMs > 0 && !budget.link.isProbed) budget.link.onRoundTrip(probedMs, this.#host.now);
      budget.link.isProbed ||= probedMs > 0;
    }
    return budget;
  }

  onFrame(from: CapablePeer, body: Uint8Array, now: number): boolean {
    if (body[1] === ackRequestKind) this.#sendAck(from.name, now);
    else if (body[1] === ackKind) this.#budgets.get(from.name)?.onAck(body[2] === 1, now);
    else {
      this.#host.traffic.packetsReceived++;
      this.#host.traffic.bytesReceived += body.length;
      const writes = decodeAheadWrites(body);
      return writes !== undefined && this.#take(from, writes, now);
    }
    return true;
  }

  onMessage(from: CapablePeer, body: Uint8Array, now: number, source?: PacketSource): boolean {
    const packet = decodeAheadPacket(body);
    if (!packet?.blocks.every((writes) => this.#take(from, writes, now))) return false;
    this.#host.dispatch(from, packet.message, source, now);
    return true;
  }

  #take(from: CapablePeer, { kind, ageMs, writer: named, message }: AheadWrites, now: number): boolean {
    // The clock causes no event and no timer.
    if (kind !== AheadKind.clock) this.#host.widen();
    // All writers that are not listed share one name, which bounds the memory of the notes.
    const writer = named === "" ? from.name : (this.#host.peers.find(named)?.name ?? "");
    return this.#data.find((data) => data.kind === kind)?.take(writer, from, message, now - ageMs, now) ?? true;
  }

  #sendAck(to: string, now: number): void {
    const { connections, lateness } = this.#host;
    this.#host.noteStall();
    const hasTrickled = connections.hasTrickled(to) && lateness.ms(now) < punctualMs;
    connections.send(to, [Uint8Array.of(aheadType, ackKind, Number(hasTrickled))]);
  }

  /** An idle connection closes without `onDisconnect`, so the marks of a member that is gone would stay until it is reaped. */
  onPeer(name: string, _now: number, before: CapablePeer | undefined): void {
    const peer = this.#host.peers.find(name);
    if (!peer?.alive) this.#carried.delete(name);
    if (peer?.endpoint.address !== before?.endpoint.address) this.#budgets.delete(name);
  }

  onDisconnect(name: string): void {
    this.#carried.delete(name);
    this.#budgets.get(name)?.onLoss();
  }

  onRestart(name: string): void {
    this.onDisconnect(name);
  }

  onReap(name: string): void {
    this.#carried.delete(name);
    this.#budgets.delete(name);
    for (const byWriter of this.#carried.values()) byWriter.delete(name);
  }

  /** Needs no timer of its own, because the probes wake the scope. */
  handleTimeout(now: number): void {
    if (now < this.#sweepAt) return;
    this.#sweepAt = now + recentMs;
    for (const data of this.#data) data.sweep?.(now);
  }
}

function sizeOf(block: Block | undefined): number {
  return block ? block[0].length + block[1].length : 0;
}
