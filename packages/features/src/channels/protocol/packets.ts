/** Writes the records of a feed into packets. */
import type { Feed } from "./feed.ts";
import { type ChannelRecord, type Data, dataOverhead, recordOverhead } from "./messages.ts";
import type { ChannelContext } from "./types.ts";

export class DataPackets {
  readonly #channel: string;
  readonly #context: ChannelContext;

  constructor(channel: string, context: ChannelContext) {
    this.#channel = channel;
    this.#context = context;
  }

  /** Payload bytes that fit into a packet with one record. */
  get maxRecordBytes(): number {
    const names = 3 * (this.#channel.length + this.#context.name.length);
    return Math.max(64, this.#context.maxBytes - dataOverhead - this.#recordOverhead - names);
  }

  /** See `recordOverhead`. Over several zones, records have an age. */
  get #recordOverhead(): number {
    return recordOverhead + (this.#context.others ? 5 : 0);
  }

  /**
   * Packets with the records from one index to another.
   * @param most largest number of packets
   */
  write(feed: Feed, from: number, to: number, most: number, now: number): Data[] {
    const { sender, generation, first } = feed;
    const isWide = this.#context.others !== undefined;
    const overhead = this.#recordOverhead;
    const packets: Data[] = [];
    let records: ChannelRecord[] = [];
    let bytes = 0;
    let start = Math.max(from, first);
    const close = (next: number) => {
      if (records.length > 0)
        packets.push({
          type: "data",
          channel: this.#channel,
          sender,
          generation,
          first,
          index: start,
          segment: undefined,
          reply: false,
          records,
          ...(isWide ? { droppedMs: droppedMs(feed, now) } : {}),
        });
      records = [];
      bytes = 0;
      start = next;
    };
    for (let index = start; index <= to && packets.length < most; index++) {
      const one = feed.record(index);
      if (!one) break;
      const size = one.bytes.length + overhead;
      if (records.length > 0 && bytes + size > this.maxRecordBytes + overhead) close(index);
      records.push(isWide ? { ...one, ageMs: ageOf(one.at, now) } : one);
      bytes += size;
    }
    if (packets.length < most) close(0);
    return packets;
  }
}

/** See `Data.droppedMs`. */
export function droppedMs({ droppedAt }: Feed, now: number): number {
  return droppedAt === Number.NEGATIVE_INFINITY ? 0 : Math.max(1, ageOf(droppedAt, now));
}

/** Peers can name any age. Longer ones than this make no difference. */
function ageOf(at: number, now: number): number {
  return Math.min(0xffff_ffff, Math.max(0, now - at));
}
