/**
 * The subscriber's side of a retransmission: decides which holder is asked for which records. A holder answers each reported
 * position with the records between `last` and `next`. So a subscriber lowers `next` to limit an answer, and omits the position to get none.
 */
import type { SenderLog } from "../model/sender-log.ts";
import type { Senders } from "../model/senders.ts";
import type { ChannelContext } from "../model/types.ts";
import type { Data, Position } from "../peers/messages.ts";
import type { Subscribers } from "../subscribers/subscribers.ts";
import { firstWindow, minTimeoutMs, Pull, upTo } from "./pull.ts";
import { transitMs } from "./retransmitter.ts";

export class Pulls {
  nextDeadline = Number.POSITIVE_INFINITY;
  readonly #context: ChannelContext;
  readonly #senders: Senders;
  readonly #subscribers: Subscribers;
  #pulls: WeakMap<SenderLog, Pull> | undefined;
  /** The pulls that may need a retry. */
  #timed: Map<SenderLog, Pull> | undefined;

  constructor(context: ChannelContext, senders: Senders, subscribers: Subscribers) {
    this.#context = context;
    this.#senders = senders;
    this.#subscribers = subscribers;
  }

  /**
   * The positions to report to a member in place of this position. The list is empty while the records are on their way.
   * @param isRequest whether the member is expected to hold more
   */
  limit(to: string, position: Position, isRequest: boolean): Position[] {
    const log = this.#senders.find(position.sender, position.generation);
    if (!log || !this.#controls(to, log)) return [position];
    const now = this.#context.now();
    const isStreamer = to === log.sender && this.#subscribers.isStreamedBy(to);
    const pull = this.#pulls?.get(log) ?? new Pull(this.#context.ownLink);
    if (this.#isLinkFull(log)) {
      // The records may wait behind the bulk of another channel, so copies get a small share of the link.
      const hasRested = now >= Math.max(pull.restsUntil, this.#context.ownLink.restsUntil);
      if (!isRequest || log.isComplete || !(isStreamer || hasRested)) return [];
    }
    if (log.isComplete) {
      // Without `next`, a holder omits the records that a stream is still bringing.
      const isStreaming = to === log.sender || now - log.reception.streamedAt < transitMs;
      return [isStreaming ? position : upTo(position, log.last + firstWindow)];
    }
    if (isFlowing(log, now)) return [];
    // A gap makes the sender repeat its stream, so a gap between the copies of other members is not reported.
    if (isStreamer) return [log.reception.isBroken ? position : { ...position, next: 0 }];
    if (isRequest) pull.onOffer(to);
    if (!pull.mayAsk(to, now)) return [];
    if (!isRequest) return [upTo(position, log.last + 1)];
    this.#pulls = (this.#pulls ?? new WeakMap()).set(log, pull);
    this.#context.ownLink.restsUntil = now + transitMs;
    const request = pull.ask(to, log, position, now);
    this.#schedule(log, pull, now);
    return request;
  }

  onRecords(from: string, log: SenderLog, data: Data, now: number): void {
    const pull = this.#pulls?.get(log);
    if (!pull?.onRecords(from, log, data, now)) return;
    this.#schedule(log, pull, now);
    // The other logs share the link. They rest half as long, so that they have their turn first.
    this.#context.ownLink.restsUntil = (now + pull.restsUntil) / 2;
  }

  /** Returns the logs whose answers are overdue, each with the holder to ask next. */
  takeOverdue(now: number): [holder: string, log: SenderLog][] {
    // After a pause of this process, the answers may be unread.
    const isBehind = this.#context.lateness.isBehind(this.nextDeadline, now, minTimeoutMs);
    const timed = this.#timed ?? [];
    this.#timed = undefined;
    this.nextDeadline = Number.POSITIVE_INFINITY;
    const overdue: [string, SenderLog][] = [];
    for (const [log, pull] of timed) {
      if (log.isComplete || log !== this.#senders.find(log.sender, log.generation)) continue;
      const { retry } = pull;
      if (retry && now >= retry.at && !isBehind) overdue.push([retry.holder, log]);
      else this.#schedule(log, pull, isBehind ? now + minTimeoutMs : now);
    }
    return overdue;
  }

  #schedule(log: SenderLog, pull: Pull, earliest: number): void {
    const { retry } = pull;
    if (!retry) return;
    this.#timed = (this.#timed ?? new Map()).set(log, pull);
    this.nextDeadline = Math.min(this.nextDeadline, Math.max(earliest, retry.at));
  }

  /**
   * In a channel of several zones, members answer an omitted position with the whole log. While no known holder has the next
   * record, all members are asked for it.
   */
  #controls(to: string, log: SenderLog): boolean {
    const isReceived = log !== this.#senders.own && !log.start.isOpen;
    return isReceived && this.#context.isListed(to) && !log.reception.gapAfter(log.last);
  }

  /** Whether the connection that brings a log's records fills this node's link. No connection brings the records of an ended process. */
  #isLinkFull(log: SenderLog): boolean {
    return this.#context.transport.isTrickling(log.sender) && log === this.#senders.get(log.sender)!.latest;
  }
}

/** Whether the sender's stream arrives without a gap. The records that the log lacks are then late, not lost. */
export function isFlowing({ reception }: SenderLog, now: number): boolean {
  return !reception.isBroken && now - reception.flowedAt < transitMs;
}
