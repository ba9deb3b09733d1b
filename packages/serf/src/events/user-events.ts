/** Handles user events: checks each event once, delivers it, and rebroadcasts it unchanged (Serf's `handleUserEvent`). */
import { evictOldest } from "@hearsay/core";
import { Reader } from "@hearsay/wire";
import { maxUserEventBytes } from "../model/config.ts";
import { readUserEvent } from "../model/decode.ts";
import { encodeUserEvent } from "../model/encode.ts";
import { LamportClock } from "../model/lamport.ts";
import type { EventSlot, SlotEvent, UserEvent } from "../model/messages.ts";
import type { SeenEvents, SerfDropReason, SerfUserEvent } from "../model/types.ts";
import { type BufferedEvent, EventBuffer, type EventVerdict } from "./event-buffer.ts";
import { EventTimes } from "./event-times.ts";
import { JoinFilter } from "./join-filter.ts";
import { RecentMessages } from "./recent-messages.ts";
import { StartFilter } from "./start-filter.ts";

interface UserEventListener {
  onUserEvent(event: SerfUserEvent): void;
  /** A peer's event: gossip it unchanged. */
  passOn(message: Uint8Array): void;
  onDrop(reason: SerfDropReason): void;
}

/** `since-join`: in a push/pull, with an age that shows it to be later than this node's join. */
type Arrival = "gossip" | "push-pull" | "since-join";

/** Limit of remembered ids. The event buffers of two pools hold fewer events that cross zones, except in long bursts. */
const maxOrigins = 4096;

export class UserEvents {
  readonly clock = new LamportClock();
  readonly times = new EventTimes(this.clock);
  readonly buffer: EventBuffer;
  /** The ids of the latest events that cross zones. */
  readonly origins = new Set<number>();
  readonly #listener: UserEventListener;
  /** Recently accepted events, from gossip or from this node. */
  readonly #recent = new RecentMessages();
  /** Undefined: events from before the start are delivered, too. */
  #startFilter: StartFilter | undefined;
  /** Undefined until the first push/pull with another member. */
  #joinFilter: JoinFilter | undefined;
  readonly #suspendedMs: () => number;

  /** @param suspendedMs see `SerfOptions.suspendedMs` */
  constructor(size: number, maxBytes: number, listener: UserEventListener, suspendedMs = () => 0) {
    this.#suspendedMs = suspendedMs;
    this.buffer = new EventBuffer(size, maxBytes);
    this.#listener = listener;
  }

  /**
   * Restores the clock and the seen events from a snapshot, so that old events are not delivered again.
   * @param time the latest Lamport time before the restart; 0 if there was none
   */
  restore(time: number, seen: SeenEvents | undefined): void {
    this.clock.learn(time + 1, Number.NEGATIVE_INFINITY);
    if (time > 0) {
      const known = seen !== undefined && Number.isSafeInteger(seen.fromTime);
      // At most the clock's time: the clock does not accept every value, and a higher minimum would refuse this node's own
      // events.
      this.buffer.minTime = Math.min(known ? seen.fromTime : time + 1, this.clock.time);
      if (known) this.buffer.restore(seen.hashes);
    }
  }

  /** Withholds the events that were sent before this time: ms. They are still buffered and rebroadcast. */
  withholdBefore(startedAt: number): void {
    this.#startFilter = new StartFilter(this.#dateOf(startedAt));
  }

  /** Delivers the withheld events that are still in the buffer, and withholds no further ones. */
  replay(): void {
    if (this.#startFilter === undefined) return;
    this.#startFilter = undefined;
    for (const { lTime, events } of this.buffer.slots()) {
      for (const event of events) if (event.isWithheld) this.#deliver(lTime, event, false);
    }
  }

  /** See `Serf.eventsFrom`. */
  get openFrom(): number {
    return Math.max(this.buffer.openFrom(this.clock.time), this.#startFilter?.openFrom ?? 0);
  }

  /**
   * Delivers an event of this node locally, and returns the encoded message for gossip. The Lamport time must be from `times`.
   */
  originate(event: UserEvent, now: number): Uint8Array {
    const { lTime, name, payload, coalesce, origin, ageMs = 0 } = event;
    const sentAt = this.#dateOf(now) - ageMs;
    this.#take(
      lTime,
      { name, payload: payload?.slice() ?? null, origin, sentAt, isExact: true },
      coalesce,
      "gossip",
      now,
    );
    const message = encodeUserEvent(event);
    this.#recent.add(message);
    return message;
  }

  /** Handles a gossiped event, type byte first. `message` is kept. */
  handleMessage(message: Uint8Array, now: number): void {
    if (this.#recent.has(message)) return;
    const reader = new Reader(message, 1);
    const { lTime, name, payload, coalesce, origin, ageMs = 0 } = readUserEvent(reader);
    if (!reader.ok) {
      this.#listener.onDrop("serf-malformed");
      return;
    }
    if (lTime >= this.clock.time) this.times.onNewTime(now);
    const sentAt = this.#dateOf(now) - ageMs;
    const verdict = this.#take(lTime, { name, payload, origin, sentAt, isExact: true }, coalesce, "gossip", now);
    if (verdict === "new") {
      this.#recent.add(message);
      this.#listener.passOn(message);
    } else if (verdict === "too-old") this.#listener.onDrop("serf-too-old");
  }

  /** The buffered events with their ages, for a push/pull. */
  slots(now: number): EventSlot[] {
    const date = this.#dateOf(now);
    const withAge = ({ name, payload, origin, sentAt, isExact }: BufferedEvent): SlotEvent => {
      const ageMs = Math.max(0, Math.floor(date - sentAt));
      return isExact ? { name, payload, origin, ageMs } : { name, payload, origin, minAgeMs: ageMs };
    };
    return this.buffer.slots().map(({ lTime, events }) => ({ lTime, events: events.map(withAge) }));
  }

  /**
   * To be called before the events of another member's state are merged.
   * @param joinsNewPool this node joins, without replay, a member that does not list it
   */
  onExchange(eventClock: number, slots: readonly EventSlot[], joinsNewPool: boolean, now: number): void {
    this.#startFilter?.onExchange(eventClock);
    if (this.#joinFilter && !joinsNewPool) return;
    const skipped = slots.filter(({ lTime }) => lTime < this.buffer.minTime);
    this.#joinFilter = new JoinFilter(this.#dateOf(now), skipped);
  }

  /**
   * Merges the event buffer of a peer. These events are not rebroadcast, because every member gets them by state exchange. The
   * state does not carry the coalesce flag. Old times are normal here, since the peer's buffer may reach back further, so they
   * are not counted as drops.
   */
  mergeSlots(slots: readonly EventSlot[], now: number): void {
    const date = this.#dateOf(now);
    // Sorted by time: the slots of a wrapped ring are out of order, and Serf replays them so.
    for (const { lTime, events } of [...slots].sort((a, b) => a.lTime - b.lTime)) {
      for (const event of events) {
        const { name, payload, origin, ageMs, minAgeMs = 0 } = event;
        const dated = { name, payload, origin, sentAt: date - (ageMs ?? minAgeMs), isExact: ageMs !== undefined };
        const isSinceJoin = lTime < this.buffer.minTime && this.#joinFilter?.isSinceJoin(lTime, event, date);
        this.#take(lTime, dated, false, isSinceJoin ? "since-join" : "push-pull", now);
      }
    }
  }

  /** A time of the machine on the clock of `EventDate.sentAt`. */
  #dateOf(now: number): number {
    return now + this.#suspendedMs();
  }

  #take(
    lTime: number,
    event: BufferedEvent,
    coalesce: boolean,
    arrival: Arrival,
    now: number,
  ): EventVerdict | "ltime" | "too-long" {
    const { name, payload, origin } = event;
    // No configuration of Serf allows an event of this size.
    if (name.length + (payload?.length ?? 0) > maxUserEventBytes) {
      this.#listener.onDrop("serf-too-long");
      return "too-long";
    }
    if (!this.clock.witness(lTime, now)) {
      this.#listener.onDrop("serf-ltime");
      return "ltime";
    }
    const verdict = this.buffer.add(lTime, event, this.clock.time, arrival === "since-join");
    // Gossip has no reliable age, so a later push/pull decides.
    if (verdict === "past" && arrival === "gossip") return verdict;
    // Noted for events from before this node joined or restarted, too: a bridge may put them into the pool again.
    const isInPool = verdict !== "too-old" && verdict !== "buffer-full";
    const isFirst = origin === undefined || (isInPool && !this.origins.has(origin.id));
    if (origin && isFirst) evictOldest(this.origins.add(origin.id), maxOrigins);
    if (verdict === "new" && isFirst) {
      if (this.#startFilter?.admit(lTime, event) === false) event.isWithheld = true;
      else this.#deliver(lTime, event, coalesce);
    } else if (verdict === "buffer-full") this.#listener.onDrop("serf-buffer-full");
    return verdict;
  }

  #deliver(lTime: number, { name, payload, origin, sentAt }: BufferedEvent, coalesce: boolean): void {
    // The listener gets a copy, since it may change the payload. The buffer and the rebroadcast message use the original.
    const event = { type: "user-event", name, payload: payload?.slice() ?? null, lTime, coalesce } as const;
    this.#listener.onUserEvent(origin ? { ...event, origin, sentAt: sentAt - this.#suspendedMs() } : event);
  }
}
