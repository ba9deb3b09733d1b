/** The public API of channels. */

import type { CallOptions } from "@hearsay/node/api/cancellation";
import type { Received, Sendable } from "@hearsay/node/api/json-types";
import type { Scope } from "@hearsay/node/api/serf-api";
import type { StateValue } from "../../state/node/state-api.ts";
import type { ChannelSettings } from "../protocol/channels.ts";

/** A message of a channel. */
export interface ChannelMessage<T = StateValue> {
  /** Name of the member that published it. */
  readonly from: string;
  /** Sequence number of the message, from 1. Each process of a sender counts its messages in each channel. */
  readonly seq: number;
  /** The published value. */
  readonly value: T;
  /** Messages of this sender before this one that the subscription did not receive, because they are no longer kept. */
  readonly missed: number;
  /** Whether this is the first message of a new process of the sender. */
  readonly restarted: boolean;
}

/** In a saved position: when the first of these subscriptions began, in ms since 1970. No member has this name. */
export const BEGIN = "";

/** Where a subscription continues. Can be stored as JSON. By sender: generation, index and number of the last message. */
export type SavedPosition = Readonly<Record<string, readonly [generation: number, index: number, seq: number]>>;

/** Options of `HearsayNode.channel`. */
export interface ChannelOptions {
  /**
   * Members that the channel connects: this pool (`zone`, default), all zones in this node's region (`region`), or all
   * zones (`all`). They are different channels, also if their names are equal. With `region` and `all`, the sender of a message is
   * `name.zone`.
   */
  readonly scope?: Scope;
}

/** Options of `Channel.subscribe`. */
export interface SubscribeOptions {
  /** `ChannelSubscription.position` of an earlier subscription. Default: begin with the messages published from now on. */
  readonly position?: SavedPosition;
  /** Whether the messages of this node are received too. Default: true. */
  readonly self?: boolean;
  /**
   * Called as soon as this subscription is known to have lost messages of a sender, also if no further message arrives. The field
   * `missed` of that sender's next message counts the same messages. Also called when a member or zone returns after more than
   * `channels.maxAgeMs`: `missed` is 1 if the count is unknown.
   */
  readonly onMissed?: (loss: { readonly from: string; readonly missed: number }) => void;
  /** Ends the subscription. */
  readonly signal?: AbortSignal;
}

/** Options of `Channel.publish`. */
export interface ChannelPublishOptions extends CallOptions {
  /** Waits until this many subscribers on other members have the message, also if there are fewer yet. Only in the scope `zone`. */
  readonly minReceivers?: number;
}

/** The result of `Channel.subscribe`. Iterate it for the messages. */
export interface ChannelSubscription<T = StateValue> extends AsyncIterableIterator<ChannelMessage<T>> {
  /**
   * Resolves when all living members know of the subscription: it then receives every message that is published. Rejects with CHANNEL_FULL if
   * this node or its zone uses too many channels.
   */
  readonly ready: Promise<void>;
  /** The position after the last message that was read. */
  readonly position: SavedPosition;
  /** Ends the subscription, and its loops. */
  close(): void;
}

/** A publish/subscribe (pub/sub) channel. Messages arrive once and in each sender's order; `missed` counts lost messages. */
export interface Channel<T = StateValue, Published = T> extends AsyncIterable<ChannelMessage<T>> {
  /** The channel's name. */
  readonly name: string;
  /**
   * Publishes a message. Resolves when a subscriber on another member has it, or when there is none. In a burst the call waits
   * until earlier messages have reached the slowest subscriber. The value is copied.
   * @throws NodeError BAD_VALUE, VALUE_TOO_LARGE (over 4 MiB), CHANNEL_FULL, TIMED_OUT (after 30 s; it may still arrive), ABORTED, LEFT, CLOSED
   */
  publish(value: Published, options?: ChannelPublishOptions): Promise<void>;
  /**
   * Receives the messages of all members, this node included. `for await (… of channel)` does the same. A reader that is slower
   * than the messages costs no memory: `missed` counts the messages that it lost. The result works with `using`.
   * @throws NodeError BAD_OPTION, LEFT, CLOSED
   */
  subscribe(options?: SubscribeOptions): ChannelSubscription<T> & Disposable;
  /**
   * The sorted names of the living members that subscribe, this node included. Only in the scope `zone`.
   * @throws NodeError TIMED_OUT (a living member has not said for 30 s whether it subscribes), UNSUPPORTED, ABORTED, LEFT, CLOSED
   */
  subscribers(options?: CallOptions): Promise<string[]>;
}

/** The functions of a node for channels. */
export interface ChannelApi {
  /**
   * The publish/subscribe (pub/sub) channel of this name. Messages arrive once and in each sender's order. After a partition, the
   * retained messages still arrive (by default 1,024 of each sender, up to 4 MiB and 10 minutes), and `missed` counts the others. Needs replicated state.
   * @throws NodeError BAD_KEY_NAME, UNSUPPORTED
   * @example
   * const messages = node.channel("invalidate").subscribe();
   * await messages.ready;
   * await node.channel("invalidate").publish("user:42");
   * for await (const { from, value } of messages) console.log(`${from} has changed ${value}`);
   */
  channel<T = StateValue>(name: string, options?: ChannelOptions): Channel<T>;
}

/** A channel for values of the type `T`. */
export type TypedChannel<T> = Channel<Received<T>, Exclude<Sendable<T>, void>>;

/** `HearsayNode.channel` for a map from names to the types of values. */
export interface TypedChannels<Types> {
  channel<Name extends keyof Types & string>(name: Name): TypedChannel<Types[Name]>;
  channel<Name extends keyof Types & string>(name: Name, options?: ChannelOptions): TypedChannel<Types[Name]>;
}

/** Options of `createNode` for channels. */
export interface ChannelNodeOptions {
  /**
   * How many messages of [channels](../../../../../docs/guides/channels.md) are kept for members that have missed some. Replaces single settings:
   * `maxMessages` (1,024) and `maxBytes` (4 MiB, also the largest message) of each sender, `maxAgeMs` (600,000), and
   * `maxTotalBytes` (64 MiB) of all channels of this node. Higher: members can be away for longer, at the cost of more memory.
   * Small messages take up to twice `maxTotalBytes` of live memory, and up to 6 times if each sender has fewer than 64 in a channel.
   */
  readonly channels?: Partial<ChannelSettings>;
}
