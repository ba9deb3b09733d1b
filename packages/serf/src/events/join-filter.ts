/**
 * Tells the user events that were sent after this node's join from the earlier ones. Lamport times cannot: after a partition, the
 * new events of the quieter side have lower times than the join. So the age in a push/pull decides.
 */
import type { EventSlot, SlotEvent } from "../model/messages.ts";
import { eventHash } from "./event-hash.ts";

const idOf = (lTime: number, { name, payload }: SlotEvent) => `${lTime} ${eventHash(name, payload)}`;

export class JoinFilter {
  readonly #joinedAt: number;
  /** The events that the join has skipped. An age omits the time in transit, so another peer can date them after the join. */
  readonly #skipped: ReadonlySet<string>;

  /** @param skipped the refused events in the state of the peer that this node has joined */
  constructor(joinedAt: number, skipped: readonly EventSlot[]) {
    this.#joinedAt = joinedAt;
    this.#skipped = new Set(skipped.flatMap(({ lTime, events }) => events.map((event) => idOf(lTime, event))));
  }

  isSinceJoin(lTime: number, event: SlotEvent, now: number): boolean {
    return event.ageMs !== undefined && now - event.ageMs > this.#joinedAt && !this.#skipped.has(idOf(lTime, event));
  }
}
