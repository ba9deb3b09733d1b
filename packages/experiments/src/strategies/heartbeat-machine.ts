/**
 * Base class of the heartbeat strategies: a verdict about each member of the roster, a heartbeat every interval, and
 * queues for packets and events. The strategies (`central.ts`, `all-to-all.ts`, `gossip-heartbeats.ts`) define which
 * messages are sent and when a silent member is dead. It implements `Machine` of `@hearsay/core` and uses no streams.
 *
 * At the start every member considers all others alive and just heard from, as in a pool that has run for a while.
 */

import { type Codec, type Endpoint, Fifo, type Machine, type Rng, type Transmit } from "@hearsay/core";
import { PacketMachine } from "../tools/packet-machine.ts";
import type { Roster } from "./roster.ts";

/** A changed verdict about a member, which is identified by its number in the roster. */
export interface WatchEvent {
  readonly type: "member-dead" | "member-alive";
  readonly member: number;
}

export interface HeartbeatOptions {
  readonly roster: Roster;
  /** Own number in the roster. */
  readonly self: number;
  /** Interval between two heartbeats: ms, above 0. */
  readonly intervalMs: number;
  readonly rng: Rng;
  /** Required by the `Machine` interface, but never used: these machines open no streams. */
  readonly codec: Codec;
}

/** Largest payload of a datagram: bytes; the same as memberlist's. */
export const maxDatagramBytes = 1400;

/** A packet for one member, or for a range of members without the sender. */
interface PacketRef {
  readonly bytes: Uint8Array;
  next: number;
  readonly end: number;
}

export abstract class HeartbeatMachine extends PacketMachine implements Machine<WatchEvent> {
  readonly codec: Codec;
  readonly roster: Roster;
  readonly self: number;
  readonly intervalMs: number;
  /** Packets from unknown senders, and packets that could not be decoded. */
  drops = 0;
  /** Time of the current call: ms. */
  protected now = 0;
  /** When `onCheck` is due: ms. */
  protected checkAt = Number.POSITIVE_INFINITY;
  protected readonly rng: Rng;
  readonly #dead: Uint8Array;
  readonly #events = new Fifo<WatchEvent>();
  readonly #outbox = new Fifo<PacketRef>();
  #sending: PacketRef | undefined;
  #heartbeatAt = Number.POSITIVE_INFINITY;

  constructor(options: HeartbeatOptions) {
    super();
    this.codec = options.codec;
    this.roster = options.roster;
    this.self = options.self;
    this.intervalMs = options.intervalMs;
    this.rng = options.rng;
    this.#dead = new Uint8Array(options.roster.length);
  }

  // Methods of a strategy

  protected abstract onStart(): void;
  /** Called once every interval. */
  protected abstract onHeartbeat(): void;
  protected abstract onPacket(from: number, bytes: Uint8Array): void;
  /** Called at `checkAt`; returns the time of the next call: ms. */
  protected abstract onCheck(): number;

  // Verdicts

  holdsAlive(member: number): boolean {
    return this.#dead[member] === 0;
  }

  protected declareDead(member: number): void {
    if (this.#dead[member] === 1 || member === this.self) return;
    this.#dead[member] = 1;
    this.#events.push({ type: "member-dead", member });
  }

  protected declareAlive(member: number): void {
    if (this.#dead[member] === 0) return;
    this.#dead[member] = 0;
    this.#events.push({ type: "member-alive", member });
  }

  protected send(to: number, bytes: Uint8Array): void {
    this.#outbox.push({ bytes, next: to, end: to + 1 });
  }

  protected sendToAll(bytes: Uint8Array): void {
    this.#outbox.push({ bytes, next: 0, end: this.roster.length });
  }

  // The interface of a machine

  start(now: number): void {
    this.now = now;
    // Members start at random times within an interval, so that they do not send in step.
    this.#heartbeatAt = now + this.rng.float() * this.intervalMs;
    this.onStart();
  }

  handlePacket(from: Endpoint, bytes: Uint8Array, now: number): void {
    this.now = now;
    const member = this.roster.find(from);
    if (member < 0 || member === this.self || bytes.length === 0) this.drops++;
    else this.onPacket(member, bytes);
  }

  handleTimeout(now: number): void {
    this.now = now;
    if (this.#heartbeatAt <= now) {
      // Missed heartbeats are not made up.
      this.#heartbeatAt = Math.max(this.#heartbeatAt, now - this.intervalMs) + this.intervalMs;
      this.onHeartbeat();
    }
    if (this.checkAt <= now) this.checkAt = this.onCheck();
  }

  pollTransmit(out: Transmit): boolean {
    for (;;) {
      const packet = (this.#sending ??= this.#outbox.shift());
      if (packet === undefined) return false;
      if (packet.next === this.self) packet.next++;
      if (packet.next < packet.end) {
        out.buffer.set(packet.bytes);
        out.length = packet.bytes.length;
        out.to = this.roster.endpoints[packet.next++]!;
        return true;
      }
      this.#sending = undefined;
    }
  }

  pollEvent(): WatchEvent | undefined {
    return this.#events.shift();
  }

  nextDeadline(): number {
    return Math.min(this.#heartbeatAt, this.checkAt);
  }
}
