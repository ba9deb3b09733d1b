/**
 * Encodes heartbeats. The heartbeats of a message are an array with two kinds of items: arrays of owner, generation and
 * heartbeat; and byte strings with many heartbeats in compact form, each as
 *
 *   u32 hash of owner and generation, big-endian | heartbeat as varint: seven bits a byte, lowest first, top bit: more
 *
 * which takes five bytes up to heartbeat 127, six up to 16,383 and seven up to 2,097,151.
 */
import { FixedReader, Writer } from "@hearsay/wire";
import { maxCounter } from "../config/config.ts";
import type { ShortHeartbeat } from "./messages.ts";

/** Bytes of the hash, and of the largest heartbeat (2^52). */
const hashBytes = 4;
const maxHeartbeatBytes = 8;
/** Bytes of the header of the byte string. */
const headBytes = 3;

/** Encodes compact heartbeats, up to a size limit. */
export class ShortHeartbeatWriter {
  readonly #bytes: Uint8Array;
  #length = 0;

  count = 0;

  /** @param most maximum number of bytes of the result of `finish` */
  constructor(most: number) {
    this.#bytes = new Uint8Array(Math.max(0, most - headBytes));
  }

  /** Upper bound of the size of the result of `finish`: bytes. */
  get length(): number {
    return this.#length + headBytes;
  }

  /**
   * Adds a heartbeat. Returns false, and adds nothing, if the result would exceed `most` bytes.
   * @param most at most the limit given to the constructor
   */
  add(hash: number, heartbeat: number, most: number): boolean {
    if (this.length + hashBytes + heartbeatBytes(heartbeat) > most) return false;
    this.count++;
    for (let shift = 24; shift >= 0; shift -= 8) this.#bytes[this.#length++] = hash >>> shift;
    let rest = heartbeat;
    // Divide instead of shifting: heartbeats can exceed 32 bits.
    for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) this.#bytes[this.#length++] = (rest % 0x80) | 0x80;
    this.#bytes[this.#length++] = rest;
    return true;
  }

  finish(): Uint8Array {
    const writer = new Writer({ dialect: "new", initialBytes: this.#length + headBytes });
    return writer.bytes(this.#bytes.subarray(0, this.#length)).finish();
  }
}

/**
 * Decodes the content of a byte string written by `ShortHeartbeatWriter`. Undefined if it is malformed or has more than
 * `most` heartbeats.
 */
export function readShortHeartbeats(bytes: Uint8Array, most: number): ShortHeartbeat[] | undefined {
  const heartbeats: ShortHeartbeat[] = [];
  const reader = new FixedReader(bytes);
  while (reader.remaining > 0) {
    const hash = reader.u32();
    const heartbeat = readVarint(reader);
    reader.check(heartbeat <= maxCounter && heartbeats.length < most);
    heartbeats.push({ hash, heartbeat });
  }
  return reader.ok ? heartbeats : undefined;
}

/** Infinity if the number has more than `maxHeartbeatBytes`. */
function readVarint(reader: FixedReader): number {
  let value = 0;
  for (let i = 0, weight = 1; i < maxHeartbeatBytes; i++, weight *= 0x80) {
    const byte = reader.u8();
    value += (byte & 0x7f) * weight;
    if (byte < 0x80) return value;
  }
  return Number.POSITIVE_INFINITY;
}

function heartbeatBytes(heartbeat: number): number {
  let count = 1;
  for (let rest = heartbeat; rest > 0x7f; rest = Math.floor(rest / 0x80)) count++;
  return count;
}
