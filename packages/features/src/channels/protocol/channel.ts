/**
 * One channel at one member: publishes its own messages and, if it subscribes, receives the messages of all members.
 *
 * - A member that opens a channel greets all others, to learn which of them subscribe. It repeats this until each has answered.
 * - A message goes to all subscribers directly. In large groups it goes to one member of each segment, which forwards it. If all of
 *   them have zones, no segment has members of two zones.
 * - After each change, members compare what they hold with random subscribers, in growing intervals, and send what is missing.
 *   So a message arrives even if its packets were lost, or its sender has died.
 * - Over several zones, all of this happens in each zone. Bridges hold all messages, and pass them on to other zones: see `zone-link.ts`.
 */

import { Comparisons } from "./comparisons.ts";
import type { Feed } from "./feed.ts";
import { Greetings } from "./greetings.ts";
import type { ChannelMessage, Data, Position, Positions } from "./messages.ts";
import { DataPackets } from "./packets.ts";
import { Publications } from "./publications.ts";
import { isWithin, Reports } from "./reports.ts";
import { Senders } from "./senders.ts";
import { Subscribers } from "./subscribers.ts";
import { Subscription } from "./subscription.ts";
import { Supply } from "./supply.ts";
import { type ChannelContext, type ChannelPosition, channelRefusal, isElsewhere, type OwnPlace } from "./types.ts";
import { ZoneLink } from "./zone-link.ts";

/** Senders that do not return are forgotten after this multiple of the time for which messages are kept. */
const forgetAges = 4;
/** How long a refusal of the bridges holds, before they are asked again: ms. */
const refusedMs = 1000;
/** A call that comes this late means that the process was paused: ms. */
const pauseMs = 100;

export class Channel {
  readonly name: string;
  readonly #context: ChannelContext;
  readonly #senders: Senders;
  readonly #subscribers: Subscribers;
  readonly #publications: Publications;
  readonly #packets: DataPackets;
  readonly #supply: Supply;
  readonly #greetings = new Greetings();
  readonly #reports: Reports;
  readonly #zones: ZoneLink;
  readonly #subscription: Subscription;
  readonly #comparisons: Comparisons;
  /** When old messages are dropped although nothing happens. */
  #evictAt = Number.POSITIVE_INFINITY;
  /** A bridge of this zone has refused the channel. Others may still take part in it. */
  #isRefused = false;
  /** When all of them have last done so: ms. */
  #refusedAt = Number.NEGATIVE_INFINITY;
  /** Time of the last call. */
  #calledAt = Number.NEGATIVE_INFINITY;

  constructor(name: string, context: ChannelContext, now: number) {
    this.name = name;
    this.#context = context;
    this.#senders = new Senders(context, now);
    this.#subscribers = new Subscribers(context);
    this.#publications = new Publications(this.#senders.own, context);
    this.#packets = new DataPackets(name, context);
    this.#supply = new Supply(context, this.#packets);
    this.#reports = new Reports(name, context, this.#senders, {
      isSubscribed: () => this.#subscription.isActive,
      part: () => ({ isBridge: this.#zones.isBridge, isUser: this.#isUser }),
      passed: (feed, at) => this.#zones.passed(feed, at),
    });
    this.#zones = new ZoneLink(context, this.#senders, this.#supply, this.#reports);
    const parts = {
      senders: this.#senders,
      subscribers: this.#subscribers,
      publications: this.#publications,
      greetings: this.#greetings,
      reports: this.#reports,
      zones: this.#zones,
    };
    this.#subscription = new Subscription(name, context, { ...parts, onLacking: (at) => this.#touch(at) });
    const flush = (at: number) => this.#flush(at);
    this.#comparisons = new Comparisons(context, {
      ...parts,
      subscription: this.#subscription,
      supply: this.#supply,
      flush,
    });
    this.#greetAll(now);
  }

  get subscribers(): number {
    return this.#subscribers.size;
  }

  /** Payload bytes held. */
  get bytes(): number {
    return this.#senders.bytes;
  }

  /** The last message that this node has published. Undefined: there was none. */
  get ownPlace(): OwnPlace | undefined {
    const { generation, position, droppedAt } = this.#senders.own;
    return position.last > 0 ? { generation, index: position.last, seq: position.seq, droppedAt } : undefined;
  }

  /** Whether the channel can be closed: no program needs it here, and this node keeps no messages that others may need. */
  isUnused(now: number): boolean {
    this.#settle(now);
    if (this.#isUser) return false;
    if (!this.#subscription.isActive) return true;
    return this.#zones.users.length === 0 && this.#senders.feeds().length === 0;
  }

  /** Whether this node's program uses the channel. */
  get #isUser(): boolean {
    return this.#subscription.isListening || this.#publications.isPending || this.#senders.own.bytes > 0;
  }

  /**
   * Asks the members whose programs used this channel whether they still do. Their reports of the end can be lost, and a process can end
   * without one.
   */
  askUsers(): void {
    if (this.#isUser || this.#senders.feeds().length > 0) return;
    for (const name of this.#zones.users) this.#reports.send(name, [], { reply: true });
  }

  /** Over several zones: this node begins or ceases to pass the messages on to other zones. */
  setBridge(isBridge: boolean, isNew: boolean, now: number): void {
    if (isBridge === this.#zones.isBridge) return;
    if (isBridge) this.#zones.open(isNew, now);
    else this.#zones.close();
    this.#subscription.onBridgeChange(now);
    if (isBridge) this.#greetAll(now);
    else this.#inform();
  }

  /** A bridge of another zone is new, or alive again; or it has failed or left. */
  onBridge(name: string, isAlive: boolean, now: number): void {
    this.#zones.onBridge(name, isAlive, now);
    this.#settle(now);
  }

  /** Over several zones: whether a member of this zone is known to pass the messages on. */
  hasBridge(name: string): boolean {
    return this.#zones.hasBridge(name);
  }

  /** Greets a member again, which has forgotten this channel or needs it now. */
  greet(name: string, now: number): void {
    if (!this.#isUser && this.#senders.feeds().length === 0) return;
    this.#greetings.add(name, now);
  }

  /** Drops the older half of the messages of this channel's largest sender. Returns false if there is nothing to drop. */
  shrink(now: number): boolean {
    const largest = this.#senders
      .feeds()
      .reduce<Feed | undefined>((a, b) => (b.bytes > (a?.bytes ?? 0) ? b : a), undefined);
    if (!largest) return false;
    const before = largest.bytes;
    largest.evict(
      now,
      { ...this.#context.retention, maxBytes: before / 2 },
      largest === this.#senders.own ? this.#publications.keepFrom : undefined,
    );
    return largest.bytes < before;
  }

  /**
   * Publishes a message. `onPublished` or `onRefused` follows with this id. Returns false if too many messages wait for a subscriber.
   * Throws a RangeError if the bridges of this zone have just refused the channel.
   */
  publish(id: number, value: Uint8Array, now: number): boolean {
    this.#checkRefusal(now);
    if (!this.#publications.add(id, value, this.#packets.maxRecordBytes, now)) return false;
    this.#subscription.deliver(this.#senders.own.sender, now);
    this.#touch(now);
    this.#settle(now);
    return true;
  }

  /**
   * Begins to receive. Throws as `publish`.
   * @param start where an earlier subscription ended
   * @param ageMs time since the earlier subscription began, for senders that are not in `start`
   */
  subscribe(start: ChannelPosition, ageMs: number, now: number): void {
    const { isActive, isListening } = this.#subscription;
    if (isListening) return;
    this.#checkRefusal(now);
    this.#subscription.subscribe(start, ageMs, now);
    if (!isActive) {
      this.#greetAll(now);
      return;
    }
    this.#inform();
    if (this.#subscription.isReady) this.#context.onReady();
  }

  unsubscribe(): void {
    this.#subscription.unsubscribe();
    this.#inform();
  }

  /** A member is new, or alive again. */
  onPeer(name: string, now: number): void {
    this.#greetings.onPeer(name, now);
    const sender = this.#senders.get(name);
    if (sender) sender.goneAt = undefined;
    this.#touch(now);
  }

  /**
   * A member has failed. It is remembered, because it may return.
   * @param forGood no member of that name is expected to return, or it does not support channels any more
   */
  onPeerGone(name: string, forGood: boolean, now: number): void {
    this.#greetings.remove(name);
    if (forGood) {
      this.#subscribers.remove(name);
      this.#zones.remove(name);
      this.#publications.forget(name);
      const sender = this.#senders.get(name);
      if (sender) sender.goneAt = now;
      this.#touch(now);
    }
    // Its messages may have waited for its answer.
    this.#subscription.deliver(name, now);
    this.#checkReady(now);
    this.#settle(now);
  }

  nextDeadline(): number {
    return Math.min(
      this.#publications.nextDeadline,
      this.#greetings.nextDeadline,
      this.#subscription.nextDeadline,
      this.#zones.nextDeadline(),
      this.#comparisons.nextAt,
      this.#evictAt,
    );
  }

  handleTimeout(now: number): void {
    this.#notePause(now);
    if (now >= this.#greetings.nextDeadline) this.#greet(now);
    if (now >= this.#publications.nextDeadline) this.#push(now);
    if (now >= this.#subscription.nextDeadline) this.#subscription.release(now);
    if (now >= this.#evictAt) this.#evict(now);
    if (now >= this.#comparisons.nextAt) this.#comparisons.compare(now);
    if (now >= this.#zones.nextDeadline()) {
      this.#zones.handleTimeout(now);
      this.#settle(now);
    }
  }

  handle(from: string, message: ChannelMessage, now: number): void {
    this.#notePause(now);
    if (isElsewhere(from, this.#context)) {
      if (!this.#zones.isBridge) return;
      if (this.#zones.handle(from, message, now)) {
        if (message.type === "positions") this.#settle(now);
        return;
      }
    } else if (this.#context.others && (message.type === "hello" || message.type === "positions")) {
      const isRefusal = message.type === "positions" && message.isFull;
      this.#zones.note(from, message.part, isRefusal);
      this.#isRefused = this.#zones.refusing.length > 0 && (this.#isRefused || isRefusal === true);
    }
    switch (message.type) {
      case "hello":
        // A subscriber that greets may have restarted and lost the messages that it held.
        this.#publications.forget(from);
        this.#noteSubscriber(from, message.subscribed, now);
        this.#reports.onGreeting(from, message, this.#publications.keepFrom, now);
        this.#touch(now);
        break;
      case "digest":
        if (this.#subscription.isActive && message.checksum !== this.#senders.checksum) {
          this.#flush(now);
          this.#reports.sendAll(from);
        }
        break;
      case "positions":
        this.#onPositions(from, message, now);
        break;
      case "data":
        this.#onData(from, message, now);
    }
  }

  /** After a pause of this process, the packets that have arrived meanwhile are read before a wait for them ends. */
  #notePause(now: number): void {
    const lateMs = now - Math.max(this.#calledAt, this.nextDeadline());
    this.#calledAt = now;
    if (lateMs < pauseMs) return;
    for (const { feeds } of this.#senders) for (const feed of feeds) feed.notePause(lateMs);
  }

  /** Informs the bridges of this zone that this node's part in the channel has changed. */
  #inform(): void {
    if (this.#context.others) for (const name of this.#zones.bridges) this.#reports.send(name, [], { reply: false });
  }

  // Publishing

  /**
   * Sends the messages that are still collected. Comes before each report of this node's position: subscribers wait for all
   * messages that they know of, even if this process ends before it has sent them.
   */
  #flush(now: number): void {
    if (this.#publications.unsentFrom <= this.#senders.own.last) this.#push(now);
  }

  #push(now: number): void {
    const { own } = this.#senders;
    const { unsentFrom } = this.#publications;
    const packets = this.#packets.write(own, unsentFrom, own.last, Number.POSITIVE_INFINITY, now);
    this.#publications.onSent();
    for (const to of this.#subscribers.send(packets)) this.#supply.noteSent(to, own, own.last, now);
    for (const [i, packet] of packets.entries()) this.#zones.send({ ...packet, reply: i === packets.length - 1 }, now);
  }

  /** Reports the published messages that a subscriber holds, or all if there is no subscriber. */
  #settle(now: number): void {
    // Over several zones, a message waits for a bridge even if there is none at the moment.
    const isAwaited =
      this.#context.others !== undefined || this.#greetings.isWaiting(now) || this.#subscribers.living.length > 0;
    if (this.#zones.isBridge && this.#publications.isPending) {
      const inZone = this.#publications.heldBy(this.#subscribers.living);
      this.#publications.confirm(Math.min(inZone, this.#zones.passed(this.#senders.own, now)));
    }
    this.#publications.settle(isAwaited, now);
  }

  // Receiving

  #onData(from: string, message: Data, now: number): void {
    if (!this.#subscription.isActive) {
      this.#reports.send(from, [], { reply: false });
      return;
    }
    const stored = this.#subscription.store(from, message, now);
    if (!stored) return;
    if (stored.isNew) {
      if (message.segment) this.#subscribers.forward(from, message, message.segment);
      this.#subscription.deliver(message.sender, now);
      if (isElsewhere(from, this.#context)) this.#subscribers.send([message]);
      else this.#zones.send(message, now);
      this.#touch(now);
    }
    if (message.reply) this.#reports.send(from, [stored.feed.position], { reply: false });
  }

  #onPositions(from: string, message: Positions, now: number): void {
    const { subscribed, reply, greeting, range, positions, passed } = message;
    const isFar = isElsewhere(from, this.#context);
    if (!isFar) this.#noteSubscriber(from, subscribed, now);
    if (passed?.generation === this.#senders.own.generation) this.#publications.confirm(passed.index);
    if (greeting) {
      if (!this.#subscription.onAnswer(from, message, now)) return;
      this.#checkReady(now);
      this.#subscription.release(now);
      return;
    }
    const lacking: Position[] = [];
    const seen = new Set<string>();
    for (const position of positions) {
      const { sender, generation, last } = position;
      seen.add(`${sender} ${generation}`);
      if (sender === this.#context.name) this.#onOwnPosition(from, position, subscribed, now);
      if (isFar) this.#zones.onPosition(from, position, now);
      const feed = this.#subscription.learn(from, position, now);
      if (!feed) continue;
      if (feed.last > last) {
        if (subscribed) this.#supply.send(from, feed, last + 1, position.next, now);
      } else if (feed.last < last) lacking.push(feed.position);
    }
    if (range && subscribed) {
      for (const feed of this.#senders.feeds()) {
        const isListed = seen.has(`${feed.sender} ${feed.generation}`);
        if (!isListed && feed.sender !== from && isWithin(feed.sender, range)) this.#supply.send(from, feed, 1, 0, now);
      }
    }
    if (lacking.length > 0) this.#reports.send(from, lacking, { reply: false });
    else if (reply) {
      this.#flush(now);
      const held = positions.flatMap(
        ({ sender, generation }) => this.#senders.find(sender, generation)?.position ?? [],
      );
      this.#reports.send(from, held, { reply: false });
    }
    this.#settle(now);
  }

  /** Handles a member's report of this node's messages that it holds. */
  #onOwnPosition(from: string, { generation, last }: Position, subscribed: boolean, now: number): void {
    const { own } = this.#senders;
    if (generation > own.generation || (generation === own.generation && last > own.last)) {
      // An earlier process had a later clock, or records were forged. Subscribers would take this process's messages for old ones.
      this.#senders.obtain(this.#context.name).renumber(generation + 1);
      this.#publications.forgetAll();
      this.#touch(now);
    } else if (generation === this.#senders.own.generation && subscribed) {
      this.#publications.onHeld(from, last);
      if (!this.#context.others) this.#publications.confirm(last);
    }
  }

  // Greeting and comparison

  #noteSubscriber(name: string, subscribed: boolean, now: number): void {
    if (subscribed === this.#subscribers.has(name)) return;
    if (subscribed) {
      this.#subscribers.add(name);
      // It may have missed messages that were published while this node did not know of it.
      this.#flush(now);
      if (this.#senders.own.last > 0) this.#reports.send(name, [this.#senders.own.position], { reply: true });
    } else {
      this.#subscribers.remove(name);
      this.#publications.forget(name);
    }
    this.#touch(now);
  }

  #greetAll(now: number): void {
    this.#greetings.addAll(this.#context.peers(), now);
    this.#checkReady(now);
  }

  #greet(now: number): void {
    const { isActive, isReady } = this.#subscription;
    const ageMs = this.#subscription.ageMs(now);
    for (const { name, all } of this.#greetings.take(this.#context.isAlive, now)) {
      // Members whose answers are late get no more than the greeting: the network may be overloaded.
      if (isActive && isReady && this.#senders.get(name)?.lateAt === undefined) this.#reports.sendDigest(name);
      this.#reports.greet(name, ageMs, all);
    }
    this.#checkReady(now);
    this.#settle(now);
  }

  /** Asks the bridges again that have refused the channel, or throws if they have just done so. */
  #checkRefusal(now: number): void {
    const { refusing } = this.#zones;
    if (refusing.length === 0 || this.#greetings.isWaiting(now)) return;
    if (now < this.#refusedAt + refusedMs) throw new RangeError(channelRefusal);
    for (const name of refusing) this.#greetings.onPeer(name, now);
  }

  /** The bridges of this zone have refused the channel. A subscription that is ready goes on, with the messages of this zone. */
  #refuse(now: number): void {
    this.#refusedAt = now;
    this.#isRefused = false;
    const { isListening, isReady } = this.#subscription;
    if (isListening && !isReady) this.unsubscribe();
    const ids = this.#publications.refuse();
    if (isListening || ids.length > 0) this.#context.onRefused(ids);
  }

  #checkReady(now: number): void {
    if (this.#greetings.isWaiting(now)) return;
    if (this.#isRefused && this.#zones.refusing.length > 0) this.#refuse(now);
    if (this.#subscription.isReady) return;
    this.#settle(now);
    if (!this.#subscription.isActive) return;
    this.#subscription.isReady = true;
    this.#touch(now);
    if (this.#subscription.isListening) this.#context.onReady();
  }

  /** After a change: schedules comparisons at short intervals. */
  #touch(now: number): void {
    this.#comparisons.onChange(now);
    this.#evictAt = Math.min(this.#evictAt, now + this.#context.retention.maxAgeMs + 1);
  }

  /** Drops the messages that are too old. */
  #evict(now: number): void {
    const { maxAgeMs } = this.#context.retention;
    let isKept = false;
    for (const sender of this.#senders) {
      this.#subscription.deliver(sender.name, now);
      // Other members received its messages later, and may still offer them.
      if (sender.isEmpty && now - (sender.goneAt ?? now) > forgetAges * maxAgeMs) {
        // One of another zone may only have published nothing.
        if (sender.isFar) this.#senders.suspend(sender);
        else this.#senders.remove(sender.name);
      } else isKept ||= !sender.isEmpty || sender.goneAt !== undefined;
    }
    this.#evictAt = isKept ? now + Math.max(1000, maxAgeMs / 4) : Number.POSITIVE_INFINITY;
    // Bridges close a channel that no program uses.
    if (!isKept && !this.#isUser) this.#inform();
  }
}
