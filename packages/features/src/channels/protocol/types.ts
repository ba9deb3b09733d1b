/** Types that the parts of a channel share. */
import type { Rng, Zone } from "@hearsay/core";
import type { Retention } from "./feed.ts";
import type { ChannelMessage } from "./messages.ts";

/** A message as a subscriber receives it. */
export interface ReceivedMessage {
  readonly channel: string;
  readonly from: string;
  readonly generation: number;
  /** Index of the message's last record: with `generation` and `seq`, the position after the message. */
  readonly index: number;
  /** Counts the messages of the sender's process in this channel, from 1. */
  readonly seq: number;
  readonly value: Uint8Array;
  /** Messages of this sender that were lost before this one, because no member holds them any more. */
  readonly missed: number;
  /** The first message of a new process of the sender. */
  readonly restarted: boolean;
  /** Counts the messages of the sender since the subscription began, with those that were missed. */
  readonly ordinal: number;
}

/** Where a subscription continues: by sender, the process and the last message received. */
export type ChannelPosition = ReadonlyMap<
  string,
  { readonly generation: number; readonly index: number; readonly seq: number }
>;

export interface OtherZones {
  /** Living bridges of other zones that a bridge reaches. */
  bridges(): readonly string[];
}

/** The last message that this node has published in a channel. */
export interface OwnPlace {
  readonly generation: number;
  readonly index: number;
  readonly seq: number;
  /** When it was published: ms. */
  readonly droppedAt: number;
}

export interface ChannelContext {
  /** This node's name. */
  readonly name: string;
  readonly generation: number;
  /** Set if the channel was closed, and is opened again: this node's messages continue there. */
  readonly ownPlace?: OwnPlace | undefined;
  readonly rng: Rng;
  readonly retention: Retention;
  /** Largest encoded message: bytes. */
  readonly maxBytes: number;
  /** Names of the other live members that support channels. */
  peers(): readonly string[];
  isAlive(name: string): boolean;
  /** This node's zone. Undefined: random subscribers are chosen among all. */
  readonly zone: Zone | undefined;
  /** Name of a member's zone. Undefined if it has none, or does not forward messages within it. */
  zoneOf(name: string): string | undefined;
  /** Undefined in a channel of one zone. */
  readonly others: { bridges(): readonly string[]; now(): number } | undefined;
  send(to: string, message: ChannelMessage): void;
  onMessage(message: ReceivedMessage): void;
  /** A subscriber holds the message, or the channel has no subscriber. */
  onPublished(id: number): void;
  /** The subscription receives all messages from now on. */
  onReady(): void;
  /**
   * The bridges of this zone take part in too many other channels. The messages with these ids are not published, and a subscription that
   * was not ready has ended.
   */
  onRefused(ids: readonly number[]): void;
}

/** The text of the error if the bridges of a zone refuse a channel. */
export const channelRefusal = "channel: this zone uses as many channels of several zones as its bridges can take";

/** The zone of a member that is named `name.zone`. */
export function zoneIn(name: string): string {
  return name.slice(name.lastIndexOf(".") + 1);
}

/** Whether a member belongs to another zone. */
export function isElsewhere(name: string, context: ChannelContext): boolean {
  return context.others !== undefined && zoneIn(name) !== zoneIn(context.name);
}
