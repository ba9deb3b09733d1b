/**
 * Channels of all zones. Every member with levels that uses them has this second instance of `Channels`, whose members are those of
 * `Links`. Bridges pass the messages on.
 */
import { channelMessageType, type Rng } from "@hearsay/core";
import { Capability } from "@hearsay/mesh/capabilities";
import type { CapablePeer } from "@hearsay/mesh/capable-peers";
import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import { type ChannelEvent, Channels } from "../../channels/protocol/channels.ts";
import type { ChannelPosition } from "../../channels/protocol/types.ts";
import type { LinkProtocol, Links } from "./links.ts";

/** First byte of the messages. */
export const wideChannelType = channelMessageType;

export interface WideChannelsOptions {
  /** Name of this node in the upper pool. */
  readonly name: string;
  readonly links: Links;
  /** The machine of the zone. Settings and the generation are taken from it. */
  readonly lower: ExtendedSerf;
  readonly rng: Rng;
  /** Called with all events of a call at once. */
  onEvents(events: readonly ChannelEvent[]): void;
}

export class WideChannels implements LinkProtocol {
  readonly #machine: Channels;
  readonly #options: WideChannelsOptions;
  /** Living members of this zone and bridges of other zones, for the present version of the links. */
  #mates: readonly string[] = [];
  #bridges: readonly string[] = [];
  #version = -1;
  /** Known members, and whether they were alive. */
  readonly #known = new Set<string>();
  #isSending = false;

  constructor(options: WideChannelsOptions) {
    this.#options = options;
    const { name, links, lower, rng } = options;
    const peers = {
      name,
      living: () => this.#review().#mates,
      isAlive: (peer: string) => links.zone.has(peer) && this.#isAlive(peer),
      others: { bridges: () => this.#review().#bridges },
      wallAt: (now: number) => lower.state.wallAt(now),
    };
    const { generation } = lower.state.inspect();
    this.#machine = new Channels(peers, rng.fork("wide-channels"), generation, links.maxBytes, lower.channelSettings);
  }

  // Commands. `send` has to follow: it reports the events, which the caller may expect only after the result

  publish(channel: string, value: Uint8Array, now: number): number | undefined {
    return this.#machine.publish(channel, value, now);
  }

  subscribe(channel: string, start: ChannelPosition, ageMs: number, now: number): void {
    this.#machine.subscribe(channel, now, start, ageMs);
  }

  unsubscribe(channel: string): void {
    this.#machine.unsubscribe(channel);
  }

  /** To be called when this node becomes a bridge, and when it ceases to be one. */
  setBridge(isBridge: boolean, now: number): void {
    this.#machine.setBridge(isBridge, now);
    this.send();
  }

  /** A bridge of this zone has sent a notice. */
  onNotice(from: string, now: number): void {
    this.#machine.onOwnBridge(from, now);
    this.send();
  }

  onPeer(name: string, now: number): void {
    const isAlive = this.#isAlive(name);
    if (isAlive === this.#known.has(name)) return;
    if (isAlive) this.#known.add(name);
    else this.#known.delete(name);
    const { links } = this.#options;
    if (!links.zone.has(name)) this.#machine.onBridge(name, isAlive, now);
    else if (isAlive) this.#machine.onPeer(name, now);
    else this.#machine.onPeerGone(name, links.peers.find(name) === undefined, now);
    this.send();
  }

  onMessage({ name }: CapablePeer, message: Uint8Array, now: number): void {
    this.#machine.handlePacket(name, message, now);
    this.send();
  }

  handleTimeout(now: number): void {
    this.#machine.handleTimeout(now);
    this.send();
  }

  nextDeadline(): number {
    return this.#machine.nextDeadline();
  }

  /** Sends the packets that are due, and reports the events. */
  send(): void {
    // A packet can lead to an event of the pool, and so to another call.
    if (this.#isSending) return;
    this.#isSending = true;
    const { links, onEvents } = this.#options;
    for (;;) {
      for (let packet = this.#machine.pollPacket(); packet; packet = this.#machine.pollPacket())
        links.send(packet.to, packet.bytes);
      const events: ChannelEvent[] = [];
      for (let event = this.#machine.pollEvent(); event; event = this.#machine.pollEvent()) events.push(event);
      if (events.length === 0) break;
      // The receiver of the events may publish more.
      onEvents(events);
    }
    this.#isSending = false;
  }

  /** Drops by reason: see `Channels.stats`. */
  get drops(): Channels["stats"] {
    return this.#machine.stats;
  }

  #isAlive(name: string): boolean {
    const peer = this.#options.links.peers.find(name);
    return peer?.alive === true && peer.can.includes(Capability.wideChannels);
  }

  #review(): this {
    const { zone, peers } = this.#options.links;
    if (zone.version === this.#version) return this;
    const living = peers.living(Capability.wideChannels);
    this.#mates = living.filter((name) => zone.has(name));
    this.#bridges = living.filter((name) => !zone.has(name));
    this.#version = zone.version;
    return this;
  }
}
