/** Writes the records of a log into messages of the size of a packet or a frame. */

import { ageBytes, type ChannelRecord, type Data, headBytes, recordOverhead, split } from "../peers/messages.ts";
import { frameBytes } from "../peers/transport.ts";
import type { SenderLog } from "./sender-log.ts";
import type { ChannelContext } from "./types.ts";

/** Younger records carry no age, and count as new: ms. */
const newMs = 50;

export class DataPackets {
  /** Payload bytes that fit into a packet with one record of this node. */
  readonly maxRecordBytes: number;
  readonly #context: ChannelContext;

  constructor(context: ChannelContext) {
    this.#context = context;
    const around = headBytes(context.channel, context.name) + recordOverhead + (context.others ? ageBytes : 0);
    this.maxRecordBytes = Math.max(64, context.maxBytes - around);
  }

  /**
   * Packets with the records from one index to another.
   * @param most largest number of packets
   */
  write(log: SenderLog, from: number, to: number, most: number, now: number): Data[] {
    const { maxBytes } = this.#context;
    const run = this.run(log, from, to, most * maxBytes, now);
    return run ? split({ ...run, reply: false }, maxBytes).slice(0, most) : [];
  }

  /** One message with the first of these records that fit into this many bytes. Undefined if the log holds none. */
  run(log: SenderLog, from: number, to: number, bytes: number, now: number): Data | undefined {
    const { sender, generation, first } = log;
    const isWide = this.#context.others !== undefined;
    const records: ChannelRecord[] = [];
    const index = Math.max(from, first);
    for (let left = bytes; index + records.length <= to; ) {
      const one = log.record(index + records.length);
      if (!one) break;
      left -= one.bytes.length + recordOverhead;
      if (left < 0 && records.length > 0) break;
      const isAged = isWide || now - one.at >= newMs;
      records.push(isAged ? { seq: one.seq, isEnd: one.isEnd, bytes: one.bytes, ageMs: ageOf(one.at, now) } : one);
    }
    if (records.length === 0) return undefined;
    // The receiver of a frame has to copy a message that continues in the next one.
    if (bytes === frameBytes) records.length = records.findLastIndex(({ isEnd }) => isEnd) + 1 || records.length;
    const { channel } = this.#context;
    const run: Data = {
      type: "data",
      channel,
      sender,
      generation,
      first,
      index,
      segment: undefined,
      reply: true,
      records,
      datedAt: now,
    };
    return isWide ? { ...run, droppedMs: droppedMs(log, now) } : run;
  }
}

/** Divides items into parts of at most this many bytes. A larger item is a part of its own. */
export function divide<T>(items: Iterable<T>, space: number, bytesOf: (item: T) => number): T[][] {
  const parts: T[][] = [];
  let left = 0;
  for (const item of items) {
    const bytes = bytesOf(item);
    if (bytes > left) {
      parts.push([]);
      left = space;
    }
    parts.at(-1)!.push(item);
    left -= bytes;
  }
  return parts;
}

/** See `Data.droppedMs`. */
export function droppedMs({ droppedAt }: Pick<SenderLog, "droppedAt">, now: number): number {
  return droppedAt === Number.NEGATIVE_INFINITY ? 0 : Math.max(1, ageOf(droppedAt, now));
}

/** Peers can name any age. Longer ones than this make no difference. */
export function ageOf(at: number, now: number): number {
  return Math.min(0xffff_ffff, Math.max(0, now - at));
}
