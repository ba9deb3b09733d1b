/**
 * The send window: the messages that this node publishes in a channel, until enough other members hold them. The window is as large as the retention,
 * and waits for the slowest subscriber, so that no message is dropped that a subscriber still needs.
 */
import { Fifo } from "@hearsay/core";
import type { SenderLog } from "../model/sender-log.ts";
import type { ChannelContext } from "../model/types.ts";

/** Time in which published messages are collected for one packet: ms. */
const collectMs = 2;
/** Longest time for which a message waits for subscribers: ms. */
export const publishLimitMs = 30_000;
/** Interval at which a full window is checked: ms. */
const checkMs = 100;
/** A subscriber holds up the window if it lacks a message of this age, and another subscriber has all: ms. */
const slowMs = 250;
/** A subscriber that has done so for `holdUpLimitMs` within `periodMs` is left behind, until that period is over and it has caught up: ms. */
const holdUpLimitMs = 5000;
const periodMs = 60_000;

export interface Wait {
  /** Number of subscribers that it waits for; 0: one, if there is any. */
  readonly receivers: number;
  /** When the wait began: ms. */
  readonly at: number;
}

interface Pending extends Wait {
  readonly id: number;
  /** Index of the last record of the message. */
  readonly index: number;
}

/** What this node knows of one subscriber. */
class Receiver {
  /** Up to which index it holds the records, and up to which they were sent to it. */
  held = 0;
  sent = 0;
  /** When it last confirmed a frame, and when a frame was last sent to it: ms. */
  ackedAt = Number.NEGATIVE_INFINITY;
  sentAt = Number.NEGATIVE_INFINITY;
  /** For how long it has held up the window, and since when that is counted: ms. */
  heldUpMs = 0;
  heldUpSince = Number.NEGATIVE_INFINITY;
}

export class SendWindow {
  /** Set while a message waits for the only subscriber that was asked to confirm it: when the others are asked. */
  quietUntil = Number.POSITIVE_INFINITY;
  readonly #log: SenderLog;
  readonly #context: ChannelContext;
  /** Number of the last message. */
  #seq: number;
  /** Index of the last record that was sent to the subscribers. */
  #sent: number;
  /** When the new messages are due to be sent: ms. With connections, they are sent at the end of the turn. */
  sendAt = Number.POSITIVE_INFINITY;
  /** Highest index of a record that enough members hold. */
  #confirmed: number;
  /** Up to which index all subscribers hold the records that the window waits for. */
  #slowest = Number.POSITIVE_INFINITY;
  readonly #pending = new Fifo<Pending>();
  /** Messages that wait for a certain number of subscribers. */
  #demanding: Pending[] = [];
  #receivers: Map<string, Receiver> | undefined;
  /** While the window is full: the size of the refused message, and the time of the next check. */
  #refusedBytes = 0;
  #checkAt = Number.POSITIVE_INFINITY;
  #checkedAt = 0;
  /** The subscribers of the last review. Undefined: the records that they hold have changed since. */
  #reviewed: readonly string[] | undefined;

  /** @param log this node's own log */
  constructor(log: SenderLog, context: ChannelContext) {
    this.#log = log;
    this.#context = context;
    this.#seq = log.readSeq;
    this.#sent = log.last;
    this.#confirmed = log.last;
  }

  /** Whether a message waits for other members. */
  get isPending(): boolean {
    return this.#pending.length > 0 || this.#demanding.length > 0;
  }

  /** Whether the window or a message waits for answers that the subscribers of a large group only give when they are asked. */
  get needsAll(): boolean {
    return this.#demanding.length > 0 || this.#checkAt < Number.POSITIVE_INFINITY;
  }

  /** Index at which the first message ends that still waits for subscribers. */
  get keepFrom(): number {
    const none = Number.POSITIVE_INFINITY;
    return Math.min(this.#pending.first?.index ?? none, this.#demanding[0]?.index ?? none);
  }

  /** Index of the first record that the window waits for. */
  get windowFrom(): number {
    return Math.min(this.keepFrom, this.#slowest + 1);
  }

  /** Number of kept messages that no other member is known to have. */
  get unconfirmed(): number {
    return this.#log.messagesAfter(this.#confirmed);
  }

  /** When `handleTimeout` is due: ms. */
  get nextDeadline(): number {
    const none = Number.POSITIVE_INFINITY;
    // Over several zones, a message waits for a bridge without a limit.
    if (this.#context.others) return this.#checkAt;
    const oldest = Math.min(this.#pending.first?.at ?? none, this.#demanding[0]?.at ?? none);
    return Math.min(this.#checkAt, oldest + publishLimitMs);
  }

  /** Index of the first record that was not sent yet. */
  get unsentFrom(): number {
    return this.#sent + 1;
  }

  /** Adds a message, in records of this size. Returns false if the window is full: `channel-space` follows. */
  add(id: number, value: Uint8Array, { receivers, at: since }: Wait, maxRecordBytes: number, now: number): boolean {
    if (this.#isFull(value.length)) {
      this.#refusedBytes = value.length;
      if (this.#checkAt === Number.POSITIVE_INFINITY) [this.#checkedAt, this.#checkAt] = [now, now + checkMs];
      return false;
    }
    const log = this.#log;
    const seq = ++this.#seq;
    for (let at = 0; at === 0 || at < value.length; at += maxRecordBytes) {
      const end = Math.min(value.length, at + maxRecordBytes);
      const bytes = value.length <= maxRecordBytes ? value : value.subarray(at, end);
      log.add(log.last + 1, { seq, isEnd: end === value.length, bytes }, now);
    }
    if (!this.#context.transport.hasConnections)
      this.sendAt = Math.min(this.sendAt, this.isPending ? now + collectMs : now);
    (receivers > 0 ? this.#demanding : this.#pending).push({ id, index: log.last, receivers, at: since });
    return true;
  }

  #isFull(bytes: number): boolean {
    const { keepFrom } = this;
    const { maxMessages, maxBytes } = this.#context.retention;
    const isCrowded = this.#log.messagesAfter(keepFrom - 1) >= maxMessages || this.#log.bytes + bytes > 2 * maxBytes;
    return (keepFrom < Number.POSITIVE_INFINITY && isCrowded) || this.#fills(this.#slowest, bytes);
  }

  /** Whether a further message would push one out of the retention that a subscriber at this index lacks. */
  #fills(held: number, bytes: number): boolean {
    const lacking = this.#log.messagesAfter(held);
    if (lacking === 0) return false;
    const { maxMessages, maxBytes } = this.#context.retention;
    return lacking >= maxMessages || this.#log.bytesAfter(held) + bytes > maxBytes || this.#context.isTight();
  }

  /** All messages were sent to the subscribers. */
  onSent(): void {
    this.sendAt = Number.POSITIVE_INFINITY;
    this.#sent = this.#log.last;
  }

  receiver(name: string): Receiver {
    this.#receivers ??= new Map();
    let receiver = this.#receivers.get(name);
    if (!receiver) this.#receivers.set(name, (receiver = new Receiver()));
    return receiver;
  }

  /** A subscriber holds the records up to this index. */
  onHeld(name: string, index: number): void {
    this.receiver(name).held = Math.min(index, this.#log.last);
    this.#reviewed = undefined;
  }

  /** A subscriber has left, or may have lost the messages that it held. */
  forget(name: string): void {
    this.#receivers?.delete(name);
    this.#reviewed = undefined;
  }

  /** Gives up the messages that wait for other members. Returns their ids. Subscribers of this zone may have them. */
  refuse(): number[] {
    return Array.from({ length: this.#pending.length }, () => this.#pending.shift()!.id);
  }

  withdraw(id: number): void {
    this.#demanding = this.#demanding.filter((pending) => pending.id !== id);
  }

  /** No subscriber holds messages of this process: it was renumbered. */
  forgetAll(): void {
    this.#receivers = undefined;
    this.#reviewed = undefined;
  }

  /** Highest index that one of these subscribers holds; Infinity if there are none. */
  heldBy(subscribers: readonly string[]): number {
    const held = subscribers.map((name) => this.#heldOf(name));
    return held.length > 0 ? Math.max(...held) : Number.POSITIVE_INFINITY;
  }

  /** The given subscribers that have not confirmed the latest message. */
  lagging(subscribers: readonly string[]): string[] {
    return subscribers.filter((name) => this.#heldOf(name) < this.#log.last);
  }

  /** Whether a subscriber has confirmed nothing for this time, although it lacks a record of that age. */
  isSilent(name: string, ms: number, now: number): boolean {
    const { held, ackedAt } = this.receiver(name);
    const lacked = this.#log.head(held + 1);
    return now - Math.max(ackedAt, lacked?.at ?? Number.NEGATIVE_INFINITY) >= ms;
  }

  /** Enough members hold the records up to this index. */
  confirm(index: number): void {
    this.#confirmed = Math.max(this.#confirmed, Math.min(index, this.#log.last));
  }

  /** Finds the slowest of the subscribers that the window waits for, and the messages that enough of them hold. */
  review(subscribers: readonly string[], now: number): void {
    if (subscribers === this.#reviewed) return;
    this.#reviewed = subscribers;
    this.#slowest = Number.POSITIVE_INFINITY;
    for (const name of subscribers) {
      const receiver = this.#receivers?.get(name);
      if (receiver && receiver.heldUpMs >= holdUpLimitMs) {
        if (now < receiver.heldUpSince + periodMs || this.#fills(receiver.held, 0)) continue;
        receiver.heldUpMs = 0;
      }
      this.#slowest = Math.min(this.#slowest, receiver?.held ?? 0);
    }
    if (this.#demanding.length === 0) return;
    const held = subscribers.map((name) => this.#heldOf(name)).sort((a, b) => b - a);
    this.#demanding = this.#demanding.filter(({ id, index, receivers }) => {
      if ((held[receivers - 1] ?? 0) < index) return true;
      this.#context.emit({ type: "channel-published", id });
      return false;
    });
  }

  /**
   * Reports the messages that are published, and drops old ones.
   * @param isAwaited whether messages wait for other members. Otherwise there is none that could receive them
   */
  settle(isAwaited: boolean, now: number): void {
    const upTo = isAwaited ? this.#confirmed : this.#log.last;
    while (this.#pending.length > 0 && this.#pending.first!.index <= upTo)
      this.#context.emit({ type: "channel-published", id: this.#pending.shift()!.id });
    if (this.#pending.length === 0) this.quietUntil = Number.POSITIVE_INFINITY;
    this.#log.evict(now, this.#context.retention, this.keepFrom);
    if (this.#checkAt === Number.POSITIVE_INFINITY || this.#isFull(this.#refusedBytes)) return;
    this.#checkAt = Number.POSITIVE_INFINITY;
    this.#context.emit({ type: "channel-space", channel: this.#context.channel });
  }

  /** Gives up the messages that have waited too long, and counts the time for which subscribers hold up the window. */
  handleTimeout(subscribers: readonly string[], now: number): void {
    const { channel, others, emit } = this.#context;
    const isOver = ({ at }: Pending) => now >= at + publishLimitMs && !others;
    const over = this.#demanding.filter(isOver);
    this.#demanding = this.#demanding.slice(over.length);
    while (this.#pending.length > 0 && isOver(this.#pending.first!)) over.push(this.#pending.shift()!);
    for (const { id, index, receivers } of over) {
      const holders = subscribers.filter((name) => this.#heldOf(name) >= index).length;
      emit({ type: "channel-timeout", channel, id, holders, needed: Math.max(1, receivers) });
    }
    if (now < this.#checkAt) return;
    // After a pause of this process, the confirmations that have arrived meanwhile are read before a subscriber is left behind.
    const elapsedMs = Math.min(now - this.#checkedAt, holdUpLimitMs / 3);
    [this.#checkedAt, this.#checkAt] = [now, now + checkMs];
    this.#reviewed = undefined;
    if (this.#pending.length > 0) return;
    for (const name of subscribers) {
      const receiver = this.receiver(name);
      const oldest = this.#log.head(Math.max(receiver.held + 1, this.#log.first));
      if (!oldest || now - oldest.at < slowMs || !this.#fills(receiver.held, this.#refusedBytes)) continue;
      if (now >= receiver.heldUpSince + periodMs && receiver.heldUpMs < holdUpLimitMs)
        [receiver.heldUpSince, receiver.heldUpMs] = [now, 0];
      receiver.heldUpMs += elapsedMs;
    }
  }

  #heldOf(name: string): number {
    return this.#receivers?.get(name)?.held ?? 0;
  }
}
