/**
 * Timer table: a deadline for each timer, which has a kind and a key. Setting a timer again replaces its deadline, so there are
 * no handles to cancel. Equal deadlines fire in the order of `TimerKind`, then of the keys, so that a simulation is determined
 * by its seed.
 *
 * Most kinds have at most one timer, with key 0. A kind with other keys gets a heap when it first needs one.
 */

import { TimerHeap, type TimerKey } from "../util/timer-heap.ts";

/** Purpose of a timer. Equal deadlines fire in this order. */
export const TimerKind = {
  /** No ack within the probe timeout: send indirect pings. */
  probeTimeout: 0,
  /** No ack within a few round-trip times: ping over TCP. */
  probeStream: 1,
  /** The probe is over: suspect the member if there was no ack. Key: 0, or the sequence number of an overdue probe. */
  probeEnd: 2,
  /** No ack for a relayed ping: send a nack. Key: sequence number of the relayed ping. */
  relay: 3,
  /** No refutation within the suspicion timeout: declare the member dead. Key: name of the member. */
  suspicion: 4,
  /** Probe the next member. */
  probe: 5,
  gossip: 6,
  pushPull: 7,
  earlySync: 8,
  reconnect: 9,
  reclaim: 10,
  leave: 11,
  /** Send the next part of a backlog of user messages. */
  backlog: 12,
  /** No ack at the old address of a member that may have moved. Key: name of the member. */
  move: 13,
  /** The next step of `second-hand-deaths.ts`. Key: name of the suspect. */
  verification: 14,
  /** Ping the members that are unverified after an absence (`absence.ts`). */
  absence: 15,
  /** Merge the next slice of a long member list. */
  merge: 16,
} as const;
export type TimerKind = (typeof TimerKind)[keyof typeof TimerKind];

const kinds = Object.keys(TimerKind).length;
const never = Number.POSITIVE_INFINITY;

export class TimerTable {
  /** The earliest deadline of each kind. */
  readonly #earliest = new Array<number>(kinds).fill(never);
  readonly #heaps: (TimerHeap | undefined)[] = new Array<undefined>(kinds).fill(undefined);
  #next = never;

  /** ms; Infinity when no timer is set. */
  get next(): number {
    return this.#next;
  }

  get length(): number {
    let length = 0;
    for (const [kind, earliest] of this.#earliest.entries()) {
      length += this.#heaps[kind]?.length ?? (earliest === never ? 0 : 1);
    }
    return length;
  }

  /** Latest time for the next wake-up: the earliest of all deadlines with the slack of their kinds. ms; Infinity without a timer. */
  latestDeadline(slackMs: (kind: TimerKind) => number): number {
    let latest = never;
    for (let kind = 0; kind < kinds; kind++) {
      const earliest = this.#earliest[kind]!;
      // A later deadline cannot lower the result.
      if (earliest < latest) latest = Math.min(latest, earliest + slackMs(kind as TimerKind));
    }
    return latest;
  }

  set(kind: TimerKind, key: TimerKey, deadline: number): void {
    const heap = this.#heaps[kind] ?? (key === 0 ? undefined : this.#makeHeap(kind));
    heap?.set(key, deadline);
    this.#setEarliest(kind, heap?.next ?? deadline);
  }

  get(kind: TimerKind, key: TimerKey = 0): number | undefined {
    const heap = this.#heaps[kind];
    if (heap) return heap.get(key);
    const deadline = this.#earliest[kind]!;
    return key !== 0 || deadline === never ? undefined : deadline;
  }

  clear(kind: TimerKind, key: TimerKey = 0): void {
    const heap = this.#heaps[kind];
    heap?.clear(key);
    if (heap || key === 0) this.#setEarliest(kind, heap?.next ?? never);
  }

  /** Removes the first timer that is due at `now` and calls `fire` with it. Returns false if none is due. */
  fireDue(now: number, fire: (kind: TimerKind, key: TimerKey) => void): boolean {
    const next = this.#next;
    if (next > now || next === never) return false;
    const kind = this.#earliest.indexOf(next) as TimerKind;
    const key = this.#heaps[kind]?.firstKey ?? 0;
    this.clear(kind, key);
    fire(kind, key);
    return true;
  }

  /** Delays all timers of one kind by `ms`. */
  postpone(kind: TimerKind, ms: number): void {
    this.#heaps[kind]?.postpone(ms);
    this.#setEarliest(kind, this.#earliest[kind]! + ms);
  }

  #makeHeap(kind: TimerKind): TimerHeap {
    const heap = new TimerHeap();
    const earliest = this.#earliest[kind]!;
    if (earliest !== never) heap.set(0, earliest);
    this.#heaps[kind] = heap;
    return heap;
  }

  #setEarliest(kind: TimerKind, deadline: number): void {
    const before = this.#earliest[kind]!;
    this.#earliest[kind] = deadline;
    if (deadline <= this.#next) this.#next = deadline;
    else if (before === this.#next) {
      let next = never;
      for (const earliest of this.#earliest) if (earliest < next) next = earliest;
      this.#next = next;
    }
  }
}
