/**
 * Buffer of the user events of the latest Lamport times. It detects duplicates, and the state exchange sends it to joining
 * members. As in Serf, it is a ring: the events of time t are in slot t mod size, until time t + size replaces them.
 *
 * Unlike Serf's, it is also limited in bytes, because every state exchange carries all of it.
 */
import { equalBytes } from "@hearsay/core";
import type { EventOrigin } from "../model/event-origin.ts";
import { eventHash } from "./event-hash.ts";

/** When an event was sent, as far as this node knows. */
export interface EventDate {
  /** On this node's monotonic clock plus the time of its suspensions: ms. Too late by the event's time in transit. */
  readonly sentAt: number;
  /** False: the event has passed through a push/pull without an age, and may be much older. */
  readonly isExact: boolean;
}

export interface BufferedEvent extends EventDate {
  readonly name: string;
  readonly payload: Uint8Array | null;
  readonly origin?: EventOrigin | undefined;
  /** The event is from before the start of this process, and was not delivered. */
  isWithheld?: boolean;
}

/** All events of one Lamport time. */
interface Slot {
  readonly lTime: number;
  readonly events: BufferedEvent[];
}

/** "new": deliver and rebroadcast the event. "past": the event is older than `minTime`. The others: do not keep it. */
export type EventVerdict = "new" | "duplicate" | "past" | "too-old" | "buffer-full";

/** Limit of events of one Lamport time, which several nodes may use at once. */
const maxEventsPerTime = 512;
/** Limit of events of all times. Hearsay members refuse a state with more than 65,536. */
const maxEvents = 32_768;

export class EventBuffer {
  readonly #size: number;
  /** By Lamport time modulo `#size`. Grows with the times, so that a pool with few events needs little memory. */
  readonly #slots: (Slot | undefined)[] = [];
  readonly #maxBytes: number;
  #bytes = 0;
  #length = 0;
  /** The latest time that was evicted because the buffer was full. Events up to it may have been delivered. */
  #forgottenTime = 0;
  /**
   * Hashes of the events that were seen before the last restart, by Lamport time. They are not in the slots, because their
   * payloads are lost and cannot be sent to peers.
   */
  #seenBefore: ReadonlyMap<number, ReadonlySet<string>> | undefined;
  /** The latest Lamport time in `#seenBefore`. */
  #seenBeforeUpTo = 0;
  /** Events below this Lamport time are refused: they happened before this node joined (Serf's `eventMinTime`). */
  minTime = 0;

  constructor(size: number, maxBytes: number) {
    this.#size = size;
    this.#maxBytes = maxBytes;
  }

  /** Events held. */
  get length(): number {
    return this.#length;
  }

  /** Bytes of their names and payloads. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Treats the events seen before a restart as duplicates from now on (see `SeenEvents`). `seen` is kept, not copied. */
  restore(seen: ReadonlyMap<number, ReadonlySet<string>>): void {
    this.#seenBeforeUpTo = 0;
    for (const lTime of seen.keys()) if (lTime > this.#seenBeforeUpTo) this.#seenBeforeUpTo = lTime;
    this.#seenBefore = seen;
  }

  /** The lowest Lamport time whose events are still accepted. `clockTime` is the event clock. */
  openFrom(clockTime: number): number {
    return Math.max(this.minTime, clockTime - this.#size, 0);
  }

  /**
   * Checks an event and stores it if it is new. `clockTime` is the event clock after witnessing the event; `event` is kept,
   * not copied.
   * @param isSinceJoin the event's age exempts it from `minTime`
   */
  add(lTime: number, event: BufferedEvent, clockTime: number, isSinceJoin = false): EventVerdict {
    const { name, payload } = event;
    const size = this.#size;
    if (lTime < this.minTime && !isSinceJoin) return "past";
    if (clockTime > size && lTime < clockTime - size) return "too-old";
    const index = lTime % size;
    let slot = this.#slots[index];
    if (slot && slot.lTime !== lTime) {
      // A slot never returns to an earlier time: within the window only a later time can share it.
      if (slot.lTime > lTime) return "too-old";
      this.#drop(index);
      slot = undefined;
    }
    if (this.#wasSeenBefore(lTime, name, payload, clockTime)) return "duplicate";
    if (slot && holds(slot, name, payload)) return "duplicate";
    // The event may have been delivered before its slot was evicted: peers with a larger buffer send it again in each exchange.
    if (!slot && lTime <= this.#forgottenTime) return "too-old";
    const bytes = eventBytes(name, payload);
    if (bytes > this.#maxBytes || (slot && slot.events.length >= maxEventsPerTime)) return "buffer-full";
    if (slot) slot.events.push(event);
    else this.#slots[index] = { lTime, events: [event] };
    this.#bytes += bytes;
    this.#length++;
    while (this.#bytes > this.#maxBytes || this.#length > maxEvents) if (!this.#dropOldest(lTime)) break;
    return "new";
  }

  /** Whether the buffer holds this event at this time. `payload` undefined: any event of that name. */
  has(lTime: number, name: string, payload: Uint8Array | null | undefined): boolean {
    const slot = this.#slots[lTime % this.#size];
    if (slot === undefined || slot.lTime !== lTime) return false;
    return payload === undefined ? slot.events.some((event) => event.name === name) : holds(slot, name, payload);
  }

  /** The occupied slots, oldest time first. Borrowed: callers must not change them. */
  slots(): Slot[] {
    return this.#slots.filter((slot) => slot !== undefined).sort((a, b) => a.lTime - b.lTime);
  }

  #wasSeenBefore(lTime: number, name: string, payload: Uint8Array | null, clockTime: number): boolean {
    // Dropped once the buffer refuses all of these times as too old.
    if (this.#seenBefore && clockTime - this.#size > this.#seenBeforeUpTo) this.#seenBefore = undefined;
    const hashes = this.#seenBefore?.get(lTime);
    return hashes?.has(eventHash(name, payload)) ?? false;
  }

  #dropOldest(except: number): boolean {
    let oldest = -1;
    for (const [i, slot] of this.#slots.entries()) {
      if (slot && slot.lTime !== except && (oldest < 0 || slot.lTime < this.#slots[oldest]!.lTime)) oldest = i;
    }
    if (oldest >= 0) {
      this.#forgottenTime = Math.max(this.#forgottenTime, this.#slots[oldest]!.lTime);
      this.#drop(oldest);
    }
    return oldest >= 0;
  }

  #drop(index: number): void {
    for (const event of this.#slots[index]!.events) {
      this.#bytes -= eventBytes(event.name, event.payload);
      this.#length--;
    }
    this.#slots[index] = undefined;
  }
}

function eventBytes(name: string, payload: Uint8Array | null): number {
  return name.length + (payload?.length ?? 0);
}

function holds({ events }: Slot, name: string, payload: Uint8Array | null): boolean {
  return events.some((event) => event.name === name && samePayload(event.payload, payload));
}

/** An absent payload equals an empty one, as in Go. */
function samePayload(a: Uint8Array | null, b: Uint8Array | null): boolean {
  if (a === null || b === null) return (a?.length ?? 0) === (b?.length ?? 0);
  return equalBytes(a, b);
}
