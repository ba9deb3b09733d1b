/**
 * All aggregates of a node, driven like the other state machines: the driver passes in packets and the time, and polls
 * packets and the next deadline. A peer without an aggregate of that name replies so, and is asked again in a later
 * round. It also listens to those requests, so every member can read every aggregate of its pool without a further message.
 */
import { Fifo, type Rng, setNewest } from "@hearsay/core";
import { Aggregate, type AggregateHost, type AggregatePacket, type AggregatePeers } from "./aggregate.ts";
import { type AggregateMessage, checkName, decodeAggregateMessage, encodeAggregateMessage } from "./aggregate-codec.ts";
import {
  type AggregateEstimate,
  type AggregateSettings,
  aggregateDefaults,
  aggregateSettings,
} from "./aggregate-config.ts";
import { Departures } from "./departures.ts";

/** Maximum number of open aggregates of one node, and of its listeners. */
const maxAggregates = 256;
/** Maximum number of packets that wait to be polled, to bound memory if the driver does not poll. */
const maxQueued = 4_096;

export class Aggregates {
  /**
   * Number of malformed packets, of packets for unknown aggregates, and of packets dropped because the queue was full.
   * Also the `AggregateDrops` of all aggregates that this node has opened.
   */
  readonly stats = { malformed: 0, unknown: 0, unsent: 0, leaps: 0, unconfirmed: 0, implausible: 0, forgotten: 0 };
  readonly #all = new Map<string, Aggregate>();
  /** For the aggregates that only other members have open, in the order of their latest requests. */
  readonly #listeners = new Map<string, Aggregate>();
  readonly #queue = new Fifo<AggregatePacket>();
  readonly #host: AggregateHost;
  readonly #rng: Rng;
  #opened = 0;

  constructor(peers: AggregatePeers, rng: Rng) {
    this.#host = { peers, departures: new Departures(), drops: this.stats, send: (packet) => this.push(packet) };
    this.#rng = rng;
  }

  /**
   * Joins an aggregate from its next epoch on. `source` is called at the start of each epoch; if it returns undefined,
   * this node has no value and is not counted. Throws a RangeError for an invalid name or setting, a name in use, or
   * too many aggregates.
   */
  open(name: string, source: () => number | undefined, now: number, settings: Partial<AggregateSettings> = {}): void {
    checkName(name);
    if (this.#all.has(name)) throw new RangeError(`aggregate "${name}" already exists`);
    if (this.#all.size >= maxAggregates)
      throw new RangeError(`the limit of ${maxAggregates} aggregates has been reached`);
    // A reopened aggregate must not repeat the random numbers and exchange numbers of the closed one.
    const rng = this.#rng.fork(`${name} ${this.#opened++}`);
    this.#all.set(name, new Aggregate(name, source, this.#host, rng, now, aggregateSettings(settings)));
    this.#listeners.delete(name);
  }

  /** Leaves an aggregate. Returns whether there was one. */
  close(name: string): boolean {
    return this.#all.delete(name);
  }

  names(): readonly string[] {
    return [...this.#all.keys()];
  }

  /** See `Aggregate.estimate`. */
  estimate(name: string, now: number): AggregateEstimate | undefined {
    return this.#all.get(name)?.estimate(now);
  }

  /** The names for which `poolEstimate` may have a result. */
  poolNames(): readonly string[] {
    return [...this.#all.keys(), ...this.#listeners.keys()];
  }

  /** Like `estimate`, but also of an aggregate that only other members have open. */
  poolEstimate(name: string, now: number): AggregateEstimate | undefined {
    const estimate = (this.#all.get(name) ?? this.#listeners.get(name))?.estimate(now);
    if (estimate === undefined) this.#listeners.delete(name);
    return estimate;
  }

  /** Whether this node has the aggregate open, and expects to have a value in it. */
  hasValue(name: string): boolean {
    return this.#all.get(name)?.hasValue ?? false;
  }

  /** Estimate of the current epoch, however rough. */
  present(name: string, now: number): AggregateEstimate | undefined {
    return this.#all.get(name)?.present(now);
  }

  /** The epoch in which this node takes part. Undefined while it waits for one. */
  epochOf(name: string): number | undefined {
    const aggregate = this.#all.get(name);
    return aggregate?.takesPart ? aggregate.epoch : undefined;
  }

  /** Number of refusals by reason, of open and closed aggregates. */
  drops(): Readonly<Record<string, number>> {
    return this.stats;
  }

  /**
   * The earliest deadline of all aggregates; Infinity when there is none. Changes with each call of a handle method,
   * `open` and `close`.
   */
  nextDeadline(): number {
    let at = Number.POSITIVE_INFINITY;
    for (const aggregate of this.#all.values()) at = Math.min(at, aggregate.nextDeadline());
    return at;
  }

  handleTimeout(now: number): void {
    for (const aggregate of this.#all.values()) aggregate.handleTimeout(now);
  }

  /** Handles a packet. The bytes are borrowed for the call. A malformed packet is only counted. */
  handlePacket(from: string, bytes: Uint8Array, now: number): void {
    const message = decodeAggregateMessage(bytes);
    if (!message) {
      this.stats.malformed++;
      return;
    }
    const aggregate = this.#all.get(message.name);
    if (message.type === "closed") {
      this.noteDeparture(now);
      (aggregate ?? this.#listeners.get(message.name))?.handleGone(from);
    } else if (aggregate) aggregate.handleMessage(from, message, now);
    else this.#decline(from, message, now);
  }

  #decline(from: string, message: AggregateMessage, now: number): void {
    this.stats.unknown++;
    if (message.type !== "ask") return;
    const { name, epoch, ageMs, exchange } = message;
    this.push({ to: from, bytes: encodeAggregateMessage({ type: "busy", name, epoch, ageMs, exchange }) });
    // The message already counts as `unknown`, so a listener counts its own drops in a copy.
    const host = { ...this.#host, drops: { ...this.stats } };
    const listener =
      this.#listeners.get(name) ?? new Aggregate(name, undefined, host, this.#rng, now, aggregateDefaults);
    setNewest(this.#listeners, name, listener, maxAggregates);
    listener.listen(message, message.share, now);
  }

  /** Reports that a member has failed, left or restarted. */
  handleGone(name: string, now: number): void {
    this.noteDeparture(now);
    for (const aggregate of [...this.#all.values(), ...this.#listeners.values()]) aggregate.handleGone(name);
  }

  /** An epoch that began before this time may have lost a member. */
  protected noteDeparture(now: number): void {
    this.#host.departures.add(now);
  }

  /** The next packet to send, or undefined. Drain after each call of a handle method. */
  pollTransmit(): AggregatePacket | undefined {
    return this.#queue.shift();
  }

  protected push(packet: AggregatePacket): void {
    if (this.#queue.length < maxQueued) this.#queue.push(packet);
    else this.stats.unsent++;
  }
}
