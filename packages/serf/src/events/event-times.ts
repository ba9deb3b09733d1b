/**
 * Chooses the Lamport times of this node's user events.
 *
 * Serf members remember the events of the latest 512 times of all senders together; a copy of an earlier event is dropped as
 * too old. Normally each event gets its own Lamport time. In a burst, several events share a time.
 *
 * A time is shared only until the next packet or state leaves this node. A member that joins afterwards ignores events up to
 * the highest time that its seed has seen, and must not miss those that are sent after its join.
 */
import { TokenBucket } from "@hearsay/core";
import type { LamportClock } from "../model/lamport.ts";

/**
 * Lamport times that all nodes together may use: per second on average, and at once. The other half of Serf's 512 is left for
 * late copies.
 */
const timesPerSecond = 100;
const timesAtOnce = 256;
/** Below this number of remaining times, events share them. */
const sharingBelow = timesAtOnce / 2;
/**
 * Most events of this node with one time. Hearsay members keep at most 512 events of one time, and several members may use the
 * same time.
 */
const maxSharing = 32;
/** Longest wait for a free Lamport time: ms. Without it, peers that use up all times could silence this node. */
const maxWaitMs = 1000;

export class EventTimes {
  readonly #clock: LamportClock;
  readonly #unused = new TokenBucket(timesPerSecond, timesAtOnce);
  /** This node's latest time while further events may share it, else 0. */
  #open = 0;
  #sharing = 0;
  #waitsSince = Number.POSITIVE_INFINITY;

  constructor(clock: LamportClock) {
    this.#clock = clock;
  }

  /** To be called when a peer's event has moved the clock. */
  onNewTime(now: number): void {
    this.#unused.take(now);
  }

  /** To be called when a packet or a state leaves this node: no later event may share the latest time. */
  close(): void {
    this.#open = 0;
  }

  /** The Lamport time for the next event while no other member is alive. */
  nextAlone(): number {
    this.#open = 0;
    const { time } = this.#clock;
    this.#clock.increment();
    return time;
  }

  /**
   * The Lamport time for the next event. Undefined if the event has to wait; try again after `retryMs`.
   * @param inBurst more events are queued after this one
   * @param isTaken whether another event prevents this event from having the given time
   */
  next(inBurst: boolean, isTaken: (lTime: number) => boolean, now: number): number | undefined {
    const unused = this.#unused.available(now);
    const open = this.#open;
    const canShare = open !== 0 && open === this.#clock.time - 1 && this.#sharing < maxSharing;
    if (canShare && (inBurst || unused < sharingBelow) && !isTaken(open)) {
      this.#sharing++;
      return open;
    }
    this.#waitsSince = Math.min(this.#waitsSince, now);
    if (!this.#unused.take(now) && now - this.#waitsSince < maxWaitMs) return undefined;
    this.#waitsSince = Number.POSITIVE_INFINITY;
    this.#open = this.#clock.time;
    this.#sharing = 1;
    this.#clock.increment();
    return this.#open;
  }
}

/** Delay before `next` is tried again: ms. */
export const retryMs = 1000 / timesPerSecond;
