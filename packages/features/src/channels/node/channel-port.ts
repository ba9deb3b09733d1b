/**
 * The interface between the public API of channels and the protocol machine, in this thread (`channel-calls.ts`) or in the worker.
 * Arguments and messages can be cloned.
 */

import type { ChannelEvent } from "../protocol/model/types.ts";
import type { BacklogEntry } from "../protocol/resume/backlog.ts";
import type { SavedPosition } from "./channel-api.ts";

/** The channels of one scope. */
export interface ChannelPort {
  /** Resolves when a subscriber has the message, or this many if `receivers` is not 0. The bytes must not change. */
  publish(channel: string, value: Uint8Array, receivers: number, signal: AbortSignal | undefined): Promise<void>;
  /** Begins to receive a channel. Resolves when all living members know of it. */
  subscribe(channel: string, start: SavedPosition, signal: AbortSignal | undefined): Promise<void>;
  /** The messages after a position that a ready subscription does not bring. @param isFirst whether it began at that position */
  backlog(channel: string, start: SavedPosition, isFirst: boolean): Promise<BacklogEntry[]>;
  unsubscribe(channel: string): Promise<void>;
  /** While backpressure is on, this node confirms no messages of the channel, so that their senders wait. */
  setBackpressure(channel: string, isOn: boolean): Promise<void>;
  /** The living members that subscribe. */
  subscribers(channel: string, signal: AbortSignal | undefined): Promise<string[]>;
}

/** What the subscriptions of a channel read, in order. */
export type LogEntry = Extract<ChannelEvent, { readonly type: "channel-message" | "channel-forgotten" }>;
