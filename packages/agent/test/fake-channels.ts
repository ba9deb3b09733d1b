/** Channels of a fake node. Its messages reach its own subscriptions, which are those of the library. */

import { ChannelsImplementation } from "@hearsay/features/channels/node/index";
import type { Channel, Scope } from "@hearsay/node";

type Message = Parameters<ChannelsImplementation["onMessage"]>[0];

export interface FakeSender {
  readonly name: string;
  readonly stateOff: boolean;
  record(...call: readonly unknown[]): Promise<void>;
}

export class FakeChannels {
  /** The channels that have a subscription. */
  readonly subscribed = new Set<string>();
  /** Fields of the next messages, to pretend that they come from another process. */
  fields: Partial<Message> = {};
  /** Resolves when the other members know of a subscription. */
  ready = async (): Promise<void> => {};
  readonly #sender: FakeSender;
  readonly #published = new Map<string, number>();
  /** Number of the last message of each sender in each channel. */
  readonly #ordinals = new Map<string, number>();
  readonly #implementation = new ChannelsImplementation({
    maxMessageBytes: 4 * 1024 * 1024,
    date: () => new Date(),
    publish: async (channel, value) => {
      await this.#sender.record("publish", channel);
      const seq = (this.#published.get(channel) ?? 0) + 1;
      this.#published.set(channel, seq);
      const process = { channel, from: this.#sender.name, generation: 1, missed: 0, restarted: false };
      const message = { ...process, index: seq, seq, value, ...this.fields };
      const ordinal = (this.#ordinals.get(`${channel} ${message.from}`) ?? 0) + 1 + message.missed;
      this.#ordinals.set(`${channel} ${message.from}`, ordinal);
      this.#implementation.onMessage({ ...message, ordinal });
    },
    subscribe: async (channel) => {
      this.subscribed.add(channel);
      await this.ready();
    },
    unsubscribe: async (channel) => void this.subscribed.delete(channel),
  });

  constructor(sender: FakeSender) {
    this.#sender = sender;
  }

  channel(name: string, scope: Scope): Channel {
    const port = this.#sender.stateOff ? new ChannelsImplementation(undefined) : this.#implementation;
    return port.channel(name, scope);
  }

  /** Ends all subscriptions, as a node does that has stopped. */
  end(): void {
    this.#implementation.end();
  }
}
