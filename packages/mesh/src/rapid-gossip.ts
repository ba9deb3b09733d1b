/**
 * Spreads short records among the members that understand them, within some ten milliseconds: each member forwards a new record
 * to a few random ones at once, and in a few rounds after that. Records that wait at the same time share their packets.
 */
import { copiesPerZone, type Rng, setNewest, shareOutside, type Zone } from "@hearsay/core";

/** Members that get a record in each round. */
const fanOut = 4;
/** Rounds for each record. With 12 copies sent by each member, one in 160,000 members gets none. */
const rounds = 3;
/** Time between two rounds: ms. */
const intervalMs = 25;
/** Most waiting records. Beyond it, the oldest is dropped: the other members learn of it more slowly, in another way. */
const maxWaiting = 1024;

/** How records become a message. */
export interface RecordFormat<T> {
  /** Bytes of a message without records. */
  readonly headBytes: number;
  length(record: T): number;
  encode(records: readonly T[]): Uint8Array;
  /** Another format for the present round, if the round needs one. */
  variant?(): RecordFormat<T> | undefined;
}

interface Waiting<T> {
  /** The record as it has to be sent at this time: it may contain its age. */
  readonly record: (now: number) => T;
  roundsLeft: number;
}

export class RapidGossip<T> {
  readonly #format: RecordFormat<T>;
  readonly #maxBytes: number;
  readonly #pick: (count: number) => readonly string[];
  readonly #send: (to: string, message: Uint8Array) => void;
  /** Key: name of the member that the record is about. */
  readonly #waiting = new Map<string, Waiting<T>>();
  #nextRoundAt = Number.POSITIVE_INFINITY;
  #lastRoundAt = Number.NEGATIVE_INFINITY;

  /**
   * @param maxBytes largest message
   * @param pick chooses up to `count` different live members at random
   */
  constructor(
    format: RecordFormat<T>,
    maxBytes: number,
    pick: (count: number) => readonly string[],
    send: (to: string, message: Uint8Array) => void,
  ) {
    this.#format = format;
    this.#maxBytes = maxBytes;
    this.#pick = pick;
    this.#send = send;
  }

  /**
   * Begins to spread a record. It replaces one about the same member.
   * @param gapMs least time since the previous round, in which further records can join this one
   */
  add(name: string, record: (now: number) => T, now: number, gapMs = 0): void {
    setNewest(this.#waiting, name, { record, roundsLeft: rounds }, maxWaiting);
    // Without a gap, the first round follows within this call of the machine; records of one packet share it.
    this.#nextRoundAt = Math.min(this.#nextRoundAt, Math.max(now, this.#lastRoundAt + gapMs));
  }

  remove(name: string): void {
    this.#waiting.delete(name);
    if (this.#waiting.size === 0) this.#nextRoundAt = Number.POSITIVE_INFINITY;
  }

  nextDeadline(): number {
    return this.#nextRoundAt;
  }

  handleTimeout(now: number): void {
    if (now < this.#nextRoundAt) return;
    this.#lastRoundAt = now;
    const messages = this.#messages(this.#format.variant?.() ?? this.#format, now);
    for (const name of this.#pick(fanOut)) for (const message of messages) this.#send(name, message);
    for (const [name, waiting] of this.#waiting) if (--waiting.roundsLeft === 0) this.#waiting.delete(name);
    this.#nextRoundAt = this.#waiting.size > 0 ? now + intervalMs : Number.POSITIVE_INFINITY;
  }

  #messages({ headBytes, length: lengthOf, encode }: RecordFormat<T>, now: number): readonly Uint8Array[] {
    const messages: Uint8Array[] = [];
    let records: T[] = [];
    let bytes = headBytes;
    for (const waiting of this.#waiting.values()) {
      const record = waiting.record(now);
      const length = lengthOf(record);
      if (records.length > 0 && bytes + length > this.#maxBytes) {
        messages.push(encode(records));
        records = [];
        bytes = headBytes;
      }
      records.push(record);
      bytes += length;
    }
    if (records.length > 0) messages.push(encode(records));
    return messages;
  }
}

/** Chooses up to `count` different receivers of records at random, most of them in this node's zone if one is given. */
export function pickSome(names: readonly string[], count: number, rng: Rng, zone?: Zone): readonly string[] {
  if (names.length <= count) return names;
  if (zone === undefined || zone.outside === 0) return pick(names, count, rng);
  // Only members that can be chosen count: others, such as Serf agents, may be in the other zones, too.
  const far = names.filter((name) => !zone.has(name));
  const share = shareOutside({ outside: far.length }, names.length + 1, copiesPerZone / (fanOut * rounds));
  if (share === undefined) return pick(names, count, rng);
  let inside = 0;
  for (let i = 0; i < count; i++) if (rng.float() >= share) inside++;
  const near = pick(
    names.filter((name) => zone.has(name)),
    inside,
    rng,
  );
  if (near.length === count) return near;
  return [...near, ...pick(far, count - near.length, rng)];
}

function pick(names: readonly string[], count: number, rng: Rng): readonly string[] {
  if (names.length <= count) return names;
  const chosen = new Set<string>();
  while (chosen.size < count) chosen.add(names[rng.below(names.length)]!);
  return [...chosen];
}
