/** Passes each received Serf message to the part that handles its type. memberlist carries Serf messages as user messages. */
import { firstExtensionType, type PacketSource } from "@hearsay/core";
import type { UserEvents } from "./events/user-events.ts";
import type { Intents } from "./membership/intents.ts";
import { SerfType } from "./model/messages.ts";
import type { SerfDropReason } from "./model/types.ts";
import type { PendingResponses } from "./queries/pending-responses.ts";
import type { Queries } from "./queries/queries.ts";
import type { Responses } from "./queries/responses.ts";

/**
 * Largest accepted Serf message: bytes. All senders use packets. Memberlist also accepts user messages by stream, which could
 * have tens of megabytes, and this node keeps thousands of queries and responses for a while.
 */
const maxMessageBytes = 0xffff;

interface DispatcherParts {
  readonly intents: Intents;
  readonly userEvents: UserEvents;
  readonly queries: Queries;
  readonly pending: PendingResponses;
  readonly responses: Responses;
  /** Handles messages outside Serf's range. Undefined: they are refused. */
  readonly onExtension: ((message: Uint8Array, from: PacketSource | undefined) => void) | undefined;
  readonly onDrop: (reason: SerfDropReason, from: PacketSource | undefined) => void;
}

export class MessageDispatcher {
  readonly #parts: DispatcherParts;
  #source: PacketSource | undefined;

  constructor(parts: DispatcherParts) {
    this.#parts = parts;
  }

  /** Sender of the received message that is being handled, for reports about it. */
  get source(): PacketSource | undefined {
    return this.#source;
  }

  /** Handles a message from the network. `message` is owned by this method. Returns false if a later copy may be accepted. */
  receive(message: Uint8Array, from: PacketSource | undefined, now: number): boolean {
    this.#source = from;
    const isDone = this.handle(message, from, now);
    this.#source = undefined;
    return isDone;
  }

  /** Handles any message, also one that this node sends to itself. `message` is owned by this method. */
  handle(message: Uint8Array, from: PacketSource | undefined, now: number): boolean {
    const { intents, userEvents, queries, pending, responses, onExtension, onDrop } = this.#parts;
    if (message.length > maxMessageBytes) {
      onDrop("serf-too-long", from);
      return true;
    }
    switch (message[0]) {
      case undefined:
        return true; // Serf ignores an empty message.
      case SerfType.leave:
      case SerfType.join: {
        const refusal = intents.handleMessage(message, now);
        if (refusal !== undefined) onDrop(refusal, from);
        return true;
      }
      case SerfType.userEvent:
        userEvents.handleMessage(message, now);
        return true;
      case SerfType.query:
        return queries.handleMessage(message, from, now);
      case SerfType.queryResponse:
        pending.handleMessage(message);
        return true;
      case SerfType.relay:
        responses.handleRelay(message, now);
        return true;
      default:
        if (onExtension && message[0]! >= firstExtensionType) onExtension(message, from);
        else onDrop("serf-unknown-type", from);
        return true;
    }
  }
}
