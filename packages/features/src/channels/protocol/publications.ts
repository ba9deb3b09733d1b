/** The messages that this node publishes in a channel, until enough other members hold them. */
import type { Feed } from "./feed.ts";
import type { ChannelContext } from "./types.ts";

/** Time in which published messages are collected for one packet: ms. */
const collectMs = 2;

interface Pending {
  readonly id: number;
  /** Index of the last record of the message. */
  readonly index: number;
}

export class Publications {
  readonly #feed: Feed;
  readonly #context: ChannelContext;
  /** Number and index of the last message. */
  #seq: number;
  #index: number;
  /** Index of the last record that was sent to the subscribers. */
  #sent: number;
  #sendAt = Number.POSITIVE_INFINITY;
  /** Highest index of a record that enough members hold. */
  #confirmed: number;
  readonly #pending: Pending[] = [];
  /** Up to which index each subscriber holds the records. */
  readonly #held = new Map<string, number>();

  /** @param feed this node's own feed */
  constructor(feed: Feed, context: ChannelContext) {
    this.#feed = feed;
    this.#context = context;
    this.#seq = feed.readSeq;
    this.#index = feed.last;
    this.#sent = feed.last;
    this.#confirmed = feed.last;
  }

  /** Whether a message waits for other members. */
  get isPending(): boolean {
    return this.#pending.length > 0;
  }

  /** Index of the first record that no subscriber may have yet. */
  get keepFrom(): number {
    return this.#pending[0]?.index ?? Number.POSITIVE_INFINITY;
  }

  /** When the new messages are due to be sent: ms. */
  get nextDeadline(): number {
    return this.#sendAt;
  }

  /** Index of the first record that was not sent yet. */
  get unsentFrom(): number {
    return this.#sent + 1;
  }

  /** Adds a message, in records of this size. Returns false if too many messages wait for a subscriber. */
  add(id: number, value: Uint8Array, maxRecordBytes: number, now: number): boolean {
    if (this.#isFull(value)) {
      this.#feed.evict(now, this.#context.retention, this.#confirmed + 1);
      if (this.#isFull(value)) return false;
    }
    this.#seq++;
    for (let at = 0; at === 0 || at < value.length; at += maxRecordBytes) {
      const isEnd = at + maxRecordBytes >= value.length;
      const record = { seq: this.#seq, isEnd, bytes: value.slice(at, at + maxRecordBytes) };
      this.#feed.add(++this.#index, record, now);
    }
    this.#pending.push({ id, index: this.#index });
    this.#sendAt = Math.min(this.#sendAt, this.#pending.length === 1 ? now : now + collectMs);
    return true;
  }

  #isFull(value: Uint8Array): boolean {
    const { maxMessages, maxBytes } = this.#context.retention;
    return this.#pending.length >= maxMessages || this.#feed.bytes + value.length > 2 * maxBytes;
  }

  /** All messages were sent to the subscribers. */
  onSent(): void {
    this.#sendAt = Number.POSITIVE_INFINITY;
    this.#sent = this.#feed.last;
  }

  /** A subscriber holds the records up to this index. */
  onHeld(name: string, index: number): void {
    this.#held.set(name, Math.min(index, this.#feed.last));
  }

  /** A subscriber has left, or may have lost the messages that it held. */
  forget(name: string): void {
    this.#held.delete(name);
  }

  /** Gives up the messages that wait for other members. Returns their ids. Subscribers of this zone may have them. */
  refuse(): number[] {
    return this.#pending.splice(0).map(({ id }) => id);
  }

  /** No subscriber holds messages of this process: it was renumbered. */
  forgetAll(): void {
    this.#held.clear();
  }

  /** Highest index that one of these subscribers holds; Infinity if there are none. */
  heldBy(subscribers: readonly string[]): number {
    const held = subscribers.map((name) => this.#held.get(name) ?? 0);
    return held.length > 0 ? Math.max(...held) : Number.POSITIVE_INFINITY;
  }

  /** Those of these subscribers that have not confirmed the latest message. */
  lagging(subscribers: readonly string[]): string[] {
    return subscribers.filter((name) => (this.#held.get(name) ?? 0) < this.#feed.last);
  }

  /** Enough members hold the records up to this index. */
  confirm(index: number): void {
    this.#confirmed = Math.max(this.#confirmed, Math.min(index, this.#feed.last));
  }

  /**
   * Reports the messages that are published, and drops old ones.
   * @param isAwaited whether messages wait for other members. Otherwise there is none that could receive them
   */
  settle(isAwaited: boolean, now: number): void {
    const upTo = isAwaited ? this.#confirmed : this.#index;
    while (this.#pending.length > 0 && this.#pending[0]!.index <= upTo)
      this.#context.onPublished(this.#pending.shift()!.id);
    this.#feed.evict(now, this.#context.retention, this.keepFrom);
  }
}
