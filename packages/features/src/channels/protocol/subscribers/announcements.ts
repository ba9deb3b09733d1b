/**
 * How a channel and the other members learn of each other's subscriptions. In one zone they use the directory of the node, and
 * a handshake only with a member that holds messages of ended processes. Over several zones they use handshakes in this channel.
 */

import type { ChannelContext } from "../model/types.ts";
import { answerMs, Handshakes } from "../peers/handshakes.ts";
import type { Answer } from "../peers/list-delivery.ts";

export class Announcements {
  readonly handshakes = new Handshakes();
  readonly #context: ChannelContext;
  /** Until then the channel waits for the answers in the directory: ms. Infinity: it does not wait. */
  #waitUntil = Number.POSITIVE_INFINITY;
  /** When the wait for a handshake is checked: ms. */
  #checkAt = Number.POSITIVE_INFINITY;

  constructor(context: ChannelContext) {
    this.#context = context;
  }

  get nextDeadline(): number {
    return Math.min(this.#waitUntil, this.#checkAt, this.handshakes.nextDeadline);
  }

  /** Whether all living members have said whether they subscribe. */
  get isComplete(): boolean {
    return this.handshakes.isDone && this.#context.directory?.isComplete !== false;
  }

  /**
   * Whether the channel waits for the answer of a member, or for the node's join.
   * @param needsBridge no bridge has answered. Any member may be one, so `Delays` does not shorten the wait
   */
  isWaiting(now: number, needsBridge: boolean): boolean {
    this.#checkAt = Number.POSITIVE_INFINITY;
    const awaitsDirectory = this.#waitUntil < Number.POSITIVE_INFINITY;
    if (awaitsDirectory || this.#context.isJoining()) return true;
    if (!this.handshakes.isWaiting(now)) return false;
    if (needsBridge) return true;
    for (const name of this.handshakes.unanswered) {
      this.#checkAt = this.#context.delays.waitFor(name, now) ?? Number.POSITIVE_INFINITY;
      if (Number.isFinite(this.#checkAt)) return true;
    }
    return false;
  }

  /** Greets the members that the directory does not cover. */
  greetAll(now: number): void {
    this.handshakes.addAll(this.#context.peers(), now);
  }

  /** Announces a subscription that began at this time. */
  begin(since: number, now: number): void {
    this.#context.directory?.announce(this.#context.channel, since, now);
    this.awaitAnswers(now);
    this.greetAll(now);
  }

  /** Waits for the answers of the members that the directory now covers. */
  awaitAnswers(now: number): void {
    if (this.#context.directory?.awaitAnswers(this.#context.channel, now)) this.#waitUntil = now + answerMs;
  }

  end(now: number): void {
    this.#context.directory?.announce(this.#context.channel, undefined, now);
    this.onAnswered();
  }

  /** All members of the directory have answered. */
  onAnswered(): void {
    this.#waitUntil = Number.POSITIVE_INFINITY;
  }

  /** Returns the members that are greeted now. */
  handleTimeout(now: number): ReturnType<Handshakes["take"]> {
    if (now >= this.#waitUntil) this.onAnswered();
    if (now >= this.#checkAt) this.#checkAt = Number.POSITIVE_INFINITY;
    return now >= this.handshakes.nextDeadline ? this.handshakes.take(this.#context.isAlive, now) : [];
  }

  /** A member is new, or alive again. The directory learns of that by itself. */
  onPeer(name: string, now: number): void {
    if (!this.#context.isListed(name)) this.handshakes.onPeer(name, now);
  }

  /** Asks a member where the subscription to its own messages begins. The directory repeats its question by itself. */
  ask(name: string, now: number): void {
    if (!this.#context.isListed(name)) this.handshakes.add(name, now);
  }

  /** The answer of a member in the directory. */
  answerOf(name: string): Answer | undefined {
    return this.#context.directory?.answerOf(this.#context.channel, name);
  }

  /** Whether a member of the directory has not answered the announcement of this subscription. */
  lacksList(name: string): boolean {
    return this.#context.isListed(name) && this.answerOf(name) === undefined;
  }

  /** Whether a member has not said yet where the subscription to its messages begins. */
  owesAnswer(name: string): boolean {
    return this.handshakes.has(name) || this.lacksList(name);
  }
}
