/**
 * Relays user events between the pool of a zone and the upper pool. All bridges of a zone see each event. The first one by the
 * hash of the event's id relays it at once. Each following one waits longer, and relays it only if it has not arrived by then.
 */
import type { CrossingEvent, EventOrigin, SerfUserEvent } from "@hearsay/serf";
import type { LevelsDropReason } from "./types.ts";

export type Direction = "up" | "down";

export interface RelayHost {
  /** Position of this node among the bridges of its zone for this event: 0 is the first. */
  rank(id: number): number;
  /** Whether the event has been in the pool that this direction leads to. */
  hasArrived(id: number, direction: Direction): boolean;
  /** "busy": try again later. */
  send(event: CrossingEvent, direction: Direction): "sent" | "busy" | "too-long";
  /**
   * Whether the upper pool may have forgotten events since the latest notice: it remembers only the events of its latest Lamport times.
   */
  hasForgotten(): boolean;
  onDrop(reason: LevelsDropReason): void;
}

/** Delay between two bridges of a zone: ms. An event spreads in a pool of some hundred members within this time. */
const turnMs = 1000;
const retryMs = 100;
/** Limit of events that wait for their relay: their number, and the bytes of their payloads. */
const maxWaiting = 16_384;
const maxWaitingBytes = 4 * 1024 * 1024;
/** The events of this zone that a new bridge relays if its predecessors have not: their number and age. */
const maxRecent = 64;
const recentMs = 300_000;
/** Limit of an age, about 35 years, so that the sum of the ages that peers state remains a safe integer: ms. */
const maxAgeMs = 2 ** 40;

interface DatedEvent extends CrossingEvent {
  /** When the event was sent in its own zone: ms of this node's clock. */
  readonly sentAt: number;
}

interface Waiting {
  readonly event: DatedEvent;
  readonly direction: Direction;
  /** Another bridge relays the event, and this one only if that one fails. */
  readonly isStandby: boolean;
  /** The event may have left the zone before this node became a bridge. */
  readonly isOld: boolean;
  at: number;
}

export class EventRelay {
  readonly #host: RelayHost;
  /** In order of arrival. Key: id of the event. */
  readonly #waiting = new Map<number, Waiting>();
  #waitingBytes = 0;
  #standbyCount = 0;
  /** When the queue of the pool in this direction may have space again: ms. Later events wait, too, so that they keep their order. */
  readonly #busyUntil: Record<Direction, number> = { up: 0, down: 0 };
  #isSending = false;
  /** The latest events of this zone, with their time of arrival. Also kept by members that are no bridges. */
  #recent: { readonly event: DatedEvent; readonly at: number }[] = [];
  #nextAt = Number.POSITIVE_INFINITY;

  constructor(host: RelayHost) {
    this.#host = host;
  }

  /** Keeps an event of this zone for the case that all bridges fail before they relay it. */
  remember(event: SerfUserEvent & { readonly origin: EventOrigin }, now: number): void {
    this.#recent.push({ event: copyOf(event, now), at: now });
    if (this.#recent.length > maxRecent) this.#recent.shift();
  }

  /** Relays an event in this node's turn. */
  add(event: SerfUserEvent & { readonly origin: EventOrigin }, direction: Direction, now: number): void {
    if (this.#host.hasArrived(event.origin.id, direction)) return;
    this.#schedule(copyOf(event, now), direction, now, now, false);
  }

  /**
   * To be called when this node has entered the upper pool: relays the recent events that are missing there.
   * @param since earlier events were relayed by other bridges: ms
   */
  begin(since: number, now: number): void {
    // By then the exchange of the join has brought the ids that are known above.
    const from = now + turnMs;
    for (const { event, at } of this.#recent)
      if (at >= since && now - at <= recentMs) this.#schedule(event, "up", from, now, true);
  }

  /** Whether events wait that no other bridge has relayed. */
  get hasUnsent(): boolean {
    for (const [id, { direction }] of this.#waiting) if (!this.#host.hasArrived(id, direction)) return true;
    return false;
  }

  end(): void {
    this.#waiting.clear();
    this.#waitingBytes = 0;
    this.#standbyCount = 0;
    this.#nextAt = Number.POSITIVE_INFINITY;
  }

  nextDeadline(): number {
    return this.#nextAt;
  }

  handleTimeout(now: number): void {
    // `send` reports the events of the machine, which can add further ones here.
    if (now < this.#nextAt || this.#isSending) return;
    this.#isSending = true;
    for (const waiting of this.#waiting.values()) if (waiting.at <= now) this.#relay(waiting, now);
    this.#isSending = false;
    this.#nextAt = Number.POSITIVE_INFINITY;
    for (const { at } of this.#waiting.values()) this.#nextAt = Math.min(this.#nextAt, at);
  }

  #relay(waiting: Waiting, now: number): void {
    const { event, direction } = waiting;
    const { id } = event.origin;
    if (now < this.#busyUntil[direction]) {
      waiting.at = this.#busyUntil[direction];
      return;
    }
    const isDone = this.#host.hasArrived(id, direction) || (waiting.isOld && this.#host.hasForgotten());
    const outcome = isDone ? "sent" : this.#send(event, direction, now);
    if (outcome === "busy") waiting.at = this.#busyUntil[direction] = now + retryMs;
    else this.#remove(id);
    if (outcome === "too-long") this.#host.onDrop("too-long");
  }

  #send({ sentAt, ...event }: DatedEvent, direction: Direction, now: number): ReturnType<RelayHost["send"]> {
    const ageMs = Math.min(Math.floor(now - sentAt), maxAgeMs);
    if (ageMs > 0) {
      const age = direction === "up" ? { origin: { ...event.origin, priorAgeMs: ageMs } } : { ageMs };
      const outcome = this.#host.send({ ...event, ...age }, direction);
      // An event that fills a packet travels without its age.
      if (outcome !== "too-long") return outcome;
    }
    return this.#host.send(event, direction);
  }

  /** @param from when the first bridge relays the event: ms */
  #schedule(event: DatedEvent, direction: Direction, from: number, now: number, isOld: boolean): void {
    const rank = this.#host.rank(event.origin.id);
    const isStandby = rank > 0;
    this.#remove(event.origin.id);
    if (!this.#makeSpace(event)) {
      if (!isStandby) this.#host.onDrop("queue-full");
      return;
    }
    const due = Math.max(from + turnMs * rank, this.#busyUntil[direction]);
    const waiting: Waiting = { event, direction, isStandby, isOld, at: due };
    this.#waiting.set(event.origin.id, waiting);
    this.#waitingBytes += event.payload?.length ?? 0;
    if (isStandby) this.#standbyCount++;
    if (this.#nextAt <= now) {
      // Events that are due already come first.
      this.handleTimeout(now);
      return;
    }
    if (due <= now && !this.#isSending) {
      this.#isSending = true;
      this.#relay(waiting, now);
      this.#isSending = false;
    }
    if (this.#waiting.has(event.origin.id)) this.#nextAt = Math.min(this.#nextAt, waiting.at);
  }

  /** Evicts the oldest events that other bridges relay, until the limits permit one more. Returns whether they do. */
  #makeSpace({ payload }: CrossingEvent): boolean {
    const isFull = () =>
      this.#waiting.size >= maxWaiting || this.#waitingBytes + (payload?.length ?? 0) > maxWaitingBytes;
    for (const [id, { isStandby }] of this.#waiting) {
      if (this.#standbyCount === 0 || !isFull()) break;
      if (isStandby) this.#remove(id);
    }
    return !isFull();
  }

  #remove(id: number): void {
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) return;
    this.#waitingBytes -= waiting.event.payload?.length ?? 0;
    if (waiting.isStandby) this.#standbyCount--;
    this.#waiting.delete(id);
  }
}

/** The application may change the payload of an event that it gets. */
function copyOf(event: SerfUserEvent & { readonly origin: EventOrigin }, now: number): DatedEvent {
  const { name, payload, coalesce, sentAt = now } = event;
  const { priorAgeMs = 0, ...origin } = event.origin;
  return { name, payload: payload?.slice() ?? null, coalesce, origin, sentAt: sentAt - priorAgeMs };
}
