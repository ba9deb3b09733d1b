/**
 * Broadcast over the links of partial views: each member forwards the first copy of a message to all its neighbours but the
 * sender. So every broadcast also tests every link.
 */
import { evictOldest } from "@hearsay/core";
import type { FloodMessage } from "./messages.ts";

/** The links, as `PartialViews` holds them. */
export interface Links<Peer> {
  readonly active: readonly Peer[];
  confirmLink(from: Peer): void;
}

export class Flood<Peer> {
  readonly #links: Links<Peer>;
  readonly #send: (to: Peer, message: FloodMessage) => void;
  readonly #remembered: number;
  /** Ids of received broadcasts, the oldest first. */
  readonly #seen = new Set<FloodMessage["id"]>();

  /** @param remembered most ids to remember. A copy that arrives after its id was forgotten is delivered again */
  constructor(links: Links<Peer>, remembered: number, send: (to: Peer, message: FloodMessage) => void) {
    this.#links = links;
    this.#remembered = remembered;
    this.#send = send;
  }

  broadcast(id: FloodMessage["id"], payload: Uint8Array): void {
    this.#remember(id);
    this.#forward({ type: "broadcast", id, hops: 1, payload }, undefined);
  }

  /** Returns whether this is the first copy: the caller delivers its payload. */
  handle(from: Peer, message: FloodMessage): boolean {
    this.#links.confirmLink(from);
    if (this.#seen.has(message.id)) return false;
    this.#remember(message.id);
    this.#forward({ ...message, hops: message.hops + 1 }, from);
    return true;
  }

  #forward(message: FloodMessage, from: Peer | undefined): void {
    for (const peer of this.#links.active) if (peer !== from) this.#send(peer, message);
  }

  #remember(id: FloodMessage["id"]): void {
    evictOldest(this.#seen, this.#remembered - 1);
    this.#seen.add(id);
  }
}
