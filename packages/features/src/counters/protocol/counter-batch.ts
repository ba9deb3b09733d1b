/**
 * Splits deltas into packets, up to a number of packets, or into batches for streams. The tallies of each generation start with the
 * oldest and have no gaps.
 */

import {
  type Batch,
  deltaBytes,
  generationBytes,
  type IdVersion,
  maxItems,
  signedDeltaBytes,
  tallyBytes,
} from "./table/counter-codec.ts";
import type { GenerationDelta, SignedDelta } from "./table/counter-generation.ts";
import type { CounterTable } from "./table/counter-table.ts";

/** Bytes of a message in addition to its generations. */
export const headBytes = 8;

export class DeltaBatch {
  readonly #packetBytes: number;
  readonly #most: number;
  readonly #packets: GenerationDelta[][] = [];
  #open: GenerationDelta[] = [];
  #remainingBytes: number;

  constructor(packetBytes: number, most: number) {
    this.#packetBytes = packetBytes;
    this.#most = most;
    this.#remainingBytes = packetBytes - headBytes;
  }

  get full(): boolean {
    return this.#packets.length >= this.#most;
  }

  /** Adds as much of the delta as fits. */
  add(delta: GenerationDelta): void {
    for (let rest: GenerationDelta | undefined = delta; rest && !this.full; ) {
      const count = fitting(rest, this.#remainingBytes);
      if (count > 0) {
        const [part, after] = cut(rest, count);
        this.#open.push(part);
        this.#remainingBytes -= deltaBytes(part);
        rest = after;
      } else if (this.#open.length === 0) return;
      if (rest) this.#close();
    }
  }

  packets(): readonly (readonly GenerationDelta[])[] {
    if (this.#open.length > 0 && !this.full) this.#close();
    return this.#packets;
  }

  #close(): void {
    if (this.#open.length > 0) this.#packets.push(this.#open);
    this.#open = [];
    this.#remainingBytes = this.#packetBytes - headBytes;
  }
}

/**
 * Splits signed deltas into packets, in their order. A delta that is larger than a packet gets one of its own.
 * @param most maximum number of packets
 */
export function packSigned(deltas: readonly SignedDelta[], packetBytes: number, most: number): SignedDelta[][] {
  const packets: SignedDelta[][] = [];
  let remainingBytes = 0;
  for (const delta of deltas) {
    const bytes = signedDeltaBytes(delta);
    if (bytes > remainingBytes) {
      if (packets.length === most) break;
      packets.push([]);
      remainingBytes = packetBytes - headBytes;
    }
    packets.at(-1)!.push(delta);
    remainingBytes -= bytes;
  }
  return packets;
}

/** The changes above these versions, in their order, up to about this size. */
export function batchOf(
  table: CounterTable,
  have: readonly IdVersion[],
  bytes: number,
  signedOf: (id: string, from: number) => readonly SignedDelta[] | undefined,
): Batch {
  const generations: GenerationDelta[] = [];
  const deltas: SignedDelta[] = [];
  const upTo = (done: number, reached: number): Batch => ({ type: "batch", generations, deltas, done, reached });
  let left = bytes;
  for (const [done, { id, version }] of have.entries()) {
    if (left <= 0) return upTo(done, version);
    const signed = signedOf(id, version);
    for (const one of signed ?? []) {
      if (left <= 0) return upTo(done, one.above);
      deltas.push(one);
      left -= signedDeltaBytes(one);
    }
    const delta = signed ? undefined : deltaForPeer(table, id, version, maxItems);
    if (delta === undefined) continue;
    const [part] = cut(delta, Math.max(1, fitting(delta, left)));
    generations.push(part);
    if (part.to < table.unlogged.sendableVersionOf(id)) return upTo(done, part.to);
    left -= deltaBytes(part);
  }
  return upTo(have.length, 0);
}

/**
 * Like `UnloggedCounts.sendableDeltaOf`, but a whole generation begins with a tally that is not void. A receiver takes no new generation from a
 * part with only void tallies, and would see a gap before the next part.
 */
export function deltaForPeer(table: CounterTable, id: string, from: number, most: number): GenerationDelta | undefined {
  if (from > 0) return table.unlogged.sendableDeltaOf(id, from, most);
  const whole = table.unlogged.sendableDeltaOf(id, 0);
  if (whole === undefined) return undefined;
  const firstLive = whole.tallies.findIndex(({ counter }) => !table.isVoid(counter));
  const tallies = whole.tallies.slice(firstLive < 0 ? -1 : firstLive);
  return cut({ ...whole, tallies }, Math.min(most, tallies.length))[0];
}

/** Number of tallies that fit, the oldest first. */
function fitting(delta: GenerationDelta, remainingBytes: number): number {
  let left = remainingBytes - generationBytes(delta);
  let count = 0;
  for (const tally of delta.tallies) {
    left -= tallyBytes(tally);
    if (left < 0) break;
    count++;
  }
  return count;
}

function cut(delta: GenerationDelta, count: number): [GenerationDelta, GenerationDelta | undefined] {
  if (count === delta.tallies.length) return [delta, undefined];
  const at = delta.tallies[count - 1]!.version;
  return [
    { ...delta, to: at, tallies: delta.tallies.slice(0, count) },
    { ...delta, from: at, tallies: delta.tallies.slice(count) },
  ];
}
