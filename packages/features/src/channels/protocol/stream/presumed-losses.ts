/**
 * After an absence that outlasts the retention, a subscription is told of a loss even if no member can count it. The repair gets a few
 * seconds to find the exact counts. Then one message is presumed lost of each sender that has not accounted for that time, and of one
 * sender at least: a process may have begun and ended unseen.
 */
import type { Senders } from "../model/senders.ts";
import { anySenderOf, type ChannelContext, type ReceivedMessage } from "../model/types.ts";
import type { Absence } from "../peers/long-absences.ts";
import { isSameProcess } from "../peers/messages.ts";

/** Time in which the repair counts a loss after members have met again: ms. */
const countMs = 6000;

export class PresumedLosses {
  nextDeadline = Number.POSITIVE_INFINITY;
  readonly #context: ChannelContext;
  readonly #senders: Senders;
  /** By returning sender that has not accounted for the absence: its process before the absence. 0: it is not known. */
  #unaccounted: Map<string, number> | undefined;
  /** Until the subscription is told of a loss: the sender that is named if all others account for the absence. */
  #fallback: string | undefined;

  constructor(context: ChannelContext, senders: Senders) {
    this.#context = context;
    this.#senders = senders;
  }

  get isCounting(): boolean {
    return this.#unaccounted !== undefined;
  }

  onReturn({ name, isOwn, generation }: Absence, now: number): void {
    if (!this.#unaccounted) {
      this.#unaccounted = new Map();
      this.#fallback = name;
      this.nextDeadline = now + countMs;
    }
    if (generation > 0) this.#unaccounted.set(name, generation);
    for (const { name: sender, latest } of this.#senders) {
      const returns = isOwn ? sender !== this.#context.name : sender === name || anySenderOf(sender) === name;
      if (!returns || !this.#hasPublished(sender)) continue;
      if (!this.#unaccounted.has(sender)) this.#unaccounted.set(sender, latest!.generation);
      this.#fallback &&= sender;
    }
  }

  /** Emits a message. Its number accounts for the absence, unless the sender has restarted. */
  readonly countAndEmit = (message: ReceivedMessage): void => {
    const { from, generation, missed } = message;
    const before = this.#unaccounted?.get(from);
    if (missed > 0) this.onLoss(from);
    else if (before !== undefined && !isSameProcess(before, generation)) this.presume(from);
    else this.#unaccounted?.delete(from);
    this.#context.emit(message);
  };

  /** The subscription is told of lost messages of a sender. */
  onLoss(from: string): void {
    this.#unaccounted?.delete(from);
    this.#fallback = undefined;
  }

  presume(from: string): void {
    this.onLoss(from);
    this.#context.emit({ type: "channel-presumed", channel: this.#context.channel, from });
  }

  /** Returns the member or zone that it has named for lack of a sender. */
  handleTimeout(): string | undefined {
    const { directory } = this.#context;
    for (const [name, generation] of this.#unaccounted ?? []) {
      // In one zone, a process that still runs has reported its position.
      if (directory && isSameProcess(directory.generationOf(name), generation)) continue;
      if (this.#hasPublished(name)) this.presume(name);
      else this.#fallback &&= name;
    }
    const named = this.#fallback;
    if (named !== undefined) this.presume(named);
    this.clear();
    return named;
  }

  clear(): void {
    this.#unaccounted = this.#fallback = undefined;
    this.nextDeadline = Number.POSITIVE_INFINITY;
  }

  #hasPublished(name: string): boolean {
    return this.#senders.get(name)?.logs.some(({ known }) => known.index > 0) === true;
  }
}
