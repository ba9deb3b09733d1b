/** Implements the public API of the channels of one scope: checks arguments, encodes and decodes values, and keeps one log for each channel. */

import { NodeError, optionError } from "@hearsay/node/api/errors";
import { callOptions } from "@hearsay/node/options/call-options";
import type { StateValue } from "../../state/node/state-api.ts";
import { encodeValue } from "../../state/node/value-codec.ts";
import { BEGIN, type Channel, type SavedPosition, type SubscribeOptions } from "./channel-api.ts";
import { ChannelLog } from "./channel-log.ts";
import type { ChannelPort, ReceivedMessage } from "./channel-port.ts";

interface Subscribed {
  readonly log: ChannelLog;
  readonly ready: Promise<void>;
}

export class ChannelsImplementation {
  readonly #port: ChannelPort;
  readonly #maxBytes: number;
  readonly #date: () => Date;
  readonly #subscribed = new Map<string, Subscribed>();
  /** Channels whose last subscription has ended. Until the port confirms that, its messages may still arrive. */
  readonly #ending = new Map<string, Promise<void>>();

  /** @param maxBytes of a message as stored */
  constructor(port: ChannelPort, maxBytes: number, date: () => Date) {
    this.#port = port;
    this.#maxBytes = maxBytes;
    this.#date = date;
  }

  /** @param text the channel's name in the protocol machine */
  channel(name: string, text: string = name): Channel {
    const subscribe = (options?: SubscribeOptions) => this.#subscribe(text, options);
    return {
      name,
      publish: async (value, options) => {
        const { signal } = callOptions("channel.publish", options);
        await this.#port.publish(text, encodeValue(value satisfies StateValue, this.#maxBytes), signal);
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

  #subscribe(name: string, options?: SubscribeOptions) {
    const { position, signal } = callOptions("channel.subscribe", options, ["position", "signal"]);
    const saved = position === undefined ? undefined : checkPosition(position);
    const { log, ready } = this.#subscribed.get(name) ?? this.#begin(name, saved ?? {});
    return log.open(ready, { begin: this.#date().getTime(), saved }, signal);
  }

  #begin(name: string, start: SavedPosition): Subscribed {
    const log = new ChannelLog(() => {
      this.#subscribed.delete(name);
      const ended: Promise<void> = this.#port
        .unsubscribe(name)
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
    resolve(this.#subscribeAfterEnd(subscribed, name, start));
    ready.catch((error: Error) => log.close(error));
    return subscribed;
  }

  /** Waits for the end of the last subscription, whose messages would otherwise be taken for those of the new one. */
  async #subscribeAfterEnd(subscribed: Subscribed, name: string, start: SavedPosition): Promise<void> {
    const ended = this.#ending.get(name);
    if (ended === undefined) return this.#port.subscribe(name, start, undefined);
    const begin = this.#date().getTime();
    await ended;
    if (this.#subscribed.get(name) !== subscribed) {
      throw new NodeError(
        "ABORTED",
        `the subscription to channel ${name.slice(name.lastIndexOf("\0") + 1)} was closed`,
      );
    }
    return this.#port.subscribe(name, { [BEGIN]: [begin, 0, 0], ...start }, undefined);
  }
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
