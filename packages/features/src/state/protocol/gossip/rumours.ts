/**
 * Rumour mongering (Demers et al., "Epidemic Algorithms for Replicated Database Maintenance", 1987, section 1.4): the table of the
 * recent writes that a node sends to random peers, each a limited number of times. Each packet carries all of them.
 */
import { setNewest } from "@hearsay/core";
import { idOf, includes, maxWaiting, type Update } from "../model/updates.ts";

interface Rumour {
  readonly update: Update;
  /** The number of packets that this node had sent when the write arrived. */
  readonly since: number;
}

export class Rumours {
  /** By item, oldest first. The oldest update of an owner includes the later ones. */
  readonly #waiting = new Map<string, Rumour[]>();
  #packets = 0;

  get size(): number {
    return this.#waiting.size;
  }

  get updates(): Update[] {
    return Array.from(this.#waiting.values(), (rumours) => rumours[0]!.update);
  }

  add(update: Update): void {
    const id = idOf(update);
    const rumours = this.#waiting.get(id);
    const rumour = { update, since: this.#packets };
    if (!rumours || !includes(rumours[0]!.update, update)) setNewest(this.#waiting, id, [rumour], maxWaiting);
    else if (rumours.at(-1)!.since < this.#packets) rumours.push(rumour);
  }

  /** Counts a packet, and drops the writes that were sent `limit` times. */
  onSent(limit: number): void {
    this.#packets++;
    for (const [id, rumours] of this.#waiting) {
      while (rumours[0] && this.#packets - rumours[0].since >= limit) rumours.shift();
      if (rumours.length === 0) this.#waiting.delete(id);
    }
  }

  delete(update: Update): void {
    this.#waiting.delete(idOf(update));
  }

  clear(): void {
    this.#waiting.clear();
  }
}
