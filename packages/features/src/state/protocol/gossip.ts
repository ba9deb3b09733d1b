/**
 * Gossip of recent writes. It chooses the way in which a write spreads:
 *
 *   all recent writes fit into one packet    repeated to random peers     rumours.ts
 *   they do not: the node is busy            once to each neighbour       flood.ts
 *   large values, and bulk                   offered, then pulled         offers.ts
 *
 * Repetition tolerates the most faults, but sends each write 4 to 20 times. Flooding sends it about twice, and an offer once.
 * Delivery is not guaranteed: anti-entropy repairs losses.
 */
import { copiesPerZone, type Endpoint, type Rng, retransmitLimit } from "@hearsay/core";
import { MessageBuilder } from "./codec/encode.ts";
import { isOffer, rumourHead, type StateMessage } from "./codec/messages.ts";
import { Flood, type FloodParts } from "./flood.ts";
import type { Heartbeats } from "./heartbeats.ts";
import type { Item } from "./maps/packing.ts";
import type { Peer } from "./peers.ts";
import { Rumours } from "./rumours.ts";
import { type Line, type Update, versionsIn } from "./updates.ts";

/** A node stays busy for this many rounds after the last one in which it had much to send. */
const busyRounds = 5;
/** Rounds after which a writer offers its flooded writes to a random peer, in case its neighbours have missed them. */
const reminderRounds = 2;
/** Maximum number of items in such a reminder. A larger burst is offered on streams, which outlast a loss. */
const maxReminded = 64;

interface GossipParts extends FloodParts {
  readonly name: string;
  readonly heartbeats: Heartbeats;
}

export class Gossip {
  readonly #parts: GossipParts;
  readonly #rng: Rng;
  readonly #rumours = new Rumours();
  readonly #flood: Flood;
  #busyUntil = Number.NEGATIVE_INFINITY;
  /** This node's flooded writes of the last rounds, oldest round first. */
  readonly #reminders: Line[][] = [];

  constructor(parts: GossipParts, rng: Rng) {
    this.#parts = parts;
    this.#rng = rng;
    this.#flood = new Flood(parts);
  }

  /** Number of shared keys and owners that wait to be sent. */
  get size(): number {
    return this.#rumours.size + this.#flood.size;
  }

  get needsRound(): boolean {
    const { offers, heartbeats } = this.#parts;
    return (
      this.size > 0 || offers.areWaiting || heartbeats.wantsGossip || this.#reminders.some(({ length }) => length > 0)
    );
  }

  /** Spreads a write of this node. */
  onWrite(update: Update, now: number): void {
    this.#queueAt(now).add(update);
  }

  /**
   * Passes on the new writes of a message. In a calm pool a small repair is not passed on, because most peers have its writes.
   * @param isBulk whether the message was larger than a round's packets
   */
  onMessage(from: Endpoint, message: StateMessage, fresh: readonly Update[], isBulk: boolean, now: number): void {
    const { offers } = this.#parts;
    if (isBulk) this.#offer(fresh);
    else if (message.rumour || isOffer(message) || now < this.#busyUntil)
      for (const update of fresh) this.#queueAt(now).add(update);
    if (this.#flood.size === 0 && !offers.areWaiting) return;
    const versions = versionsIn(message);
    this.#flood.onHeld(from, versions);
    offers.onHeld(from, versions);
  }

  round(now: number): void {
    const { config, peers, offers } = this.#parts;
    const limit = retransmitLimit(config.retransmitMult, peers.aliveCount + 1);
    const targets = peers.someAlive(config.gossipNodes, limit, copiesPerZone, this.#rng);
    // Without live peers rumours are useless: anti-entropy will send the writes later.
    if (targets.length === 0) this.#rumours.clear();
    for (const { endpoint } of targets) this.#sendRumours(endpoint, limit, now);
    this.#remind(targets);
    // Repetition keeps a write for about three rounds, so this rate would fill its packet.
    if (this.#flood.flush(now) > config.maxPacketBytes / 3) this.#beBusy(now);
    offers.flush(now);
  }

  /** Notes this node's writes in this round's flood, and offers an earlier round's writes to one of these random peers. */
  #remind(targets: readonly Peer[]): void {
    const { name, updates, offers } = this.#parts;
    this.#reminders.push(updates.linesOf(this.#flood.updatesOf(name).slice(-maxReminded)));
    const due = this.#reminders.length > reminderRounds ? this.#reminders.shift()! : [];
    if (targets.length > 0 && due.length > 0) offers.add(targets[this.#rng.below(targets.length)]!.endpoint, due);
  }

  #offer(items: readonly Item[]): void {
    if (items.length === 0) return;
    const { peers, updates, offers } = this.#parts;
    const lines = updates.linesOf(items);
    for (const { endpoint } of peers.neighbours()) offers.add(endpoint, lines);
  }

  #queueAt(now: number): Rumours | Flood {
    return now < this.#busyUntil ? this.#flood : this.#rumours;
  }

  #sendRumours(to: Endpoint, limit: number, now: number): void {
    const { config, heartbeats } = this.#parts;
    const builder = this.#packRumours(to, now);
    this.#rumours.onSent(limit);
    if (config.heartbeatSpread === "gossip") heartbeats.fill(builder);
    if (!builder.isEmpty) this.#parts.send(to, builder.finish(rumourHead));
  }

  /** Packs all rumours. Those that exceed a packet by themselves move to the flood, and all do if the others exceed one together. */
  #packRumours(to: Endpoint, now: number): MessageBuilder {
    const { config, updates } = this.#parts;
    const newPacket = () => new MessageBuilder(config.maxPacketBytes, config.maxPacketWrites);
    const builder = newPacket();
    for (const update of this.#rumours.updates) {
      const rest = updates.pack(builder, update, to, now);
      if (rest === undefined) continue;
      const fitsNoPacket = updates.pack(newPacket(), rest, to, now) === rest;
      if (!fitsNoPacket) {
        this.#beBusy(now);
        return newPacket();
      }
      this.#rumours.delete(update);
      this.#flood.add(update);
    }
    return builder;
  }

  #beBusy(now: number): void {
    this.#busyUntil = now + busyRounds * this.#parts.config.gossipIntervalMs;
    for (const update of this.#rumours.updates) this.#flood.add(update);
    this.#rumours.clear();
  }
}
