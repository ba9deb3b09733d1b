/** Client calls for channels. Only Hearsay agents support them. */

import type { Calls } from "@hearsay/agent/rpc/client/calls";
import type { CallOptions, SavedPosition, Scope, StateValue } from "@hearsay/node";
import { sentValue } from "../../state/agent/client-state.ts";
import { type ChannelRecord, decodeChannelRecord } from "./channel-messages.ts";

/** Time limit of both calls: ms. They wait for other members, and end when a silent one is declared failed. */
const LIMIT_MS = 300_000;

function commandFor(command: string, scope: Scope = "zone"): string {
  return scope === "zone" ? command : `${command}-${scope}`;
}

export interface ScopeOptions extends CallOptions {
  /** As in the library. Default "zone". Agents without other zones, or without a region, refuse the other scopes. */
  readonly scope?: Scope;
}

export class ChannelCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Resolves when a subscriber has the message, or at once if the channel has no subscriber. */
  async publish(channel: string, value: StateValue, options?: ScopeOptions): Promise<void> {
    const body = { Channel: channel, ...sentValue(value) };
    const command = commandFor("channel-publish", options?.scope);
    await this.#calls.call({ command, body, limitMs: LIMIT_MS }, options);
  }

  /**
   * Resolves when all members know of the subscription. Ends when the agent leaves its pool, the reader stops, the signal aborts
   * (ABORTED) or the connection ends (CLOSED). Unread records block everything else on this connection.
   * @param position the latest `position` of each sender in an earlier subscription. Default: begin with the messages published from now on
   */
  listen(channel: string, position?: SavedPosition, options?: ScopeOptions): Promise<AsyncIterable<ChannelRecord>> {
    const body = { Channel: channel, ...(position === undefined ? {} : { Position: JSON.stringify(position) }) };
    const command = commandFor("channel-listen", options?.scope);
    return this.#calls.connection.open({ command, body, limitMs: LIMIT_MS }, decodeChannelRecord, options);
  }
}
