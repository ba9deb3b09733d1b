/** The senders of a channel whose messages this node holds. */
import { evictOldest } from "@hearsay/core";
import { finish, hashNumber, hashText } from "@hearsay/mesh/hash";
import type { Feed } from "./feed.ts";
import { Sender, type SenderPlace } from "./sender.ts";
import { type ChannelContext, isElsewhere } from "./types.ts";

/** Most senders whose messages are kept. Peers can name any sender. */
const maxSenders = 16_384;

export class Senders {
  /** The feed of this node's own messages. */
  readonly own: Feed;
  readonly #context: ChannelContext;
  readonly #all = new Map<string, Sender>();
  /** Over several zones: where the delivery of senders continues that were forgotten, or whose messages are requested again. */
  readonly #places = new Map<string, SenderPlace>();

  constructor(context: ChannelContext, now: number) {
    this.#context = context;
    const { name, ownPlace: place } = context;
    const { generation, index, seq } = place ?? { generation: context.generation, index: 0, seq: 0 };
    this.own = this.obtain(name).startAt(generation, { index, seq }, now, true);
    if (place) this.own.droppedAt = place.droppedAt;
  }

  /** Whether no further sender is accepted that a peer names. */
  get isFull(): boolean {
    return this.#all.size >= maxSenders;
  }

  /** Payload bytes held. */
  get bytes(): number {
    return [...this.#all.values()].reduce((sum, sender) => sum + sender.bytes, 0);
  }

  /** Senders may be removed and added meanwhile. */
  [Symbol.iterator](): IterableIterator<Sender> {
    return this.#all.values();
  }

  get(name: string): Sender | undefined {
    return this.#all.get(name);
  }

  /** The sender of this name, which is added if it is not known. */
  obtain(name: string): Sender {
    const known = this.#all.get(name);
    if (known) return known;
    const sender = new Sender(name);
    sender.isFar = isElsewhere(name, this.#context);
    this.#all.set(name, sender);
    return sender;
  }

  remove(name: string): void {
    this.#all.delete(name);
  }

  /** Removes all senders but this node. */
  removeOthers(): void {
    this.#places.clear();
    for (const name of this.#all.keys()) if (name !== this.#context.name) this.#all.delete(name);
  }

  /** Removes a sender. `resume` continues its delivery. */
  suspend({ name, place }: Sender): void {
    evictOldest(this.#places, maxSenders - 1);
    if (place) this.#places.set(name, place);
    this.#all.delete(name);
  }

  /** A new subscription does not continue where the last one has ended. */
  forgetPlaces(): void {
    this.#places.clear();
  }

  /** When the latest message that has arrived of a sender was published, if it was removed by `suspend`: ms. Otherwise -Infinity. */
  heardAt(name: string): number {
    return this.#places.get(name)?.heardAt ?? Number.NEGATIVE_INFINITY;
  }

  /** Continues the delivery of a sender after `suspend`. Returns false if there is no place to continue at. */
  resume(sender: Sender): boolean {
    const place = this.#places.get(sender.name);
    if (place) sender.resume(place);
    return this.#places.delete(sender.name);
  }

  /** The feed of a sender's process. */
  find(sender: string, generation: number): Feed | undefined {
    return this.#all.get(sender)?.find(generation);
  }

  /** The feeds that members compare. */
  feeds(): Feed[] {
    // Members forget senders at different times, which must not look like a difference.
    const { others, retention } = this.#context;
    if (others) {
      // Members of other zones drop old messages at other times, which must not look like a difference, either.
      const oldest = others.now() - retention.maxAgeMs;
      return [...this.#all.values()].flatMap(({ feeds }) => feeds.filter((feed) => feed.latestAt > oldest));
    }
    const senders = [...this.#all.values()].filter(({ goneAt, isEmpty }) => goneAt === undefined || !isEmpty);
    return senders.flatMap(({ feeds }) => feeds.filter((feed) => feed.last > 0));
  }

  /** Checksum of all positions: equal for members that hold the same messages. */
  get checksum(): number {
    let sum = 0;
    for (const { sender, generation, last } of this.feeds()) {
      sum = (sum + finish(hashNumber(last, hashNumber(generation, hashText(sender))))) >>> 0;
    }
    return sum;
  }
}
