/**
 * Backlog sender: sends waiting user messages (queue 2) faster than gossip rounds do.
 *
 * memberlist sends `gossipNodes` packets per gossip interval, however many messages wait: about a hundred short messages a
 * second in a small pool. When more messages wait than fit into one packet, this sender takes over until the queue is empty.
 * Several times per interval, it packs the oldest messages and sends each packet to as many members as a broadcast has
 * transmissions. In pools of up to `2 * gossipNodes + 1` members, these are all members. The rate of packets is limited.
 */

import { maxParts, type Shared } from "../context/shared.ts";
import { TimerKind } from "../context/timers.ts";
import type { Member } from "../model/member.ts";
import type { Gossip } from "./gossip.ts";

/** Sends per gossip interval. */
const sendsPerInterval = 8;
/** Packets per send, as a multiple of `gossipNodes`. A single packet may have more receivers than that. */
const packetsPerNode = 4;
/** Most missed sends that a late one makes up for, so that a busy process keeps its rate. */
const maxMissedSends = 4;

export class BacklogSender {
  readonly #s: Shared;
  readonly #gossip: Gossip;
  /** Called when a backlog has been sent. Gossip rounds do not repeat its packets, and some may be lost. */
  readonly #onSent: () => void;
  #lastSend = Number.NEGATIVE_INFINITY;

  constructor(shared: Shared, gossip: Gossip, onSent: () => void) {
    this.#s = shared;
    this.#gossip = gossip;
    this.#onSent = onSent;
  }

  /** A message was queued, or a member joined. */
  schedule(): void {
    const s = this.#s;
    const { bytes, length } = s.messageQueue;
    if (s.hasBacklog || bytes + 2 * length <= s.packetByteBudget || s.config.gossipIntervalMs <= 0) return;
    // Without a peer the messages wait for the next member to join.
    if (s.members.aliveCount <= 1) return;
    s.hasBacklog = true;
    s.timers.set(TimerKind.backlog, 0, s.now);
  }

  onTick(): void {
    const s = this.#s;
    const queue = s.messageQueue;
    const limit = this.#gossip.transmitLimit();
    const targets = this.#gossip.targets(limit);
    if (targets.length === 0 || queue.length === 0) {
      s.hasBacklog = false;
      if (targets.length > 0) this.#onSent();
      return;
    }
    const sends = Math.min(maxMissedSends, Math.max(1, (s.now - this.#lastSend) / this.#intervalMs()));
    const packets = Math.max(1, Math.floor((packetsPerNode * s.config.gossipNodes * sends) / targets.length));
    for (let i = 0; i < packets && queue.length > 0; i++) this.#sendPacket(targets, limit);
    this.#lastSend = s.now;
    s.timers.set(TimerKind.backlog, 0, s.now + this.#intervalMs());
  }

  #sendPacket(targets: readonly Member[], limit: number): void {
    const s = this.#s;
    const parts: Uint8Array[] = [];
    // Gossip rounds may have sent the oldest messages already.
    const receivers = targets.slice(0, Math.max(1, limit - s.messageQueue.oldestTransmits));
    const bytes = s.messageQueue.shift(parts, 2, s.packetByteBudget, maxParts) - 2 * parts.length;
    // The oldest message is too large for any packet: it is dropped.
    if (parts.length === 0) s.messageQueue.prune(s.messageQueue.length - 1);
    else for (const to of receivers) s.sends.push({ to, parts, bytes });
  }

  #intervalMs(): number {
    return this.#s.config.gossipIntervalMs / sendsPerInterval;
  }
}
