/**
 * The holder's side of a retransmission: answers a reported position with records. It omits a record whose earlier copy may still be on its
 * way. That check protects the subscribers of a channel of several zones, which do not limit their requests.
 */
import type { DataPackets } from "../model/packets.ts";
import type { SenderLog } from "../model/sender-log.ts";
import { type ChannelContext, isElsewhere } from "../model/types.ts";

/** Packets sent for one reported position. Subscribers size their requests by it. If the position is repeated at once, the next packets follow. */
export const batchPackets = 64;
/** Packets that were sent to a member are not sent again within this time: ms. */
const resendMs = 100;
/** Records younger than this may still be on their way in a stream, or to another zone: ms. */
export const transitMs = 300;

interface Sent {
  /** Up to which index records were sent, and when. */
  index: number;
  at: number;
  /** The first record that the member has last reported to lack, and since when. */
  lacked: number;
  lackedAt: number;
}

export class Retransmitter {
  readonly #context: ChannelContext;
  readonly #packets: DataPackets;
  /** By member and log. */
  #sent: Map<string, Sent> | undefined;

  constructor(context: ChannelContext, packets: DataPackets) {
    this.#context = context;
    this.#packets = packets;
  }

  /** Notes that records up to this index were sent to a member. */
  noteSent(to: string, log: SenderLog, index: number, now: number): void {
    const key = sentKey(to, log);
    this.#sent ??= new Map();
    this.#sent.set(key, { lacked: 0, lackedAt: now, ...this.#sent.get(key), index, at: now });
  }

  /**
   * Sends the records from an index on.
   * @param next see `Position.next`
   */
  send(to: string, log: SenderLog, from: number, next: number, now: number): void {
    const sent = this.#sent?.get(sentKey(to, log));
    let start = from;
    if (sent) {
      // Later packets say nothing about this record: a steady stream must not put off its repetition.
      const isLost = sent.lacked === from ? now - sent.lackedAt >= resendMs : next > 0;
      if (isLost || sent.lacked !== from) [sent.lacked, sent.lackedAt] = [from, now];
      if (!isLost && now - sent.at < resendMs) start = Math.max(from, sent.index + 1);
    }
    let end = next > 0 ? Math.min(next - 1, log.last) : log.last;
    // While a stream reaches this node, it probably reaches the member too. None goes to the sender, which lacks records after a restart.
    const isUnderWay = now - log.reception.streamedAt < transitMs || isElsewhere(to, this.#context);
    if (next === 0 && to !== log.sender && isUnderWay) {
      while (end >= start && now - (log.head(end)?.at ?? Number.NEGATIVE_INFINITY) < transitMs) end--;
    }
    const packets = this.#packets.write(log, start, end, batchPackets, now);
    const last = packets.at(-1);
    if (!last) return;
    for (const packet of packets) this.#context.send(to, { ...packet, reply: packet === last });
    this.noteSent(to, log, last.index + last.records.length - 1, now);
    if (start === from) Object.assign(this.#sent!.get(sentKey(to, log))!, { lacked: from, lackedAt: now });
  }

  /**
   * Decides whether the stream to a subscriber goes back to its reported position.
   * @param ackedAt when the subscriber last confirmed a run: ms. While it does so and has no gap, the records are on their way
   */
  repeatsStream(to: string, log: SenderLog, next: number, ackedAt: number, now: number): boolean {
    const sentAt = this.#sent?.get(sentKey(to, log))?.at ?? Number.NEGATIVE_INFINITY;
    if (now - sentAt < resendMs || (next === 0 && now - ackedAt < transitMs)) return false;
    this.noteSent(to, log, log.last, now);
    return true;
  }

  /** Forgets what was sent long ago. */
  limitMemory(now: number): void {
    for (const [key, { at, lackedAt }] of this.#sent ?? [])
      if (now - Math.max(at, lackedAt) > transitMs) this.#sent!.delete(key);
    if (this.#sent?.size === 0) this.#sent = undefined;
  }
}

function sentKey(to: string, { sender, generation }: SenderLog): string {
  return `${to}\0${sender}\0${generation}`;
}
