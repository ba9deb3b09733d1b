/**
 * Cache from the UTF-8 bytes of member names to strings: the same names arrive in packet after packet, and building a string
 * costs more than finding it.
 *
 * The cache is direct-mapped: each name has one slot and evicts the name that is there. It starts small, and doubles up to its
 * limit while names evict each other. So many codecs in one process need little memory, and a flood of invented names is
 * bounded, too.
 */

import { readUtf8 } from "./utf8.ts";

const firstSlots = 64;
/** Longer names are not cached. */
const slotBytes = 96;

export class NameCache {
  private names: string[] = [];
  private lengths = new Uint8Array(0);
  /** Bytes of the name in each slot. Comparing them is faster than comparing with the string. */
  private bytes = new Uint8Array(0);
  /** View of `bytes`, to compare 32-bit words. */
  private view = new DataView(this.bytes.buffer);
  private mask = 0;
  private evictions = 0;
  private readonly maxSlots: number;

  /** @param maxSlots most names in the cache; a power of two */
  constructor(maxSlots: number) {
    this.maxSlots = maxSlots;
    this.resize(Math.min(firstSlots, maxSlots));
  }

  /** The text of `bytes[start..end)`; undefined if it is not UTF-8. */
  get(bytes: Uint8Array, start: number, end: number): string | undefined {
    const length = end - start;
    if (length === 0) return "";
    if (length > slotBytes) return readUtf8(bytes, start, end);
    const slot = hash(bytes, start, end) & this.mask;
    if (this.lengths[slot] === length && this.holds(slot * slotBytes, bytes, start, length)) return this.names[slot];
    return this.put(slot, bytes, start, end);
  }

  /** Same as `get`, for a caller that has a view of all `bytes`: compares four bytes at a time. */
  getByWords(view: DataView, bytes: Uint8Array, start: number, end: number): string | undefined {
    const length = end - start;
    if (length === 0) return "";
    if (length > slotBytes) return readUtf8(bytes, start, end);
    const slot = hashByWords(view, start, end) & this.mask;
    if (this.lengths[slot] === length && this.holdsWords(slot * slotBytes, view, start, length))
      return this.names[slot];
    return this.put(slot, bytes, start, end);
  }

  private holdsWords(at: number, view: DataView, start: number, length: number): boolean {
    const own = this.view;
    let i = 0;
    for (; i + 4 <= length; i += 4) if (own.getInt32(at + i, true) !== view.getInt32(start + i, true)) return false;
    for (; i < length; i++) if (own.getUint8(at + i) !== view.getUint8(start + i)) return false;
    return true;
  }

  private holds(at: number, bytes: Uint8Array, start: number, length: number): boolean {
    const own = this.bytes;
    for (let i = 0; i < length; i++) if (own[at + i] !== bytes[start + i]) return false;
    return true;
  }

  private put(slot: number, bytes: Uint8Array, start: number, end: number): string | undefined {
    const text = readUtf8(bytes, start, end);
    if (text === undefined) return undefined;
    if (this.lengths[slot] !== 0 && ++this.evictions > this.lengths.length && this.lengths.length < this.maxSlots) {
      // The larger cache starts empty.
      this.resize(this.lengths.length * 2);
      return text;
    }
    const at = slot * slotBytes;
    for (let i = start; i < end; i++) this.bytes[at + i - start] = bytes[i]!;
    this.lengths[slot] = end - start;
    this.names[slot] = text;
    return text;
  }

  private resize(slots: number): void {
    this.names = new Array<string>(slots).fill("");
    this.lengths = new Uint8Array(slots);
    this.bytes = new Uint8Array(slots * slotBytes);
    this.view = new DataView(this.bytes.buffer);
    this.mask = slots - 1;
    this.evictions = 0;
  }
}

/** Hash of all bytes, four at a time. Its upper bits are mixed in, because names often differ in only a few characters. */
function hash(bytes: Uint8Array, start: number, end: number): number {
  let value = 0x811c9dc5 ^ (end - start);
  let at = start;
  for (; at + 4 <= end; at += 4) {
    const word = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
    value = Math.imul(value ^ word, 0x9e3779b1);
    value ^= value >>> 15;
  }
  for (; at < end; at++) value = Math.imul(value ^ bytes[at]!, 0x01000193);
  return value ^ (value >>> 13);
}

/** Same result as `hash`, read from a view. */
function hashByWords(view: DataView, start: number, end: number): number {
  let value = 0x811c9dc5 ^ (end - start);
  let at = start;
  for (; at + 4 <= end; at += 4) {
    value = Math.imul(value ^ view.getInt32(at, true), 0x9e3779b1);
    value ^= value >>> 15;
  }
  for (; at < end; at++) value = Math.imul(value ^ view.getUint8(at), 0x01000193);
  return value ^ (value >>> 13);
}
