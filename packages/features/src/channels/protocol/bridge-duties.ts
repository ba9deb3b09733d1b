/**
 * Over several zones: which channels a node keeps open. A bridge takes part in every channel that a program in its zone uses, up to a
 * limit, and closes those that no program uses any more.
 */
import type { Rng } from "@hearsay/core";
import { utf8Length } from "@hearsay/wire";
import { askMs, callChannel, cleanMs, maxAsking, maxChannels, newBridgeMs, spaceMs } from "./limits.ts";
import { type ChannelContext, type ChannelPeers, zoneIn } from "./model/types.ts";
import { type ChannelMessage, maxChannelNameBytes } from "./peers/messages.ts";
import type { Transport } from "./peers/transport.ts";
import { WideChannel } from "./wide-channel.ts";

/** The open channels of the node, which are all wide ones. */
interface ChannelTable {
  readonly all: ReadonlyMap<string, WideChannel>;
  add(name: string): void;
  close(channel: WideChannel): void;
  inAll(call: (channel: WideChannel) => void): void;
  onFull(): void;
}

/** A channel's name may also contain a region's name. */
export const maxWideNameBytes = 2 * maxChannelNameBytes;

export class BridgeDuties {
  readonly #peers: ChannelPeers;
  readonly #rng: Rng;
  readonly #transport: Transport;
  readonly #table: ChannelTable;
  /** Members of this zone that have used a channel, or passed its messages on. */
  readonly #users = new Set<string>();
  #isBridge = false;
  #bridgeSince = Number.NEGATIVE_INFINITY;
  #cleanAt = 0;
  #spaceAt = 0;
  #askAt = 0;

  constructor(peers: ChannelPeers, rng: Rng, transport: Transport, table: ChannelTable) {
    this.#peers = peers;
    this.#rng = rng;
    this.#transport = transport;
    this.#table = table;
  }

  /** Whether this node is a bridge that refuses further channels. */
  get isFull(): boolean {
    return this.#isBridge && this.#table.all.size >= maxChannels;
  }

  makeChannel(context: ChannelContext, now: number): WideChannel {
    const { channel: name } = context;
    if (name === callChannel) context.peers = () => [...this.#users];
    const channel = new WideChannel(context, now);
    if (this.#isBridge && name !== callChannel) channel.setBridge(true, now < this.#bridgeSince + newBridgeMs, now);
    return channel;
  }

  setBridge(isBridge: boolean, now: number): void {
    if (isBridge === this.#isBridge) return;
    const table = this.#table;
    this.#isBridge = isBridge;
    this.#bridgeSince = now;
    table.inAll((channel) => channel.setBridge(isBridge, true, now));
    if (isBridge) table.add(callChannel);
    else table.close(table.all.get(callChannel)!);
  }

  onPeerRemoved(name: string): void {
    this.#users.delete(name);
  }

  /** Called before a message is handled. Opens its channel if this bridge is needed there. */
  onMessage(from: string, message: ChannelMessage, now: number): void {
    const table = this.#table;
    const { type, channel } = message;
    const part = type === "hello" || type === "positions" ? message.part : undefined;
    if (type === "hello") {
      if (channel === callChannel) table.inAll((other) => other.greet(from, now));
      else if ((part?.isUser || part?.isBridge) && this.#peers.isAlive(from)) this.#users.add(from);
    }
    if (!this.#isBridge || table.all.has(channel) || utf8Length(channel) > maxWideNameBytes) return;
    // Data and digests come from members that hold this node for a subscriber: it has restarted.
    const isByMate = zoneIn(from) === zoneIn(this.#peers.name) && (part?.isUser === true || type === "hello");
    if (!isByMate && type !== "data" && type !== "digest") return;
    if (this.hasSpace(false, now)) table.add(channel);
    else table.onFull();
  }

  /** Whether this node can take part in a further channel: for its program, or as a bridge. */
  hasSpace(isForProgram: boolean, now: number): boolean {
    const { all } = this.#table;
    if (all.size >= maxChannels && (isForProgram || now >= this.#spaceAt)) {
      this.#spaceAt = now + spaceMs;
      this.#closeUnused(now);
    }
    if (all.size < maxChannels) return true;
    if (now >= this.#askAt) this.#askUsers(now);
    return false;
  }

  /** The programs of a whole zone may use many channels one after another. */
  handleTimeout(now: number): void {
    if (!this.#isBridge || now < this.#cleanAt) return;
    this.#cleanAt = now + cleanMs;
    this.#closeUnused(now);
  }

  /** Asks members whether they still use their channels. Begins at a random channel, because not all questions may fit. */
  #askUsers(now: number): void {
    this.#askAt = now + askMs;
    const channels = [...this.#table.all.values()];
    const first = this.#rng.below(channels.length);
    for (const channel of [...channels.slice(first), ...channels.slice(0, first)]) {
      if (this.#transport.waiting < maxAsking) channel.askUsers();
    }
  }

  #closeUnused(now: number): void {
    for (const [name, channel] of this.#table.all)
      if (name !== callChannel && channel.isUnused(now)) this.#table.close(channel);
  }
}
