/**
 * Encodes a packet: compound message, compression, checksum, encryption, label (memberlist net.go rawSendMsgPacket). The heads
 * of the outer layers have fixed lengths, so the messages are written directly to their final place in the caller's buffer.
 */

import type { Endpoint, Transmit } from "@hearsay/core";
import { viewOf } from "../bytes/byte-views.ts";
import { crc32 } from "../bytes/crc32.ts";
import { maxPartBytes } from "../checks/limits.ts";
import type { Compressor } from "../compression/compressor.ts";
import { type Envelope, envelopeHeadBytes } from "../encryption/envelope.ts";
import type { Label } from "./label.ts";

interface PacketSealerOptions {
  readonly label: Label;
  /** Undefined: packets to this peer are not encrypted. */
  readonly envelopeFor: (to: Endpoint) => Envelope | undefined;
  readonly compressor: Compressor;
  /** Longer messages are compressed if that makes them shorter: bytes. Infinity: none. */
  readonly compressOverBytes: number;
}

/** Length of the checksum header: type byte and CRC. */
export const crcBytes = 5;

export class PacketSealer {
  private readonly options: PacketSealerOptions;

  constructor(options: PacketSealerOptions) {
    this.options = options;
  }

  /**
   * See `Codec.sealPacket`.
   * @throws RangeError if there is no message, or the packet does not fit into the buffer
   */
  seal(
    out: Transmit,
    head: Uint8Array,
    headLength: number,
    parts: readonly Uint8Array[],
    partCount: number,
    crc: boolean,
  ): void {
    const { label, envelopeFor } = this.options;
    const { buffer } = out;
    const sealing = envelopeFor(out.to);
    const outer = label.header.length;
    const inner = sealing === undefined ? outer : outer + envelopeHeadBytes;
    const body = crc ? inner + crcBytes : inner;

    const messages = partCount + (headLength > 0 ? 1 : 0);
    if (messages === 0) throw new RangeError("a packet must contain at least one message");
    const plainBytes = messages === 1 ? soleBytes(headLength, parts) : compoundBytes(headLength, parts, partCount);
    const bound = sealing === undefined ? body + plainBytes : outer + sealing.sealedBytes(body - inner + plainBytes);
    if (messages > 255 || bound > buffer.length) throw new RangeError(`packet is too large (${bound} bytes)`);

    let end = body + plainBytes;
    if (messages > 1) writeCompound(buffer, body, head, headLength, parts, partCount);
    else if (headLength > 0) copy(head, headLength, buffer, body);
    else buffer.set(parts[0]!, body);

    end = this.compress(buffer, body, end);
    if (crc) {
      const sum = crc32(buffer, body, end);
      buffer[inner] = 12;
      buffer[inner + 1] = sum >>> 24;
      buffer[inner + 2] = sum >>> 16;
      buffer[inner + 3] = sum >>> 8;
      buffer[inner + 4] = sum;
    }
    if (sealing !== undefined) end = sealing.seal(buffer, outer, end, label.bytes);
    if (outer > 0) buffer.set(label.header, 0);
    out.length = end;
  }

  /** Replaces the message by a compress message if that is shorter. Returns the new end. */
  private compress(buffer: Uint8Array, start: number, end: number): number {
    const { compressor, compressOverBytes } = this.options;
    const length = end - start;
    if (length <= compressOverBytes || compressor.compress(buffer, start, end, length - 1) === 0) return end;
    return compressor.copyTo(buffer, start);
  }
}

function soleBytes(headLength: number, parts: readonly Uint8Array[]): number {
  return headLength > 0 ? headLength : parts[0]!.length;
}

function compoundBytes(headLength: number, parts: readonly Uint8Array[], partCount: number): number {
  let total = headLength > 0 ? 4 + headLength : 2;
  for (let i = 0; i < partCount; i++) total += 2 + parts[i]!.length;
  return total;
}

function writeCompound(
  target: Uint8Array,
  offset: number,
  head: Uint8Array,
  headLength: number,
  parts: readonly Uint8Array[],
  partCount: number,
): void {
  const first = headLength > 0 ? 1 : 0;
  let lengths = offset + 2;
  let at = lengths + 2 * (partCount + first);
  target[offset] = 7;
  target[offset + 1] = partCount + first;
  if (first > 0) {
    lengths = putLength(headLength, target, lengths);
    copy(head, headLength, target, at);
    at += headLength;
  }
  for (let i = 0; i < partCount; i++) {
    const part = parts[i]!;
    lengths = putLength(part.length, target, lengths);
    target.set(part, at);
    at += part.length;
  }
}

function putLength(length: number, target: Uint8Array, offset: number): number {
  if (length > maxPartBytes) throw new RangeError(`compound message part is too large (${length} bytes)`);
  target[offset] = length >>> 8;
  target[offset + 1] = length;
  return offset + 2;
}

function copy(bytes: Uint8Array, length: number, target: Uint8Array, offset: number): void {
  if (length === bytes.length) target.set(bytes, offset);
  else if (length > 48) target.set(viewOf(bytes, 0, length), offset);
  else for (let i = 0; i < length; i++) target[offset + i] = bytes[i]!;
}
