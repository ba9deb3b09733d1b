/** Keeps the messages of all channels of a node within their common limit, at a cost that does not grow with the number of channels. */
import type { Channel } from "./channel.ts";
import type { Archive } from "./resume/archive.ts";

/** The channels that have changed are counted after this many messages, or this share of the limit. */
const checkEvery = 64;
const checkShare = 1 / 16;
/** Above the limit, this share of it is freed, so that the channels are sorted seldom. */
const freedShare = 1 / 8;

export class Budget {
  /** Whether the channels keep more than the limit, although all that may be dropped was dropped. */
  isTight = false;
  readonly #limit: number;
  readonly #archive: Archive;
  readonly #changed = new Set<Channel>();
  /** The channels that keep messages. */
  readonly #keeping = new Set<Channel>();
  #total = 0;
  /** Since the last count: messages and their bytes. Since the last attempt to drop some: changes. */
  #messages = 0;
  #bytes = 0;
  #changes = 0;

  constructor(limit: number, archive: Archive) {
    this.#limit = limit;
    this.#archive = archive;
  }

  /** Bytes that all channels keep. */
  get bytes(): number {
    for (const channel of this.#changed) this.#count(channel, channel.senders.bytes);
    this.#changed.clear();
    return this.#total + this.#archive.bytes;
  }

  /** Whether `onChange` must not be put off, with this many new bytes. */
  isDue(added: number): boolean {
    return this.isTight || this.#bytes + added >= this.#limit * checkShare;
  }

  /** A channel, or else the archive, may keep other messages than before. @param added bytes of the new ones */
  onChange(channel: Channel | undefined, added: number, now: number): void {
    if (channel) this.#changed.add(channel);
    this.#changes++;
    this.#bytes += added;
    if (++this.#messages < checkEvery && !this.isDue(0)) return;
    this.#messages = 0;
    this.#bytes = 0;
    if (this.bytes <= this.#limit) this.isTight = false;
    else if (!this.isTight || this.#changes * freedShare * 64 >= this.#keeping.size) this.#shrink(now);
  }

  remove(channel: Channel): void {
    this.#changed.delete(channel);
    this.#count(channel, 0);
  }

  #count(channel: Channel, bytes: number): void {
    this.#total += bytes - channel.countedBytes;
    channel.countedBytes = bytes;
    if (bytes > 0) this.#keeping.add(channel);
    else this.#keeping.delete(channel);
  }

  /** Drops old messages, beginning with the archive and the largest channels. */
  #shrink(now: number): void {
    this.#changes = 0;
    const target = this.#limit * (1 - freedShare);
    this.#archive.shrink(target - this.#total, now);
    if (this.#total <= this.#limit) {
      this.isTight = false;
      return;
    }
    for (const channel of [...this.#keeping].sort((a, b) => b.countedBytes - a.countedBytes))
      while (this.#total > target && channel.senders.shrink(now, channel.sendWindow.windowFrom))
        this.#count(channel, channel.senders.bytes);
    this.isTight = this.#total > this.#limit;
  }
}
