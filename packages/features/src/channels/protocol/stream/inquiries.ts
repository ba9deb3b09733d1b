/**
 * Inquiries: a subscriber asks other subscribers what they hold of one sender, and where its subscription begins in that. It does so
 * when the sender has restarted, and when a process of the sender has not named the start itself.
 */

import type { LogPlace } from "../model/log-start.ts";
import type { SenderLog } from "../model/sender-log.ts";
import type { ChannelContext } from "../model/types.ts";
import { answerMs, greetEveryMs, type Handshakes } from "../peers/handshakes.ts";
import type { Subscribers } from "../subscribers/subscribers.ts";

/** Most subscribers that are asked, apart from those that have offered messages. Each costs a query, and a silent one delays the sender's messages. */
const maxAsked = 16;

/**
 * Time in which members return after the sender, and in which messages follow the answer to a hello: ms. Higher values, here and below,
 * delay first messages.
 */
export const holdMs = 500;
/** Time in which the last packets of an ended process arrive: ms. */
const flightMs = 100;
/** Shortest wait for answers, and the wait for members that are known not to subscribe: ms. */
const briefMs = 250;

/** A start that a member has named without being a witness. */
interface Estimate extends LogPlace {
  readonly from: string;
  /** When the record at this place was published, if the member has named that: ms. */
  readonly droppedAt: number | undefined;
}

export class Inquiry {
  readonly unanswered = new Set<string>();
  /** By generation: the earliest estimate. */
  readonly estimates = new Map<number, Estimate>();
  /** Logs that were handed over, and that wait for their start. */
  readonly archived = new Set<SenderLog>();
  /** The answers cover the processes before this generation. */
  generation = 0;
  /** Until then, messages may arrive that the answers omit: ms. */
  holdUntil = Number.NEGATIVE_INFINITY;
  /** Whether a member was asked with a hello. */
  isGreeting = false;
  /** Whether an answer came late, so that further queries need a wider margin. */
  isSlow = false;
  /** The age of the subscription in the first query. The answers repeat it, which shows those to earlier queries. */
  firstAgeMs = Number.POSITIVE_INFINITY;
  /** The member that has last offered messages. */
  holder: string | undefined;
  /** When the wait ends for subscribers and for other members, and when the queries are repeated: ms. */
  until = 0;
  briefUntil = 0;
  sendAt = 0;
}

interface InquiryHost {
  readonly subscribers: Subscribers;
  readonly handshakes: Handshakes;
  query(to: string, sender: string, inquiry: Inquiry, now: number): void;
  /** All members have answered or failed, or the time is over. */
  onEnd(sender: string, inquiry: Inquiry, now: number): void;
}

export class Inquiries {
  nextDeadline = Number.POSITIVE_INFINITY;
  readonly #context: ChannelContext;
  readonly #host: InquiryHost;
  /** By sender. Made at the first use. */
  #open: Map<string, Inquiry> | undefined;

  constructor(context: ChannelContext, host: InquiryHost) {
    this.#context = context;
    this.#host = host;
  }

  get(sender: string): Inquiry | undefined {
    return this.#open?.get(sender);
  }

  /** Asks for the start in the messages that a member has offered. */
  askForStart(sender: string, generation: number, holder: string, now: number): Inquiry {
    const inquiry = this.#obtain(sender, generation, now, true, now);
    if (holder !== inquiry.holder && this.#context.isAlive(holder)) this.#ask(inquiry, [holder], true, now);
    inquiry.holder = holder;
    return inquiry;
  }

  /**
   * Asks for the messages of the processes before this one.
   * @param since when this node learned of the restart. The repair has looked for these messages since then, so the waits shrink
   */
  askForEarlier(sender: string, generation: number, since: number, now: number): void {
    this.#obtain(sender, generation, since, false, now);
  }

  /** Opens an inquiry. The members of an open one are asked again if a later process has started. */
  #obtain(sender: string, generation: number, since: number, needsStart: boolean, now: number): Inquiry {
    const known = this.get(sender);
    if (known && known.generation >= generation) return known;
    const inquiry = known ?? new Inquiry();
    this.#open ??= new Map();
    this.#open.set(sender, inquiry);
    inquiry.generation = generation;
    inquiry.firstAgeMs = Number.POSITIVE_INFINITY;
    inquiry.briefUntil = now + briefMs;
    inquiry.until = Math.max(inquiry.until, Math.min(now, since + answerMs) + answerMs, inquiry.briefUntil);
    inquiry.holdUntil = since + (this.#context.directory?.hasFailed ? holdMs : flightMs);
    this.#ask(inquiry, this.#choose(sender), needsStart, now);
    return inquiry;
  }

  /** After a partition, this node may not know all subscribers yet. In a small pool it therefore asks the other members too. */
  #choose(sender: string): string[] {
    const { rng, directory } = this.#context;
    const subscribers = this.#host.subscribers.living.filter((name) => name !== sender);
    if (subscribers.length > maxAsked)
      return Array.from({ length: maxAsked }, () => subscribers[rng.below(subscribers.length)]!);
    const members = directory && directory.living.length <= maxAsked ? directory.living : [];
    return [...subscribers, ...members.filter((name) => name !== sender)];
  }

  /** In a channel of several zones, members get a digest and a hello, which they answer in this order. */
  #ask(inquiry: Inquiry, names: readonly string[], needsStart: boolean, now: number): void {
    const { handshakes } = this.#host;
    const greeted = names.filter((name) => !this.#context.isListed(name));
    if (greeted.length > 0) handshakes.addMore(greeted, now);
    if (needsStart) for (const name of greeted) handshakes.askForAll(name, now);
    for (const name of names) inquiry.unanswered.add(name);
    inquiry.isGreeting ||= greeted.length > 0;
    inquiry.sendAt = now;
    this.nextDeadline = now;
  }

  /** A member has answered the query about a sender. */
  onAnswer(from: string, sender: string, now: number): void {
    const inquiry = this.get(sender);
    if (!inquiry?.unanswered.delete(from)) return;
    const until = this.#endOf(inquiry);
    if (now >= until) this.#end(sender, inquiry, now);
    else this.nextDeadline = Math.min(this.nextDeadline, until);
  }

  #endOf({ unanswered, holder, until, briefUntil }: Inquiry): number {
    const maySubscribe = (name: string) =>
      this.#host.subscribers.has(name) || this.#context.directory?.lacksListOf(name);
    // Any member can be the only witness of a start.
    for (const name of unanswered) if (holder !== undefined || maySubscribe(name)) return until;
    return unanswered.size > 0 ? briefUntil : Number.NEGATIVE_INFINITY;
  }

  /** A member has answered a hello. */
  onHandshake(from: string, now: number): void {
    if (!this.#context.isListed(from)) for (const sender of this.#open?.keys() ?? []) this.onAnswer(from, sender, now);
  }

  /** A subscriber is new, or alive again. It may hold the messages that the open inquiries ask for. */
  onSubscriber(name: string, now: number): void {
    for (const [sender, inquiry] of this.#open ?? []) {
      const isAsked = name === sender || inquiry.unanswered.has(name) || inquiry.unanswered.size >= maxAsked;
      if (!isAsked) this.#ask(inquiry, [name], inquiry.holder !== undefined, now);
    }
  }

  onPeerGone(name: string, now: number): void {
    for (const sender of this.#open?.keys() ?? []) this.onAnswer(name, sender, now);
  }

  /** This node was paused, and has not read the answers yet. */
  notePause(ms: number): void {
    for (const inquiry of this.#open?.values() ?? []) {
      inquiry.until += ms;
      inquiry.briefUntil += ms;
    }
  }

  handleTimeout(now: number): void {
    this.nextDeadline = Number.POSITIVE_INFINITY;
    for (const [sender, inquiry] of this.#open ?? []) {
      const until = this.#endOf(inquiry);
      if (now >= until) {
        this.#end(sender, inquiry, now);
        continue;
      }
      if (now >= inquiry.sendAt) {
        for (const name of inquiry.unanswered)
          if (this.#context.isListed(name)) this.#host.query(name, sender, inquiry, now);
        inquiry.sendAt = now + greetEveryMs;
      }
      this.nextDeadline = Math.min(this.nextDeadline, inquiry.sendAt, until);
    }
  }

  #end(sender: string, inquiry: Inquiry, now: number): void {
    this.#open!.delete(sender);
    if (this.#open!.size === 0) this.nextDeadline = Number.POSITIVE_INFINITY;
    if (inquiry.isGreeting) inquiry.holdUntil = now + holdMs;
    this.#host.onEnd(sender, inquiry, now);
  }

  clear(): void {
    this.#open = undefined;
    this.nextDeadline = Number.POSITIVE_INFINITY;
  }
}
