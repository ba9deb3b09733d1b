/** Implements the public API of channels: checks arguments, encodes and decodes values, and keeps one log for each channel. */

import { callOptions } from "@hearsay/node/call-options";
import { NodeError, optionError } from "@hearsay/node/errors";
import type { Scope } from "@hearsay/node/serf-api";
import { utf8Length } from "@hearsay/wire";
import { isWide } from "../../levels/node/scope.ts";
import type { StateValue } from "../../state/node/state-api.ts";
import { encodeValue } from "../../state/node/value-codec.ts";
import { BEGIN, type Channel, type SavedPosition, type SubscribeOptions } from "./channel-api.ts";
import { ChannelLog } from "./channel-log.ts";
import type { ChannelPort, ReceivedMessage } from "./channel-port.ts";
import { nameIn, wideText, withoutMark } from "./channel-text.ts";

const MAX_NAME_BYTES = 128;

interface Subscribed {
  readonly log: ChannelLog;
  readonly ready: Promise<void>;
}

export class ChannelsImplementation {
  readonly #port: ChannelPort | undefined;
  readonly #subscribed = new Map<string, Subscribed>();
  /** Channels whose last subscription has ended. Until the port confirms that, its messages may still arrive. */
  readonly #ending = new Map<string, Promise<void>>();

  /** @param port undefined: the node has no replicated state, and takes no part in channels */
  constructor(port: ChannelPort | undefined) {
    this.#port = port;
  }

  /** @param region of this node, for the scope `region` */
  channel(name: string, scope: Scope = "zone", region?: string): Channel {
    const port = this.#port;
    if (!port) throw new NodeError("UNSUPPORTED", "channels need replicated state, which is off (state: false)");
    if (typeof name !== "string" || name === "" || utf8Length(name) > MAX_NAME_BYTES || isReserved(name, scope)) {
      throw new NodeError(
        "BAD_KEY_NAME",
        `channel ${JSON.stringify(name)}: want a name of 1 to ${MAX_NAME_BYTES} bytes`,
      );
    }
    const text = isWide(scope) ? wideText(name, scope, region) : name;
    const subscribe = (options?: SubscribeOptions) => this.#subscribe(port, text, options);
    return {
      name,
      publish: async (value, options) => {
        const { signal } = callOptions("channel.publish", options);
        await port.publish(text, encodeValue(value satisfies StateValue, port.maxMessageBytes), signal);
      },
      subscribe,
      [Symbol.asyncIterator]: () => subscribe(),
    };
  }

  onMessage(message: ReceivedMessage): void {
    if (!this.#ending.has(message.channel)) this.#subscribed.get(message.channel)?.log.push(message);
  }

  /** Called when the node has stopped: ends all subscriptions. */
  end(): void {
    for (const { log } of [...this.#subscribed.values()]) log.close();
  }

  #subscribe(port: ChannelPort, name: string, options?: SubscribeOptions) {
    const { position, signal } = callOptions("channel.subscribe", options, ["position", "signal"]);
    const saved = position === undefined ? undefined : checkPosition(position);
    const { log, ready } = this.#subscribed.get(name) ?? this.#begin(port, name, saved ?? {});
    return log.open(ready, { begin: port.date().getTime(), saved }, signal);
  }

  #begin(port: ChannelPort, name: string, start: SavedPosition): Subscribed {
    const log = new ChannelLog(() => {
      this.#subscribed.delete(name);
      const ended: Promise<void> = port
        .unsubscribe(name, undefined)
        .catch(() => {})
        .then(() => {
          if (this.#ending.get(name) === ended) this.#ending.delete(name);
        });
      this.#ending.set(name, ended);
    });
    // Messages can arrive during the call, and the program may not wait for its end.
    const { promise: ready, resolve } = withResolve<void>();
    const subscribed = { log, ready };
    this.#subscribed.set(name, subscribed);
    resolve(this.#subscribeAfterEnd(port, subscribed, name, start));
    ready.catch((error: Error) => log.close(error));
    return subscribed;
  }

  /** Waits for the end of the last subscription, whose messages would otherwise be taken for those of the new one. */
  async #subscribeAfterEnd(
    port: ChannelPort,
    subscribed: Subscribed,
    name: string,
    start: SavedPosition,
  ): Promise<void> {
    const ended = this.#ending.get(name);
    if (ended === undefined) return port.subscribe(name, start, undefined);
    const begin = port.date().getTime();
    await ended;
    if (this.#subscribed.get(name) !== subscribed) {
      throw new NodeError("ABORTED", `the subscription to channel ${nameIn(name)} was closed`);
    }
    return port.subscribe(name, { [BEGIN]: [begin, 0, 0], ...start }, undefined);
  }
}

function isReserved(name: string, scope: Scope): boolean {
  return withoutMark(name) !== undefined || (isWide(scope) && name.includes("\0"));
}

function withResolve<T>(): { readonly promise: Promise<T>; resolve(value: Promise<T>): void } {
  let resolve: (value: Promise<T>) => void = () => {};
  const promise = new Promise<T>((settle) => (resolve = settle));
  return { promise, resolve };
}

function checkPosition(position: unknown): SavedPosition {
  const isValid =
    typeof position === "object" &&
    position !== null &&
    Object.values(position).every(
      (entry) => Array.isArray(entry) && entry.length === 3 && entry.every((n) => Number.isSafeInteger(n) && n >= 0),
    );
  if (!isValid)
    throw optionError("position", position, "is no position; want the `position` of an earlier subscription");
  return position as SavedPosition;
}
