/**
 * Send queue for this node's user events. The events wait here in a bounded queue, enter the gossip queue in order, a few
 * kilobytes at a time, and get their Lamport time at that moment.
 *
 * So a burst of this node takes only its share of the gossip queue, and no event is old when it is sent.
 */
import { Fifo } from "@hearsay/core";
import { encodeUtf8 } from "@hearsay/wire";
import { maxUserEventBytes } from "../model/config.ts";
import { encodeUserEvent } from "../model/encode.ts";
import { SerfError } from "../model/errors.ts";
import type { UserEvent } from "../model/messages.ts";
import { retryMs } from "./event-times.ts";
import type { UserEvents } from "./user-events.ts";

/** Limit of the waiting events, encoded: bytes. About what a second can send. */
export const maxWaitingEventBytes = 64 * 1024;
/** Limit of this node's events in the gossip queue at one time: bytes. */
const maxGossipBytes = 8192;
/** How far the clock may move while an event waits. A later time can make the encoded event longer. */
const maxClockMove = 0xffff;

/** A user event without its Lamport time. */
type OutgoingEvent = Readonly<Omit<UserEvent, "lTime">>;

interface OutgoingEventsHost {
  /** Whether any other member is alive. */
  hasPeers(): boolean;
  /** Largest message that gossip can carry: bytes. */
  maxMessageBytes(): number;
  /** Gossips a message. The returned number is passed to `onBroadcastDone`. */
  gossip(message: Uint8Array): number;
}

export class OutgoingEvents {
  readonly #events: UserEvents;
  readonly #limit: number;
  readonly #host: OutgoingEventsHost;
  readonly #waiting = new Fifo<OutgoingEvent & { readonly bytes: number }>();
  #waitingBytes = 0;
  /** This node's events in the gossip queue: their bytes by broadcast number. */
  readonly #inGossip = new Map<number, number>();
  #gossipBytes = 0;
  #deadline = Number.POSITIVE_INFINITY;

  /** @param limit largest encoded event by the settings: bytes */
  constructor(events: UserEvents, limit: number, host: OutgoingEventsHost) {
    this.#events = events;
    this.#limit = limit;
    this.#host = host;
  }

  /** Number of waiting events. */
  get waiting(): number {
    return this.#waiting.length;
  }

  /** Whether events still wait here or in the gossip queue. False without live peers, which could receive them. */
  get hasUnsent(): boolean {
    return (this.#waiting.length > 0 || this.#inGossip.size > 0) && this.#host.hasPeers();
  }

  /** When to call `advance` at the latest: ms. Infinity if the next event waits for a broadcast to finish. */
  get deadline(): number {
    return this.#deadline;
  }

  /**
   * Sends an event or queues it. Returns its Lamport time; undefined if it is queued. `payload` is copied.
   * Throws SerfError "event-too-long" and "event-queue-full".
   * @param isRelayed the event is from another pool, whose limit of the size may be higher
   */
  submit(event: OutgoingEvent, now: number, isRelayed = false): number | undefined {
    const bytes = this.#check(event, isRelayed ? maxUserEventBytes : this.#limit);
    if (this.#waiting.length === 0) {
      const lTime = this.#send(event, bytes, now);
      if (lTime !== undefined) return lTime;
    }
    if (this.#waitingBytes + bytes > maxWaitingEventBytes) {
      throw new SerfError(
        "event-queue-full",
        `the queue of outgoing user events is full (${maxWaitingEventBytes} bytes); send fewer events per second, or try again later`,
      );
    }
    this.#waiting.push({ ...event, payload: event.payload?.slice() ?? null, bytes });
    this.#waitingBytes += bytes;
    return undefined;
  }

  /** Sends waiting events as far as the limits allow. */
  advance(now: number): void {
    for (let next = this.#waiting.first; next; next = this.#waiting.first) {
      if (this.#send(next, next.bytes, now) === undefined) return;
      this.#waiting.shift();
      this.#waitingBytes -= next.bytes;
    }
  }

  /** To be called for every finished broadcast; it may be one of these events. */
  onBroadcastDone(id: number): void {
    const bytes = this.#inGossip.get(id);
    if (bytes === undefined) return;
    this.#inGossip.delete(id);
    this.#gossipBytes -= bytes;
  }

  /** Returns the Lamport time; undefined if the event still has to wait. */
  #send(event: OutgoingEvent, bytes: number, now: number): number | undefined {
    this.#deadline = Number.POSITIVE_INFINITY;
    const { times } = this.#events;
    const { name, payload, coalesce } = event;
    // Receivers drop an equal event with the same time as a duplicate. Agents deliver all coalescable events of one name that
    // have the latest time, so two such events must not share a time.
    const isTaken = (lTime: number) => this.#events.buffer.has(lTime, name, coalesce ? undefined : payload);
    let lTime: number | undefined;
    if (this.#host.hasPeers()) {
      if (this.#gossipBytes > 0 && this.#gossipBytes + bytes > maxGossipBytes) return undefined;
      lTime = times.next(this.#waiting.length > 0, isTaken, now);
      if (lTime === undefined) {
        this.#deadline = now + retryMs;
        return undefined;
      }
    } else lTime = times.nextAlone();
    const message = this.#events.originate({ ...event, lTime }, now);
    // Too long only if the clock or the encryption has changed since the check. Then only the state exchange carries the event.
    if (message.length <= this.#host.maxMessageBytes()) {
      this.#inGossip.set(this.#host.gossip(message), message.length);
      this.#gossipBytes += message.length;
    }
    return lTime;
  }

  /** Checks the size limits and returns the encoded length. The error messages are Serf's. */
  #check(event: OutgoingEvent, limit: number): number {
    const raw = encodeUtf8(event.name).length + (event.payload?.length ?? 0);
    const tooLong = (message: string) => new SerfError("event-too-long", message);
    if (raw > limit) throw tooLong(`user event exceeds configured limit of ${limit} bytes before encoding`);
    if (raw > maxUserEventBytes)
      throw tooLong(`user event exceeds sane limit of ${maxUserEventBytes} bytes before encoding`);
    const { time } = this.#events.clock;
    let { length } = encodeUserEvent({ ...event, lTime: time });
    if (length > limit) throw tooLong(`encoded user event exceeds configured limit of ${limit} bytes after encoding`);
    if (length > maxUserEventBytes)
      throw tooLong(`encoded user event exceeds reasonable limit of ${maxUserEventBytes} bytes after encoding`);
    const most = this.#host.maxMessageBytes();
    if (this.#waiting.length > 0 && length + 4 > most) {
      length = encodeUserEvent({ ...event, lTime: time + maxClockMove }).length;
    }
    if (length > most) throw tooLong(`encoded user event of ${length} bytes exceeds the packet limit of ${most} bytes`);
    return length;
  }
}
