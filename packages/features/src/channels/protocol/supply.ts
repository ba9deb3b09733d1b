/** Sends messages to members that lack them, but none twice while the first packet may still be on its way. */
import type { Feed } from "./feed.ts";
import type { DataPackets } from "./packets.ts";
import { type ChannelContext, isElsewhere } from "./types.ts";

/** Packets sent at once to a member that lacks messages. */
const supplyPackets = 64;
/** Packets that were sent to a member are not sent again within this time: ms. */
export const resendMs = 100;
/**
 * Messages younger than this may still be on their way to another zone, and are not sent to it a second time unless later ones have
 * arrived: ms.
 */
const transitMs = 300;

interface Sent {
  /** Up to which index records were sent, and when. */
  index: number;
  at: number;
  /** The first record that the member has last reported to lack, and since when. */
  lacked: number;
  lackedAt: number;
}

export class Supply {
  readonly #context: ChannelContext;
  readonly #packets: DataPackets;
  /** By member and feed. */
  #sent: Map<string, Sent> | undefined;

  constructor(context: ChannelContext, packets: DataPackets) {
    this.#context = context;
    this.#packets = packets;
  }

  /** Notes that records up to this index were sent to a member. */
  noteSent(to: string, feed: Feed, index: number, now: number): void {
    const key = sentKey(to, feed);
    this.#sent ??= new Map();
    this.#sent.set(key, { lacked: 0, lackedAt: now, ...this.#sent.get(key), index, at: now });
  }

  /**
   * Sends the records from an index on.
   * @param next index of the first later record that the member holds; 0 if it holds none
   */
  send(to: string, feed: Feed, from: number, next: number, now: number): void {
    // While the sender streams to this node, it probably does so to the member too: only one that is stuck needs records from here.
    const isStreamed = next === 0 && isStreaming(feed, this.#context, now);
    if (isStreamed && !this.#sent?.has(sentKey(to, feed))) this.noteSent(to, feed, 0, Number.NEGATIVE_INFINITY);
    const sent = this.#sent?.get(sentKey(to, feed));
    let start = from;
    if (sent) {
      // Later packets say nothing about this record: a steady stream must not put off its repetition.
      const isLost = sent.lacked === from ? now - sent.lackedAt >= resendMs : next > 0;
      if (isLost || sent.lacked !== from) [sent.lacked, sent.lackedAt] = [from, now];
      if (!isLost && isStreamed && now - sent.at > transitMs) return;
      if (!isLost && now - sent.at < resendMs) start = Math.max(from, sent.index + 1);
    }
    let end = next > 0 ? Math.min(next - 1, feed.last) : feed.last;
    // No records are on their way to their own sender, which has restarted if it lacks them.
    if (next === 0 && to !== feed.sender && isElsewhere(to, this.#context)) {
      while (end >= start && now - (feed.record(end)?.at ?? Number.NEGATIVE_INFINITY) < transitMs) end--;
    }
    const packets = this.#packets.write(feed, start, end, supplyPackets, now);
    const last = packets.at(-1);
    if (!last) return;
    for (const packet of packets) this.#context.send(to, { ...packet, reply: packet === last });
    this.noteSent(to, feed, last.index + last.records.length - 1, now);
    if (start === from) Object.assign(this.#sent!.get(sentKey(to, feed))!, { lacked: from, lackedAt: now });
  }

  /** Forgets what was sent long ago. */
  limitMemory(now: number): void {
    for (const [key, { at, lackedAt }] of this.#sent ?? [])
      if (now - Math.max(at, lackedAt) > transitMs) this.#sent!.delete(key);
    if (this.#sent?.size === 0) this.#sent = undefined;
  }
}

/** Whether this node has just received records of a sender to which it has a connection. */
export function isStreaming(feed: Feed, { carrier }: ChannelContext, now: number): boolean {
  return now - feed.latestAt < transitMs && carrier.isOpen(feed.sender);
}

function sentKey(to: string, { sender, generation }: Feed): string {
  return `${to}\0${sender}\0${generation}`;
}
