/**
 * All channels of a node, driven like the other state machines: the driver passes in packets, changes of the peers and the time,
 * and polls packets, events and the next deadline.
 */
import { Fifo, type Rng, type Zone } from "@hearsay/core";
import { utf8Length } from "@hearsay/wire";
import { Channel } from "./channel.ts";
import type { Retention } from "./feed.ts";
import {
  type ChannelMessage,
  decodeChannelMessage,
  encodeChannelMessage,
  generationLimit,
  highestGenerationIn,
  maxChannelNameBytes,
  type Position,
} from "./messages.ts";
import { type ChannelPosition, type OtherZones, type OwnPlace, type ReceivedMessage, zoneIn } from "./types.ts";

export interface ChannelSettings extends Retention {
  /** Payload bytes that the channels of a node keep together. */
  readonly maxTotalBytes: number;
}

export const channelDefaults: ChannelSettings = {
  maxMessages: 1024,
  maxBytes: 4 * 1024 * 1024,
  maxAgeMs: 600_000,
  maxTotalBytes: 64 * 1024 * 1024,
};

export type ChannelEvent =
  | ({ readonly type: "channel-message" } & ReceivedMessage)
  /** A subscriber holds the message, or the channel has no subscriber. */
  | { readonly type: "channel-published"; readonly id: number }
  /** The subscription receives all messages from now on. */
  | { readonly type: "channel-ready"; readonly channel: string }
  /**
   * Over several zones: the bridges of this zone take part in too many other channels. The messages with these ids are not published, and a
   * subscription that was not ready has ended.
   */
  | { readonly type: "channel-refused"; readonly channel: string; readonly ids: readonly number[] };

export interface ChannelPeers {
  readonly name: string;
  /** Names of the live members that support channels, without this node. */
  living(): readonly string[];
  isAlive(name: string): boolean;
  /** This node's zone. Undefined: random subscribers are chosen among all. */
  readonly zone?: Zone | undefined;
  /** Name of a member's zone. Undefined if it has none, or does not forward messages within it. */
  zoneOf?(name: string): string | undefined;
  /** Set if the channels cover several zones. All names are `name.zone` then, and `living` are the members of this zone. */
  readonly others?: OtherZones;
  /** The wall clock, for the limit of generations: ms since 1970. Default: the machine's time. */
  wallAt?(now: number): number;
}

/** Most channels of a node that are in use. */
const maxChannels = 1024;
/** Closed channels of which a node remembers the number of its last message. */
const maxClosed = 16_384;
/** Packets sent in one interval, and its length: ms. More at once would overflow the receivers' socket buffers. */
const burstPackets = 128;
const burstMs = 5;
/** After this many packets with messages or published messages, the memory of all channels is compared with its limit. */
const checkEvery = 64;
/**
 * Over several zones, a new bridge greets the members of its zone that use channels in this one, which has no messages. They then greet
 * the bridge in their channels.
 */
const callChannel = "\0";
/** A bridge closes the channels that no program uses any more at this interval: ms. */
const cleanMs = 60_000;
/** A bridge that takes part in as many channels as it can looks at these intervals for some that no program uses any more: ms. */
const spaceMs = 1000;
/** And at this one, it asks the members whether they still use theirs: ms. */
const askMs = 60_000;
/** Packets that may wait when it asks about a further channel. The others are asked about another time. */
const maxAsking = 2048;
/** A new bridge may not know the bridges of other zones yet: ms. */
const newBridgeMs = 3000;
/** Packets that wait to be sent. Beyond it, new ones are dropped: a comparison sends them again. */
const maxWaiting = 65_536;

export class Channels {
  /**
   * Malformed messages, and packets dropped because too many waited. `full`: messages and subscriptions of this node that the bridges of its
   * zone have refused, and requests for further channels that this bridge has refused.
   */
  readonly stats = { malformed: 0, unsent: 0, full: 0 };
  readonly settings: ChannelSettings;
  readonly #all = new Map<string, Channel>();
  /** Closed channels in which this node has published. Subscribers would take messages with numbers from 1 for old ones. */
  readonly #closed = new Map<string, OwnPlace>();
  readonly #peers: ChannelPeers;
  readonly #rng: Rng;
  #generation: number;
  readonly #maxBytes: number;
  readonly #events = new Fifo<ChannelEvent>();
  readonly #packets = new Fifo<{ readonly to: string; readonly message: ChannelMessage }>();
  #burstAt = Number.NEGATIVE_INFINITY;
  #burstLeft = burstPackets;
  #now = 0;
  #lastId = 0;
  /** Number of packets with messages that have arrived, and of messages published. */
  #changes = 0;
  #isBridge = false;
  /** Over several zones: members of this zone that have used a channel, or passed its messages on. */
  readonly #users = new Set<string>();
  #bridgeSince = Number.NEGATIVE_INFINITY;
  #cleanAt = 0;
  #spaceAt = 0;
  #askAt = 0;

  /**
   * @param generation grows with each start of the process
   * @param maxBytes largest packet
   */
  constructor(
    peers: ChannelPeers,
    rng: Rng,
    generation: number,
    maxBytes: number,
    settings: Partial<ChannelSettings> = {},
  ) {
    this.#peers = peers;
    this.#rng = rng;
    this.#generation = generation;
    this.#maxBytes = maxBytes;
    this.settings = { ...channelDefaults, ...settings };
  }

  /**
   * Publishes a message. A `channel-published` event with the returned id follows. Returns undefined if too many messages wait for
   * a subscriber. Throws a RangeError for an invalid name, a message over `maxBytes`, or too many channels.
   */
  publish(channel: string, value: Uint8Array, now: number): number | undefined {
    this.#now = now;
    if (value.length > this.settings.maxBytes) {
      throw new RangeError(`channel: a message has ${value.length} bytes, where at most ${this.settings.maxBytes} may`);
    }
    const id = ++this.#lastId;
    const isPublished = this.#open(channel).publish(id, value, now);
    this.#count(now);
    return isPublished ? id : undefined;
  }

  /**
   * Begins to receive the messages of a channel. `channel-ready` follows. Throws like `publish`.
   * @param start where an earlier subscription ended
   * @param ageMs time since the earlier subscription began: senders that are not in `start` have published nothing since then
   * that it has read
   */
  subscribe(channel: string, now: number, start: ChannelPosition = new Map(), ageMs = 0): void {
    this.#now = now;
    this.#open(channel).subscribe(start, ageMs, now);
  }

  unsubscribe(channel: string): void {
    this.#all.get(channel)?.unsubscribe();
  }

  /** Payload bytes that all channels hold. */
  get bytes(): number {
    return [...this.#all.values()].reduce((sum, channel) => sum + channel.bytes, 0);
  }

  subscribers(channel: string): number {
    return this.#all.get(channel)?.subscribers ?? 0;
  }

  /** A member that supports channels is new, or alive again. */
  onPeer(name: string, now: number): void {
    this.#now = now;
    for (const channel of this.#all.values()) channel.onPeer(name, now);
  }

  /** @param forGood no member of that name is expected to return */
  onPeerGone(name: string, forGood: boolean, now: number): void {
    this.#now = now;
    if (forGood) this.#users.delete(name);
    for (const channel of this.#all.values()) channel.onPeerGone(name, forGood, now);
  }

  /** Over several zones: to be called when this node becomes a bridge, and when it ceases to be one. */
  setBridge(isBridge: boolean, now: number): void {
    if (isBridge === this.#isBridge) return;
    this.#now = now;
    this.#isBridge = isBridge;
    this.#bridgeSince = now;
    for (const channel of this.#all.values()) channel.setBridge(isBridge, true, now);
    if (isBridge) this.#add(callChannel);
    else this.#all.delete(callChannel);
  }

  /** Over several zones: a bridge of another zone can be reached, or has failed or left. */
  onBridge(name: string, isAlive: boolean, now: number): void {
    this.#now = now;
    for (const channel of this.#all.values()) channel.onBridge(name, isAlive, now);
  }

  /** Over several zones: this member of the zone is a bridge, and may have forgotten the channels that this node uses. */
  onOwnBridge(name: string, now: number): void {
    this.#now = now;
    for (const channel of this.#all.values()) if (!channel.hasBridge(name)) channel.greet(name, now);
  }

  /** Handles a packet. A malformed one is only counted. */
  handlePacket(from: string, bytes: Uint8Array, now: number): void {
    this.#now = now;
    const message = decodeChannelMessage(bytes);
    if (!message || highestGenerationIn(message) > generationLimit(this.#peers.wallAt?.(now) ?? now)) {
      this.stats.malformed++;
      return;
    }
    if (message.type === "hello" && this.#peers.others) {
      if (message.channel === callChannel) for (const other of this.#all.values()) other.greet(from, now);
      else if ((message.part?.isUser || message.part?.isBridge) && this.#peers.isAlive(from)) this.#users.add(from);
    }
    const channel = this.#all.get(message.channel) ?? this.#relayed(from, message);
    if (channel) {
      channel.handle(from, message, now);
      if (message.type === "data") this.#count(now);
    } else if (message.type === "hello" || message.type === "data" || (message.type === "positions" && message.reply)) {
      // This node does not use the channel, and answers that.
      const positions: ChannelMessage = {
        type: "positions",
        channel: message.channel,
        subscribed: false,
        reply: false,
        greeting: message.type === "hello",
        isFull: this.#isBridge && this.#all.size >= maxChannels,
        more: false,
        range: undefined,
        positions: message.type === "hello" ? [this.#ownPosition(message.channel)] : [],
      };
      this.#send(from, positions);
    }
  }

  nextDeadline(): number {
    let at = this.#packets.length > 0 ? this.#burstAt + burstMs : Number.POSITIVE_INFINITY;
    for (const channel of this.#all.values()) at = Math.min(at, channel.nextDeadline());
    return at;
  }

  handleTimeout(now: number): void {
    this.#now = now;
    for (const channel of this.#all.values()) if (now >= channel.nextDeadline()) channel.handleTimeout(now);
    // The programs of a whole zone may use many channels one after another.
    if (!this.#isBridge || now < this.#cleanAt) return;
    this.#cleanAt = now + cleanMs;
    this.#closeUnused();
  }

  /** The next packet, or undefined if there is none, or if enough were sent for now. */
  pollPacket(): { readonly to: string; readonly bytes: Uint8Array } | undefined {
    if (this.#now >= this.#burstAt + burstMs) {
      this.#burstAt = this.#now;
      this.#burstLeft = burstPackets;
    }
    if (this.#burstLeft === 0) return undefined;
    const packet = this.#packets.shift();
    if (!packet) return undefined;
    this.#burstLeft--;
    return { to: packet.to, bytes: encodeChannelMessage(packet.message) };
  }

  pollEvent(): ChannelEvent | undefined {
    return this.#events.shift();
  }

  /** Over several zones, a name may also contain that of a region. */
  get #maxNameBytes(): number {
    return maxChannelNameBytes * (this.#peers.others ? 2 : 1);
  }

  /** The position after this node's last message in a channel that is not open. */
  #ownPosition(channel: string): Position {
    const { generation, index, seq } = this.#closed.get(channel) ?? { generation: this.#generation, index: 0, seq: 0 };
    return { sender: this.#peers.name, generation, first: index + 1, last: index, seq, next: 0 };
  }

  /** Compares the memory of all channels with its limit from time to time. */
  #count(now: number): void {
    if (++this.#changes % checkEvery === 0) this.#shrink(now);
  }

  /** A bridge takes part in every channel that a program in its zone uses. */
  #relayed(from: string, message: ChannelMessage): Channel | undefined {
    const { type, channel } = message;
    const part = type === "hello" || type === "positions" ? message.part : undefined;
    if (!this.#isBridge || channel === callChannel || utf8Length(channel) > this.#maxNameBytes) return undefined;
    // Data and comparisons come from members that hold this node for a subscriber: it has restarted.
    const isByMate = zoneIn(from) === zoneIn(this.#peers.name) && (part?.isUser === true || type === "hello");
    if (!isByMate && type !== "data" && type !== "digest") return undefined;
    if (this.#hasSpace()) return this.#add(channel);
    this.stats.full++;
    return undefined;
  }

  /** Whether this node can take part in a further channel: for its program, or as a bridge. */
  #hasSpace(isForProgram = false): boolean {
    if (this.#all.size >= maxChannels && (isForProgram || this.#now >= this.#spaceAt)) {
      this.#spaceAt = this.#now + spaceMs;
      this.#closeUnused();
    }
    if (this.#all.size < maxChannels) return true;
    if (this.#now >= this.#askAt) {
      this.#askAt = this.#now + askMs;
      const channels = [...this.#all.values()];
      const first = this.#rng.below(channels.length);
      for (const channel of [...channels.slice(first), ...channels.slice(0, first)])
        if (this.#packets.length < maxAsking) channel.askUsers();
    }
    return false;
  }

  #closeUnused(): void {
    for (const [name, channel] of this.#all)
      if (name !== callChannel && channel.isUnused(this.#now)) this.#close(name, channel.ownPlace);
  }

  #close(name: string, place: OwnPlace | undefined): void {
    this.#all.delete(name);
    if (!place) return;
    this.#closed.set(name, place);
    if (this.#closed.size <= maxClosed) return;
    const [oldest, { generation }] = this.#closed.entries().next().value!;
    this.#closed.delete(oldest);
    // If that channel is opened again, its messages are those of a later process.
    this.#generation = Math.max(this.#generation, generation + 1);
  }

  /** Drops old messages until all channels together are within their limit. */
  #shrink(now: number): void {
    const channels = [...this.#all.values()].sort((a, b) => b.bytes - a.bytes);
    let bytes = channels.reduce((sum, channel) => sum + channel.bytes, 0);
    for (const channel of channels) {
      while (bytes > this.settings.maxTotalBytes) {
        const before = channel.bytes;
        if (!channel.shrink(now)) break;
        bytes -= before - channel.bytes;
      }
    }
  }

  #open(name: string): Channel {
    const known = this.#all.get(name);
    if (known) return known;
    const bytes = utf8Length(name);
    if (bytes < 1 || bytes > this.#maxNameBytes) {
      throw new RangeError(`channel: a name takes ${bytes} bytes, where 1 to ${this.#maxNameBytes} may`);
    }
    if (!this.#hasSpace(true)) throw new RangeError(`channel: there are ${maxChannels} already`);
    return this.#add(name);
  }

  #add(name: string): Channel {
    const { others } = this.#peers;
    const events = this.#events;
    const channel = new Channel(
      name,
      {
        name: this.#peers.name,
        generation: this.#generation,
        ownPlace: this.#closed.get(name),
        rng: this.#rng.fork(name),
        retention: this.settings,
        maxBytes: this.#maxBytes,
        peers: () => (name === callChannel ? [...this.#users] : this.#peers.living()),
        isAlive: (peer) => this.#peers.isAlive(peer),
        zone: this.#peers.zone,
        zoneOf: (peer) => this.#peers.zoneOf?.(peer),
        others: others && { bridges: () => others.bridges(), now: () => this.#now },
        send: (to, message) => this.#send(to, message),
        onMessage: (message) => events.push({ type: "channel-message", ...message }),
        onPublished: (id) => events.push({ type: "channel-published", id }),
        onReady: () => events.push({ type: "channel-ready", channel: name }),
        onRefused: (ids) => {
          this.stats.full += Math.max(1, ids.length);
          events.push({ type: "channel-refused", channel: name, ids });
        },
      },
      this.#now,
    );
    this.#all.set(name, channel);
    this.#closed.delete(name);
    if (this.#isBridge && name !== callChannel)
      channel.setBridge(true, this.#now < this.#bridgeSince + newBridgeMs, this.#now);
    return channel;
  }

  #send(to: string, message: ChannelMessage): void {
    if (this.#packets.length >= maxWaiting) this.stats.unsent++;
    else this.#packets.push({ to, message });
  }
}
