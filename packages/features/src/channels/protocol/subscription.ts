/**
 * Receives the messages that other members publish in a channel: for this node's program, or for other zones if this node is a bridge.
 */
import { type Feed, unknownSeq } from "./feed.ts";
import { type Greetings, greetEveryMs, lateMs, lateWaitMs } from "./greetings.ts";
import type { Data, Position, Positions } from "./messages.ts";
import type { Publications } from "./publications.ts";
import type { Reports } from "./reports.ts";
import type { Sender } from "./sender.ts";
import type { Senders } from "./senders.ts";
import type { Subscribers } from "./subscribers.ts";
import { isStreaming } from "./supply.ts";
import { type ChannelContext, type ChannelPosition, isElsewhere } from "./types.ts";
import type { ZoneLink } from "./zone-link.ts";

/** Subscribers that are asked for messages of a sender's earlier processes before those of a new one are delivered. */
const askedBeforeNew = 16;
/** Time after which records that no member seems to hold count as lost: ms. */
export const gapMs = 3000;
/**
 * How long messages of a sender that has not answered yet wait for the start of the subscription that it will name: ms. If it has failed,
 * others notice that earlier.
 */
const startMs = 10_000;

/** By how much the times of publication can differ that members of several zones know of a message: ms. */
const transitMs = 1000;
/** Senders that do not return are forgotten after this multiple of the time for which messages are kept. */
const forgetAges = 4;

/** What a member says about a sender's process: see `Data`. */
type Offer = Pick<Data, "sender" | "generation" | "first" | "droppedMs">;

/** The parts of the channel that a subscription uses. */
interface ChannelParts {
  readonly senders: Senders;
  readonly subscribers: Subscribers;
  readonly publications: Publications;
  readonly greetings: Greetings;
  readonly reports: Reports;
  readonly zones: ZoneLink;
  /** Another member holds messages that this node lacks. */
  touch(now: number): void;
}

export class Subscription {
  /** Whether the members have said where the subscription to their messages begins. Earlier, no messages are accepted. */
  isReady = false;
  readonly #channel: string;
  readonly #context: ChannelContext;
  readonly #senders: Senders;
  readonly #subscribers: Subscribers;
  readonly #publications: Publications;
  readonly #greetings: Greetings;
  readonly #reports: Reports;
  readonly #zones: ZoneLink;
  readonly #parts: ChannelParts;
  /** Since when this node receives messages. Undefined: it does not. */
  #startedAt: number | undefined;
  /** Whether its program receives them. */
  #isListening = false;
  #listensSince = Number.NEGATIVE_INFINITY;
  /** Whether the subscription began before this process, which has to find out what it has missed. */
  #isContinued = false;
  #releaseAt = Number.POSITIVE_INFINITY;
  /** Senders whose messages have arrived before this node could accept them. */
  #early: Set<string> | undefined;

  constructor(channel: string, context: ChannelContext, parts: ChannelParts) {
    this.#channel = channel;
    this.#context = context;
    this.#senders = parts.senders;
    this.#subscribers = parts.subscribers;
    this.#publications = parts.publications;
    this.#greetings = parts.greetings;
    this.#reports = parts.reports;
    this.#zones = parts.zones;
    this.#parts = parts;
  }

  /** Whether this node receives messages. */
  get isActive(): boolean {
    return this.#startedAt !== undefined;
  }

  /** Whether this node's program receives them. */
  get isListening(): boolean {
    return this.#isListening;
  }

  /** When messages that are held back are due: ms. */
  get nextDeadline(): number {
    return this.#releaseAt;
  }

  /** Time since the subscription began: ms. */
  ageMs(now: number): number {
    return now - (this.#startedAt ?? now);
  }

  /**
   * The program begins to receive messages.
   * @param start where an earlier subscription ended
   * @param ageMs time since the earlier subscription began, for senders that are not in `start`
   */
  subscribe(start: ChannelPosition, ageMs: number, now: number): void {
    this.#isListening = true;
    this.#listensSince = now - ageMs;
    if (!this.isActive) {
      this.#begin(start, ageMs, now);
      return;
    }
    this.#senders.forgetPlaces();
    const { own } = this.#senders;
    for (const sender of this.#senders) {
      const saved = start.get(sender.name);
      const isOver = sender.name === own.sender && saved?.generation !== own.generation;
      const { generation, last: index, seq } = own.positionAt(this.#listensSince);
      sender.seek(isOver ? { generation, index, seq } : saved, this.#listensSince, now);
    }
    for (const [name, { generation, ...position }] of start) {
      if (!this.#senders.get(name)) this.#obtain(name, now).startAt(generation, position, now, true);
    }
    for (const { name } of this.#senders) this.deliver(name, now);
  }

  unsubscribe(): void {
    this.#isListening = false;
    this.#listensSince = Number.NEGATIVE_INFINITY;
    if (!this.#zones.isBridge) this.#end();
  }

  /** This node has become a bridge, or has ceased to be one. */
  onBridgeChange(now: number): void {
    if (!this.#zones.isBridge) {
      if (!this.#isListening) this.#end();
    } else if (this.isActive) this.#beginEarlier(now);
    else this.#begin(new Map(), this.#context.retention.maxAgeMs, now);
  }

  #begin(start: ChannelPosition, ageMs: number, now: number): void {
    this.#startedAt = now - ageMs;
    this.#isContinued = this.#isListening && ageMs > 0;
    const { name } = this.#context;
    const { own } = this.#senders;
    const saved = start.get(name);
    const { last, seq } = own.positionAt(this.#startedAt);
    this.#senders.obtain(name).rewind(saved?.generation === own.generation ? saved : { index: last, seq });
    this.isReady = false;
    for (const [sender, { generation, ...position }] of start) {
      if (sender !== name) this.#obtain(sender, now).startAt(generation, position, now, true);
    }
    this.deliver(name, now);
  }

  /**
   * This node subscribes, and becomes a bridge. It now needs the messages of its zone from before the subscription, too, because other
   * zones may lack them. The program does not get them.
   */
  #beginEarlier(now: number): void {
    for (const sender of this.#senders) {
      if (sender.name !== this.#context.name && !this.#isElsewhere(sender.name)) this.#senders.suspend(sender);
    }
    this.#startedAt = now - this.#context.retention.maxAgeMs;
    this.isReady = false;
  }

  #end(): void {
    this.#startedAt = undefined;
    this.#early = undefined;
    this.#senders.removeOthers();
  }

  /** Drops the messages that are too old, and the senders that are long gone. Returns whether there is more to drop later. */
  evict(now: number): boolean {
    const { retention, onForgotten } = this.#context;
    let isKept = false;
    for (const sender of this.#senders) {
      this.deliver(sender.name, now);
      // Other members received its messages later, and may still offer them.
      if (sender.isEmpty && now - (sender.goneAt ?? now) > forgetAges * retention.maxAgeMs) {
        // One of another zone may only have published nothing.
        if (sender.isFar) this.#senders.suspend(sender);
        else this.#senders.remove(sender.name);
        if (this.#isListening) onForgotten(this.#channel, sender.name);
      } else isKept ||= !sender.isEmpty || sender.goneAt !== undefined;
    }
    return isKept;
  }

  // Start positions

  /** Adds a sender. One that is not alive is forgotten in time, unless it returns. */
  #obtain(name: string, now: number): Sender {
    const sender = this.#senders.obtain(name);
    if (!this.#context.isAlive(name)) sender.goneAt = now;
    return sender;
  }

  /** A known sender, or a member that had published nothing when it answered the announcement of this subscription. */
  #sender(name: string, now: number): Sender | undefined {
    const known = this.#senders.get(name);
    const generation = known ? undefined : this.#context.directory?.answerOf(this.#channel, name);
    if (generation === undefined) return known;
    const sender = this.#senders.obtain(name);
    sender.startAt(generation, { index: 0, seq: 0 }, now, false);
    return sender;
  }

  /** Asks the senders for the messages that had arrived too early. */
  requestEarly(now: number): void {
    for (const name of (this.isReady && this.#early) || []) {
      const feed = this.#sender(name, now)?.latest;
      if (!feed) continue;
      this.#early!.delete(name);
      this.#reports.send(name, [feed.position], { reply: true });
    }
  }

  /** Handles the answer to a greeting. Returns false if it was early or late, and the member is greeted again. */
  onAnswer(from: string, message: Positions, now: number): boolean {
    // The member may have taken the start of this node's previous subscription, or of its previous process.
    if (this.isActive && this.#lacksList(from)) {
      this.#greetings.add(from, now + greetEveryMs);
      return false;
    }
    for (const position of message.positions) this.startAt(from, position, now);
    if (this.#isLate(from, message, now)) {
      // Not at once: if the network is overloaded, all answers are late.
      this.#greetings.add(from, now + lateMs);
      return false;
    }
    if (!message.more) this.#greetings.onAnswer(from, now);
    return true;
  }

  /** The subscription to a sender that is not known yet begins after this position. */
  startAt(from: string, { sender, generation, last, seq, droppedMs = 0 }: Position, now: number): void {
    if (!this.isActive || sender === this.#context.name) return;
    const known = this.#sender(sender, now);
    // A later estimate of the start would count a message from before the subscription as missed.
    if (from === sender && !this.#isContinued && this.#context.directory?.answerOf(this.#channel, from) === generation)
      return;
    if (known) {
      const feed = known.beginBefore(generation, { index: last, seq }, from === sender, now);
      if (feed) this.#reports.send(from, [feed.position], { reply: false });
      return;
    }
    const started = this.#obtain(sender, now);
    const feed = started.startAt(generation, { index: last, seq }, now, false);
    if (droppedMs > 0) feed.droppedAt = now - droppedMs;
    if (!this.#senders.resume(started) && this.#zones.isBridge && this.#isListening) started.since = this.#listensSince;
    if (from !== sender) started.waitsUntil = now + startMs;
  }

  /** Whether the answer to a greeting took so long that the start that it names may be wrong. */
  #isLate(from: string, { helloAgeMs }: Positions, now: number): boolean {
    const sender = this.#senders.get(from);
    if (!sender || helloAgeMs === undefined || this.#startedAt === undefined || !this.#isContinued) return false;
    if (now - this.#startedAt - helloAgeMs < lateMs) {
      sender.lateAt = undefined;
      return false;
    }
    sender.lateAt ??= now;
    if (now >= sender.lateAt + lateWaitMs) return false;
    sender.waitsUntil = sender.lateAt + lateWaitMs;
    return true;
  }

  /** Asks a member for the start position of a sender. A greeting returns only its own one. */
  #ask(name: string, sender: string, now: number): void {
    if (name === sender) this.#greetings.add(name, now);
    else this.#greetings.askForAll(name, now);
  }

  /**
   * A sender has restarted. Subscribers may have messages of its earlier processes, which are due before those of the new one: they
   * get a digest and a greeting, which they answer in this order.
   */
  #askForEarlier(sender: string, now: number): void {
    const { rng } = this.#context;
    const others = this.#subscribers.living.filter((name) => name !== sender);
    const pick = () => others[rng.below(others.length)]!;
    const asked = others.length <= askedBeforeNew ? others : Array.from({ length: askedBeforeNew }, pick);
    this.#greetings.addMore(asked, now);
  }

  // Messages

  /**
   * Keeps the records of a packet. Returns the feed, and whether one of them is new; undefined if this node does not receive the
   * feed, or not yet.
   */
  store(from: string, packet: Data, now: number): { readonly feed: Feed; readonly isNew: boolean } | undefined {
    const { sender, generation, first, index, records } = packet;
    const feed = this.#feedFor(from, packet, now);
    const end = records.at(-1);
    if (end) {
      const last = index + records.length - 1;
      this.#know(from, { sender, generation, first: index, last, seq: end.seq, next: 0 }, now);
    }
    if (!feed) return undefined;
    if (from === sender && first > feed.last + 1) this.#onGap(feed, first, index + records.length - 1, true, now);
    let isNew = false;
    for (let i = 0; i < records.length; i++) if (feed.add(index + i, records[i]!, now)) isNew = true;
    const known = this.#senders.get(sender);
    if (isNew && known?.goneAt !== undefined && this.#isElsewhere(sender)) known.goneAt = now;
    return { feed, isNew };
  }

  /** Records which records of a sender exist. Returns the feed, if this node keeps it. */
  learn(from: string, position: Position, now: number): Feed | undefined {
    const { sender, generation, first, last } = position;
    if (sender === this.#context.name && !this.#isOwnPast(generation)) return this.#senders.find(sender, generation);
    const feed = this.isActive ? this.#feedFor(from, position, now) : undefined;
    this.#know(from, position, now);
    if (!feed) return undefined;
    // A restarted sender reports the end of its earlier processes, but holds none of their messages.
    if (first > feed.last + 1) this.#onGap(feed, first, last, from === sender && last >= first, now);
    else if (last > feed.last) feed.gap = undefined;
    const isStuck = feed.gap?.last === feed.last && now - feed.gap.since > 2 * gapMs;
    if (last > feed.last && !isStuck && !isStreaming(feed, this.#context, now)) this.#parts.touch(now);
    return feed;
  }

  /**
   * A member holds the records from `first` to `last`, but not the next one that this node needs. The subscription waits as long as
   * another member may keep it.
   * @param isItsProcess whether the member has published them
   */
  #onGap(feed: Feed, first: number, last: number, isItsProcess: boolean, now: number): void {
    const { maxMessages, maxAgeMs } = this.#context.retention;
    const sender = this.#senders.get(feed.sender)!;
    // Otherwise the retention explains the gap, and the other members have dropped the records too.
    const mayBeKept = last - first + 1 < maxMessages;
    const hasOthers = () => this.#subscribers.living.some((name) => name !== feed.sender);
    const mayReturn = !sender.isFar && sender.goneAt === undefined && feed === sender.latest;
    const patientMs = mayBeKept && mayReturn && feed.sender !== this.#context.name ? Math.max(gapMs, maxAgeMs) : gapMs;
    const waitMs = isItsProcess ? (mayBeKept && hasOthers() ? gapMs : 0) : patientMs;
    if (feed.gap?.last !== feed.last) {
      feed.gap = { last: feed.last, next: first, since: now, waitMs, pausedMs: 0 };
      this.#parts.touch(now);
    }
    const { gap } = feed;
    // The member that offered the earlier records has dropped them since.
    gap.next = now - gap.since > gapMs && isItsProcess ? first : Math.min(gap.next, first);
    gap.waitMs = Math.min(gap.waitMs, waitMs);
    if (waitMs === 0) feed.skipTo(first, now);
    this.deliver(feed.sender, now);
  }

  /** Delivers the messages of a sender whose turn it is. */
  deliver(name: string, now: number): void {
    const sender = this.#senders.get(name);
    if (!sender) return;
    const context = this.#context;
    if (now < sender.waitsUntil && this.#owesAnswer(name) && context.isAlive(name)) {
      this.#releaseAt = Math.min(this.#releaseAt, sender.waitsUntil);
      return;
    }
    const keepFrom = name === context.name ? this.#publications.keepFrom : this.#zones.keepFrom(sender, now);
    const answeredAt = this.#greetings.answeredAt(now);
    const emit = this.#isListening ? context.onMessage : undefined;
    const skipAt = sender.skipGaps(now, answeredAt);
    sender.deliver(now, answeredAt, context.retention, this.#channel, emit, keepFrom);
    this.#releaseAt = Math.min(this.#releaseAt, skipAt, sender.heldUntil(now, answeredAt));
  }

  /** Whether a member has not said yet where the subscription to its messages begins. */
  #owesAnswer(name: string): boolean {
    return this.#greetings.has(name) || this.#lacksList(name);
  }

  /** Whether a member of the directory has not answered the announcement of this subscription. */
  #lacksList(name: string): boolean {
    return this.#context.isListed(name) && this.#context.directory!.answerOf(this.#channel, name) === undefined;
  }

  /** Delivers the messages of new processes that were held back. */
  release(now: number): void {
    if (this.#releaseAt === Number.POSITIVE_INFINITY) return;
    this.#releaseAt = Number.POSITIVE_INFINITY;
    for (const { name } of this.#senders) this.deliver(name, now);
  }

  /** Records up to where a member has the messages of a sender, and asks it if the subscription may have begun earlier. */
  #know(from: string, { sender, generation, first, last, seq }: Position, now: number): void {
    const known = this.#senders.get(sender);
    known?.know(generation, last, seq, now);
    if (from !== sender && last >= first && !this.#isElsewhere(from) && known?.isDoubtful(generation))
      this.#ask(from, sender, now);
  }

  /** The feed of a sender's process. Undefined if this node does not receive it, or not yet. */
  #feedFor(from: string, offer: Offer, now: number): Feed | undefined {
    const { sender, generation } = offer;
    if (sender === this.#context.name && !this.#isOwnPast(generation)) return undefined;
    const known = this.isReady ? this.#sender(sender, now) : undefined;
    if (!known && from === sender && this.#context.isListed(from)) this.#early = (this.#early ?? new Set()).add(from);
    if (!this.isReady) return undefined;
    if (!known) {
      if (this.#senders.isFull) return undefined;
      if (this.#isElsewhere(sender) || this.#isElsewhere(from)) return this.#beginSender(from, offer, now);
      // The member says where the subscription to this sender begins.
      this.#ask(from, sender, now);
      return undefined;
    }
    const isNew = !known.find(generation);
    const feed = known.feed(generation, now, this.#zones.isBridge);
    if (feed && isNew && sender !== this.#context.name) this.#askForEarlier(sender, now);
    // The sender's clock was set back: it learns from this that it needs a higher generation.
    if (from === sender && known.latest && known.latest !== feed)
      this.#reports.send(from, [known.latest.position], { reply: false });
    return feed;
  }

  /**
   * Begins to hold the messages of a sender of another zone, or of one that only other zones remember. Only bridges certainly have
   * all messages that are kept.
   */
  #beginSender(from: string, { sender, generation, first, droppedMs = 0 }: Offer, now: number): Feed | undefined {
    if (first !== 1 && !this.#zones.hasBridge(from) && !this.#isElsewhere(from)) return undefined;
    const known = this.#obtain(sender, now);
    known.since = this.#listensSince;
    const feed = known.startAt(generation, { index: first - 1, seq: first === 1 ? 0 : unknownSeq }, now, true);
    if (droppedMs > 0) feed.droppedAt = now - droppedMs;
    const receivedUntil = Math.max(this.#listensSince, this.#senders.heardAt(sender) + transitMs);
    feed.lacksStart = this.#isListening && feed.droppedAt >= receivedUntil;
    // Messages of an earlier process are missing.
    if (feed.lacksStart && first === 1) feed.countBefore(-1);
    this.#senders.resume(known);
    return feed;
  }

  /** Whether an earlier process of this node has sent messages that other zones may still lack. */
  #isOwnPast(generation: number): boolean {
    return this.#zones.isBridge && generation < this.#senders.own.generation;
  }

  #isElsewhere(name: string): boolean {
    return isElsewhere(name, this.#context);
  }
}
