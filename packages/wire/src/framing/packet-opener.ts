/**
 * Decodes a packet, from the outside in: label, encryption, checksum, then compress and compound messages. The messages inside
 * go to the sink one by one (memberlist net.go ingestPacket, handleCommand).
 *
 * Parts of a compound message are not copied. Nesting is limited, and all compress messages of a packet share one size limit,
 * so that a small packet cannot cause much work.
 */

import type { DropReason, Endpoint, PacketSink, UserPacket } from "@hearsay/core";
import { ByteBuffer, noBytes } from "../bytes/byte-buffer.ts";
import { viewOf } from "../bytes/byte-views.ts";
import { crc32 } from "../bytes/crc32.ts";
import { maxNesting } from "../checks/limits.ts";
import { checkAlive, checkIndirectPing, checkSource } from "../checks/strictness.ts";
import type { Compressor } from "../compression/compressor.ts";
import type { EncryptingPeers } from "../encryption/encrypting-peers.ts";
import { type Envelope, envelopeHeadBytes, tagBytes } from "../encryption/envelope.ts";
import type { MessageDecoder } from "../messages/message-decoder.ts";
import type { Label } from "./label.ts";

interface PacketOpenerOptions {
  readonly label: Label;
  readonly envelope: Envelope | undefined;
  readonly verifyIncoming: boolean;
  /** Records in which form a packet came. Undefined: nothing depends on that. */
  readonly encryptingPeers: EncryptingPeers | undefined;
  readonly compressor: Compressor;
  readonly decoder: MessageDecoder;
  /** Largest total size of all compress messages in one packet: bytes. */
  readonly maxInflatedBytes: number;
}

const crcBytes = 5;

export class PacketOpener {
  private readonly options: PacketOpenerOptions;
  private readonly decoder: MessageDecoder;
  private readonly plain = new ByteBuffer();
  private readonly inflated: ByteBuffer[] = [];
  private readonly user: UserPacket = { type: 8, payload: noBytes };
  private inflateBudget = 0;

  constructor(options: PacketOpenerOptions) {
    this.options = options;
    this.decoder = options.decoder;
  }

  open(packet: Uint8Array, sink: PacketSink, from?: Endpoint): void {
    const failure = this.unwrap(packet, sink, from);
    if (failure !== undefined) sink.onDrop(failure);
  }

  /** Removes label, encryption and checksum, and passes on the message inside. */
  private unwrap(packet: Uint8Array, sink: PacketSink, from: Endpoint | undefined): DropReason | undefined {
    const { label, envelope, verifyIncoming, encryptingPeers, maxInflatedBytes } = this.options;
    if (packet.length === 0) return "empty";
    const labelEnd = label.check(packet, packet.length);
    if (typeof labelEnd !== "number") return labelEnd;

    let bytes = packet;
    let start = labelEnd;
    let end = packet.length;
    if (envelope?.active) {
      const failure = envelope.open(packet, start, end, label.bytes, this.plain);
      if (failure === undefined) {
        bytes = this.plain.bytes;
        start = 0;
        end = this.plain.length;
        if (from) encryptingPeers?.note(from, true);
      } else if (verifyIncoming) return isFromMember(packet, start) ? "not-encrypted" : failure;
      else if (from && looksPlain(packet, start)) encryptingPeers?.note(from, false);
    } else if (looksSealed(packet, start)) return "decrypt-failed";

    if (end - start >= crcBytes && bytes[start] === 12) {
      if (!hasRightChecksum(bytes, start, end)) return "crc-mismatch";
      start += crcBytes;
    }
    this.inflateBudget = maxInflatedBytes;
    return this.dispatch(bytes, start, end, 0, sink);
  }

  /** Handles one message, type byte first. Returns the reason if the whole message is refused. */
  private dispatch(
    bytes: Uint8Array,
    start: number,
    end: number,
    depth: number,
    sink: PacketSink,
  ): DropReason | undefined {
    if (start >= end) return "empty";
    const { decoder } = this;
    const body = start + 1;
    let failure: DropReason | undefined;
    switch (bytes[start]) {
      case 0:
        failure = decoder.decodePing(bytes, body, end) ?? checkSource(decoder.ping);
        if (failure === undefined) sink.onPing(decoder.ping);
        return failure;
      case 1:
        failure = decoder.decodeIndirectPing(bytes, body, end) ?? checkIndirectPing(decoder.indirectPing);
        if (failure === undefined) sink.onIndirectPing(decoder.indirectPing);
        return failure;
      case 2:
        failure = decoder.decodeAck(bytes, body, end);
        if (failure === undefined) sink.onAck(decoder.ack);
        return failure;
      case 3:
        failure = decoder.decodeSuspect(bytes, body, end);
        if (failure === undefined) sink.onSuspect(decoder.suspect);
        return failure;
      case 4:
        failure = decoder.decodeAlive(bytes, body, end) ?? checkAlive(decoder.alive);
        if (failure === undefined) sink.onAlive(decoder.alive);
        return failure;
      case 5:
        failure = decoder.decodeDead(bytes, body, end);
        if (failure === undefined) sink.onDead(decoder.dead);
        return failure;
      case 7:
        return this.openCompound(bytes, body, end, depth + 1, sink);
      case 8:
        this.user.payload = viewOf(bytes, body, end);
        sink.onUser(this.user);
        return undefined;
      case 9:
        return this.openCompress(bytes, body, end, depth + 1, sink);
      case 11:
        failure = decoder.decodeNack(bytes, body, end);
        if (failure === undefined) sink.onNack(decoder.nack);
        return failure;
      default:
        return "unknown-type";
    }
  }

  private openCompound(
    bytes: Uint8Array,
    start: number,
    end: number,
    depth: number,
    sink: PacketSink,
  ): DropReason | undefined {
    if (depth > maxNesting) return "nesting-too-deep";
    const count = start < end ? bytes[start]! : -1;
    const lengths = start + 1;
    let at = lengths + 2 * count;
    if (count < 0 || at > end) return "compound-truncated";
    for (let i = 0; i < count; i++) {
      const partEnd = at + ((bytes[lengths + 2 * i]! << 8) | bytes[lengths + 2 * i + 1]!);
      // As in memberlist, this part and all later ones are lost.
      if (partEnd > end) return "compound-truncated";
      const failure = this.dispatch(bytes, at, partEnd, depth, sink);
      if (failure !== undefined) sink.onDrop(failure);
      at = partEnd;
    }
    return undefined;
  }

  private openCompress(
    bytes: Uint8Array,
    start: number,
    end: number,
    depth: number,
    sink: PacketSink,
  ): DropReason | undefined {
    if (depth > maxNesting) return "nesting-too-deep";
    // One buffer per level, because the outer message is still being read while the inner one is written.
    while (this.inflated.length < depth) this.inflated.push(new ByteBuffer());
    const inflated = this.inflated[depth - 1]!;
    const failure = this.options.compressor.decompress(bytes, start, end, inflated, this.inflateBudget);
    if (failure !== undefined) return failure;
    this.inflateBudget -= inflated.length;
    return this.dispatch(inflated.bytes, 0, inflated.length, depth, sink);
  }
}

/**
 * Whether a packet that could not be decrypted may be an unencrypted message. Message types 0 and 1 are
 * also encryption versions, so for these the start of the map is checked. An encrypted packet looks like that once in 2⁴⁰
 * times.
 */
function looksPlain(bytes: Uint8Array, start: number): boolean {
  const type = bytes[start]!;
  if (type > 1) return type <= 13;
  return mapsSomething(bytes[start + 1]) && bytes[start + 2] === 0xa4 && bytes[start + 3] === 0x4e;
}

/** Tells a member's unencrypted packet from another program's packet by more than its first byte; used for the drop reason. */
function isFromMember(bytes: Uint8Array, start: number): boolean {
  if (!looksPlain(bytes, start)) return false;
  // A user's message can have any bytes.
  if (bytes[start] === 8) return true;
  if (bytes[start] !== 12) return mapsSomething(bytes[start + 1]);
  return bytes.length - start > crcBytes && hasRightChecksum(bytes, start, bytes.length);
}

/** @param start the position of the checksum's type byte */
function hasRightChecksum(bytes: Uint8Array, start: number, end: number): boolean {
  const sum = (bytes[start + 1]! << 24) | (bytes[start + 2]! << 16) | (bytes[start + 3]! << 8) | bytes[start + 4]!;
  return crc32(bytes, start + crcBytes, end) === sum >>> 0;
}

/** Whether a packet must be encrypted, when no key is set; used for the drop reason. */
function looksSealed(bytes: Uint8Array, start: number): boolean {
  if (bytes[start]! > 1 || bytes.length - start < envelopeHeadBytes + tagBytes) return false;
  const first = bytes[start + 1]!;
  // The body of a ping is a map, an array or nil; other bytes start a nonce. One nonce in seven looks like a ping.
  return !(first >= 0x80 && first <= 0x9f) && first !== 0xc0 && (first < 0xdc || first > 0xdf);
}

/** Whether the byte begins a MessagePack map with entries. */
export function mapsSomething(code: number | undefined): boolean {
  return code !== undefined && code >= 0x80 && code <= 0x8f;
}
