/** Sends messages to members that lack them, but none twice while the first packet may still be on its way. */
import type { Feed } from "./feed.ts";
import type { DataPackets } from "./packets.ts";
import { type ChannelContext, isElsewhere } from "./types.ts";

/** Packets sent at once to a member that lacks messages. */
const supplyPackets = 64;
/** Packets that were sent to a member are not sent again within this time: ms. */
const resendMs = 100;
/**
 * Messages younger than this may still be on their way to another zone, and are not sent to it a second time unless later ones have
 * arrived: ms.
 */
const transitMs = 300;
/** Entries about sent packets that are kept. They only prevent repeated packets. */
const maxSentKept = 10_000;

export class Supply {
  readonly #context: ChannelContext;
  readonly #packets: DataPackets;
  /** By member and feed: up to which index records were sent, and when. */
  readonly #sent = new Map<string, { index: number; at: number }>();

  constructor(context: ChannelContext, packets: DataPackets) {
    this.#context = context;
    this.#packets = packets;
  }

  /** Notes that records up to this index were sent to a member. */
  noteSent(to: string, feed: Feed, index: number, now: number): void {
    this.#sent.set(sentKey(to, feed), { index, at: now });
  }

  /**
   * Sends the records from an index on.
   * @param next index of the first later record that the member holds; 0 if it holds none
   */
  send(to: string, feed: Feed, from: number, next: number, now: number): void {
    const sent = this.#sent.get(sentKey(to, feed));
    const start = sent && now - sent.at < resendMs ? Math.max(from, sent.index + 1) : from;
    let end = next > 0 ? Math.min(next - 1, feed.last) : feed.last;
    if (next === 0 && isElsewhere(to, this.#context)) {
      while (end >= start && now - (feed.record(end)?.at ?? Number.NEGATIVE_INFINITY) < transitMs) end--;
    }
    const packets = this.#packets.write(feed, start, end, supplyPackets, now);
    const last = packets.at(-1);
    if (!last) return;
    for (const packet of packets) this.#context.send(to, { ...packet, reply: packet === last });
    this.noteSent(to, feed, last.index + last.records.length - 1, now);
  }

  /** Forgets what was sent if there are too many entries. */
  limitMemory(): void {
    if (this.#sent.size > maxSentKept) this.#sent.clear();
  }
}

function sentKey(to: string, { sender, generation }: Feed): string {
  return `${to}\0${sender}\0${generation}`;
}
