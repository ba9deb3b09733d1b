/** The subscriptions of this node, as a log of changes that other members read in batches. */
import { utf8Length } from "@hearsay/wire";
import { type Change, changeOverhead } from "./list-messages.ts";

/** Most subscriptions of a member. */
export const maxSubscriptions = 131_072;

interface Entry {
  readonly channel: string;
  readonly version: number;
  /** When the subscription began: ms. Undefined: it has ended. */
  readonly since: number | undefined;
}

export class OwnList {
  /** Version of the latest change. */
  latest = 0;
  /** The ends of subscriptions up to this version are forgotten. */
  floor = 0;
  /** Number of subscriptions. */
  size = 0;
  /** The latest change of each channel. */
  readonly #entries = new Map<string, Entry>();
  /** In the order of the versions, with changes that later ones have replaced. */
  #log: Entry[] = [];

  /** Version at which the present subscription began. Undefined: there is none. */
  versionOf(channel: string): number | undefined {
    const entry = this.#entries.get(channel);
    return entry?.since === undefined ? undefined : entry.version;
  }

  /** @param since see `Entry` */
  set(channel: string, since: number | undefined): void {
    this.size += Number(since !== undefined) - Number(this.versionOf(channel) !== undefined);
    const entry = { channel, version: ++this.latest, since };
    this.#entries.set(channel, entry);
    this.#log.push(entry);
  }

  /** The changes after a version that fit into this many bytes, and the version up to which they are complete. */
  read(base: number, bytes: number, now: number): { changes: Change[]; upTo: number } {
    const log = this.#log;
    let at = 0;
    for (let end = log.length; at < end; ) {
      const middle = (at + end) >>> 1;
      if (log[middle]!.version <= base) at = middle + 1;
      else end = middle;
    }
    const changes: Change[] = [];
    for (let left = bytes; at < log.length; at++) {
      const { channel, version, since } = log[at]!;
      if (this.#entries.get(channel) !== log[at]) continue;
      left -= utf8Length(channel) + changeOverhead;
      if (left < 0 && changes.length > 0) return { changes, upTo: version - 1 };
      changes.push({ channel, version, ageMs: since === undefined ? undefined : now - since });
    }
    return { changes, upTo: this.latest };
  }

  /**
   * Shortens the log if most of it is obsolete. A member that has not read a forgotten end reads the whole list again.
   * @param read the version up to which all living members have read the log
   */
  compact(read: number): void {
    if (this.#log.length <= 2 * this.size + 64) return;
    const upTo = this.#entries.size > 2 * maxSubscriptions ? this.latest : read;
    this.#log = this.#log.filter((entry) => {
      if (this.#entries.get(entry.channel) !== entry) return false;
      if (entry.since !== undefined || entry.version > upTo) return true;
      this.floor = Math.max(this.floor, entry.version);
      return !this.#entries.delete(entry.channel);
    });
  }
}
