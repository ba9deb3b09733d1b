/**
 * Broadcast over the links of partial views with about one copy for each member: Plumtree (Leitão, Pereira, Rodrigues: "Epidemic
 * Broadcast Trees", SRDS 2007). All links begin as eager and carry broadcasts. A link that brings a second copy becomes lazy and
 * carries only announcements, so that the eager links form a tree. A member that has an announcement but not the broadcast requests
 * it, which makes the link eager again.
 *
 * `features/src/broadcast-tree/protocol/broadcast-tree.ts` is for packets that may be lost, and for pools whose members all know each other. Here the driver reports
 * broken links, so that nothing is repeated.
 */
import { evictOldest } from "@hearsay/core";
import type { FloodMessage, TreeMessage } from "./messages.ts";

/** The links, as `PartialViews` holds them. */
interface Links<Peer> {
  readonly active: readonly Peer[];
  confirmLink(from: Peer): void;
}

type Id = FloodMessage["id"];

export class LinkTree<Peer> {
  readonly #links: Links<Peer>;
  readonly #send: (to: Peer, message: TreeMessage) => void;
  readonly #remembered: number;
  readonly #prunes: boolean;
  /** Neighbours that get only announcements. */
  readonly #lazy = new Set<Peer>();
  /** Broadcasts as this member forwards them, the oldest first. */
  readonly #kept = new Map<Id, FloodMessage>();
  /** The neighbours that have announced a missing broadcast. */
  readonly #missing = new Map<Id, Peer[]>();

  /**
   * @param remembered most broadcasts to keep. One that arrives after it was evicted is delivered again
   * @param prunes false: all links stay eager, so that each broadcast floods the pool and tests every link
   */
  constructor(links: Links<Peer>, remembered: number, send: (to: Peer, message: TreeMessage) => void, prunes = true) {
    this.#prunes = prunes;
    this.#links = links;
    this.#remembered = remembered;
    this.#send = send;
  }

  broadcast(id: Id): void {
    this.#forward({ type: "broadcast", id, hops: 1 }, undefined);
  }

  /** Returns whether the message is a new broadcast. */
  handle(from: Peer, message: TreeMessage): boolean {
    switch (message.type) {
      case "broadcast":
        this.#links.confirmLink(from);
        if (this.#kept.has(message.id)) {
          if (!this.#prunes) return false;
          this.#lazy.add(from);
          this.#send(from, { type: "prune" });
          return false;
        }
        this.#lazy.delete(from);
        this.#missing.delete(message.id);
        this.#forward({ ...message, hops: message.hops + 1 }, from);
        return true;
      case "prune":
        this.#lazy.add(from);
        return false;
      case "announce":
        this.#links.confirmLink(from);
        if (!this.#kept.has(message.id)) this.#onMissing(message.id, from);
        return false;
      case "graft": {
        this.#lazy.delete(from);
        const kept = this.#kept.get(message.id);
        if (kept) this.#send(from, kept);
        return false;
      }
    }
  }

  /**
   * Requests the announced broadcasts that have not arrived. To be called when the eager links have had time to bring them, and again
   * while it returns true.
   */
  requestMissing(): boolean {
    for (const [id, peers] of this.#missing) {
      const peer = peers.shift()!;
      if (peers.length === 0) this.#missing.delete(id);
      this.#lazy.delete(peer);
      this.#send(peer, { type: "graft", id });
    }
    return this.#missing.size > 0;
  }

  #onMissing(id: Id, from: Peer): void {
    const peers = this.#missing.get(id);
    if (peers) {
      if (!peers.includes(from)) peers.push(from);
      return;
    }
    evictOldest(this.#missing, this.#remembered - 1);
    this.#missing.set(id, [from]);
  }

  #forward(message: FloodMessage, from: Peer | undefined): void {
    evictOldest(this.#kept, this.#remembered - 1);
    this.#kept.set(message.id, message);
    const { active } = this.#links;
    // A former neighbour that returns is a new link.
    for (const peer of this.#lazy) if (!active.includes(peer)) this.#lazy.delete(peer);
    for (const peer of active) {
      if (peer !== from) this.#send(peer, this.#lazy.has(peer) ? { type: "announce", id: message.id } : message);
    }
  }
}
