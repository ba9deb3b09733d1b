/**
 * The interface between the public API of channels and the protocol machine, in this thread (`channel-calls.ts`) or in the worker.
 * Arguments and messages can be cloned.
 */

import type { ReceivedMessage } from "../protocol/types.ts";
import type { SavedPosition } from "./channel-api.ts";

export type { ReceivedMessage } from "../protocol/types.ts";

/** The channels of one scope. */
export interface ChannelPort {
  /** Resolves when a subscriber has the message. */
  publish(channel: string, value: Uint8Array, signal: AbortSignal | undefined): Promise<void>;
  /** Begins to receive a channel. Resolves when all living members know of it. */
  subscribe(channel: string, start: SavedPosition, signal: AbortSignal | undefined): Promise<void>;
  unsubscribe(channel: string): Promise<void>;
}

export type ChannelListener = (message: ReceivedMessage) => void;
