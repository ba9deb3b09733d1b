/**
 * Partial views of a large pool: HyParView (Leitão, Pereira, Rodrigues 2007). Each member knows some tens of the others, at any
 * size of the pool. The few members of its active view are its neighbours: links are symmetric, and broadcasts travel over them.
 * The passive view holds replacements for neighbours that fail.
 *
 * The driver delivers messages in order for each pair of members, as TCP does, and reports members that it cannot reach. It does
 * both after the call in which a message was sent.
 */
import type { Rng } from "@hearsay/core";
import type { ViewMessage } from "./messages.ts";

export interface ViewSettings {
  /** Most neighbours. The paper uses 5 for 10,000 members. */
  readonly activeSize: number;
  /** Most replacements. The paper uses 30 for 10,000 members. */
  readonly passiveSize: number;
  /** Length of the random walks that find neighbours for a new member, and partners for a shuffle. */
  readonly activeWalk: number;
  /** Remaining length at which a walk puts the new member into a passive view. */
  readonly passiveWalk: number;
  /** Members of the active and of the passive view in a shuffle. */
  readonly shuffleActive: number;
  readonly shufflePassive: number;
}

/** The values of the paper for 10,000 members. */
export const viewDefaults: ViewSettings = {
  activeSize: 5,
  passiveSize: 30,
  activeWalk: 6,
  passiveWalk: 3,
  shuffleActive: 3,
  shufflePassive: 4,
};

type SendView<Peer> = (to: Peer, message: ViewMessage<Peer>) => void;

export class PartialViews<Peer extends number | string> {
  readonly #self: Peer;
  readonly #settings: ViewSettings;
  readonly #rng: Rng;
  readonly #send: SendView<Peer>;
  readonly #active: Peer[];
  readonly #passive: Peer[];
  /** Members asked for a link that have not answered. Each of them holds a place in the active view. */
  readonly #requested: Peer[] = [];
  /** Members that have refused a link since the last shuffle. */
  #refused: Peer[] = [];
  /** Members named in the last shuffle: the first to be replaced by the members in the reply. */
  #offered: readonly Peer[] = [];

  /** @param known the views of an earlier run, or of a pool that is set up as a whole */
  constructor(
    self: Peer,
    settings: ViewSettings,
    rng: Rng,
    send: SendView<Peer>,
    known: { readonly active: readonly Peer[]; readonly passive: readonly Peer[] } = { active: [], passive: [] },
  ) {
    this.#self = self;
    this.#settings = settings;
    this.#rng = rng;
    this.#send = send;
    this.#active = [...known.active];
    this.#passive = [...known.passive];
  }

  /** The neighbours. */
  get active(): readonly Peer[] {
    return this.#active;
  }

  get passive(): readonly Peer[] {
    return this.#passive;
  }

  /** Joins the pool through one of its members. To be repeated with another contact if no neighbour is found. */
  join(contact: Peer): void {
    if (contact === this.#self || this.#isLinked(contact)) return;
    this.#makeRoom();
    this.#requested.push(contact);
    this.#send(contact, { type: "join" });
  }

  handle(from: Peer, message: ViewMessage<Peer>): void {
    switch (message.type) {
      case "join":
        this.#accept(from);
        for (const peer of this.#active) {
          if (peer !== from) this.#send(peer, { type: "forward-join", member: from, ttl: this.#settings.activeWalk });
        }
        return;
      case "forward-join":
        this.#onForwardJoin(from, message.member, message.ttl);
        return;
      case "neighbour":
        if (message.isUrgent || this.#active.includes(from) || this.#requested.includes(from) || this.#places > 0) {
          this.#accept(from);
        } else {
          this.#send(from, { type: "refuse" });
        }
        return;
      case "accept":
        if (remove(this.#requested, from)) {
          this.#link(from);
          this.#repair();
        } else if (!this.#active.includes(from)) {
          this.#send(from, { type: "disconnect" });
        }
        return;
      case "refuse":
        if (!remove(this.#requested, from)) return;
        this.#refused.push(from);
        this.#repair();
        return;
      case "disconnect":
        if (!remove(this.#active, from)) return;
        this.#remember(from);
        this.#repair();
        return;
      case "shuffle":
        this.#onShuffle(from, message.origin, message.peers, message.ttl);
        return;
      case "shuffle-reply":
        this.#merge(message.peers, this.#offered);
    }
  }

  /** A message to this member could not be delivered, or the connection to it has ended. */
  handleUnreachable(peer: Peer): void {
    remove(this.#passive, peer);
    const wasLinked = remove(this.#active, peer);
    if (remove(this.#requested, peer) || wasLinked) this.#repair();
  }

  /**
   * A message arrived that only neighbours send. If the sender is none, for example because this process has restarted, it learns
   * that the link has ended.
   */
  confirmLink(from: Peer): void {
    if (!this.#active.includes(from)) this.#send(from, { type: "disconnect" });
  }

  /** Exchanges some known members with a random one, and looks for missing neighbours. To be called at regular intervals. */
  shuffle(): void {
    this.#refused = [];
    this.#repair();
    const to = this.#neighbourBut(this.#self, this.#self);
    if (to === undefined) return;
    const { shuffleActive, shufflePassive, activeWalk } = this.#settings;
    this.#offered = sample(this.#passive, shufflePassive, this.#rng);
    const peers = [this.#self, ...sample(this.#active, shuffleActive, this.#rng), ...this.#offered];
    this.#send(to, { type: "shuffle", origin: this.#self, peers, ttl: activeWalk });
  }

  #onForwardJoin(from: Peer, member: Peer, ttl: number): void {
    const next = ttl > 0 && this.#active.length > 1 ? this.#neighbourBut(from, member) : undefined;
    if (next === undefined) {
      this.#request(member);
      return;
    }
    if (ttl === this.#settings.passiveWalk) this.#remember(member);
    this.#send(next, { type: "forward-join", member, ttl: ttl - 1 });
  }

  #onShuffle(from: Peer, origin: Peer, peers: readonly Peer[], ttl: number): void {
    const next = ttl > 1 && this.#active.length > 1 ? this.#neighbourBut(from, origin) : undefined;
    if (next !== undefined) {
      this.#send(next, { type: "shuffle", origin, peers, ttl: ttl - 1 });
      return;
    }
    if (origin === this.#self) return;
    const reply = sample(this.#passive, peers.length, this.#rng);
    this.#send(origin, { type: "shuffle-reply", peers: reply });
    this.#merge(peers, reply);
  }

  /** Asks a new member for a link, at the end of a walk. */
  #request(member: Peer): void {
    if (member === this.#self || this.#isLinked(member)) return;
    this.#makeRoom();
    this.#requested.push(member);
    this.#send(member, { type: "neighbour", isUrgent: true });
  }

  #accept(from: Peer): void {
    if (!this.#active.includes(from)) {
      if (!remove(this.#requested, from)) this.#makeRoom();
      this.#link(from);
    }
    this.#send(from, { type: "accept" });
  }

  #link(peer: Peer): void {
    remove(this.#passive, peer);
    this.#active.push(peer);
  }

  /** Replaces a missing neighbour by a member of the passive view. Asks one at a time. */
  #repair(): void {
    if (this.#requested.length > 0 || this.#places <= 0) return;
    const candidates =
      this.#refused.length === 0 ? this.#passive : this.#passive.filter((peer) => !this.#refused.includes(peer));
    if (candidates.length === 0) return;
    const peer = candidates[this.#rng.below(candidates.length)]!;
    this.#requested.push(peer);
    this.#send(peer, { type: "neighbour", isUrgent: this.#active.length === 0 });
  }

  /** Free places in the active view. */
  get #places(): number {
    return this.#settings.activeSize - this.#active.length - this.#requested.length;
  }

  /** Frees a place in the active view: ends a random link, or else forgets a request. */
  #makeRoom(): void {
    if (this.#places > 0) return;
    if (this.#active.length === 0) {
      this.#requested.shift();
      return;
    }
    const dropped = this.#active[this.#rng.below(this.#active.length)]!;
    remove(this.#active, dropped);
    this.#send(dropped, { type: "disconnect" });
    this.#remember(dropped);
  }

  /**
   * Adds members to the passive view.
   * @param sent members that the other side has received in exchange: the first to be replaced
   */
  #merge(peers: readonly Peer[], sent: readonly Peer[]): void {
    let next = 0;
    for (const peer of peers) {
      if (!this.#isNew(peer)) continue;
      while (this.#isFull && next < sent.length) remove(this.#passive, sent[next++]!);
      this.#remember(peer);
    }
  }

  /** Adds a member to the passive view, in place of a random one if the view is full. */
  #remember(peer: Peer): void {
    if (!this.#isNew(peer)) return;
    if (this.#isFull) remove(this.#passive, this.#passive[this.#rng.below(this.#passive.length)]!);
    this.#passive.push(peer);
  }

  get #isFull(): boolean {
    return this.#passive.length >= this.#settings.passiveSize;
  }

  #isNew(peer: Peer): boolean {
    return peer !== this.#self && !this.#active.includes(peer) && !this.#passive.includes(peer);
  }

  #isLinked(peer: Peer): boolean {
    return this.#active.includes(peer) || this.#requested.includes(peer);
  }

  /** A random neighbour other than these two. */
  #neighbourBut(a: Peer, b: Peer): Peer | undefined {
    const active = this.#active;
    const start = this.#rng.below(active.length);
    for (let i = 0; i < active.length; i++) {
      const peer = active[(start + i) % active.length]!;
      if (peer !== a && peer !== b) return peer;
    }
    return undefined;
  }
}

/** Up to `count` different items, in random order. */
export function sample<T>(items: readonly T[], count: number, rng: Rng): T[] {
  const rest = [...items];
  for (let i = 0; i < count && i < rest.length; i++) {
    const other = i + rng.below(rest.length - i);
    [rest[i], rest[other]] = [rest[other]!, rest[i]!];
  }
  rest.length = Math.min(count, rest.length);
  return rest;
}

/** Removes an item; the order of the others may change. */
function remove<T>(items: T[], item: T): boolean {
  const at = items.indexOf(item);
  if (at < 0) return false;
  const last = items.pop()!;
  if (at < items.length) items[at] = last;
  return true;
}
