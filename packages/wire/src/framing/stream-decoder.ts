/**
 * Decodes a complete stream message, type byte first, into an object that belongs to the caller. `stream-reader.ts` finds the
 * end of the message.
 */

import type { Ack, DropReason, Ping, PushPull, StreamError, StreamMessage } from "@hearsay/core";
import { ByteBuffer, noBytes } from "../bytes/byte-buffer.ts";
import { copyOf, viewOf } from "../bytes/byte-views.ts";
import { maxUserStateBytes } from "../checks/limits.ts";
import { checkSource } from "../checks/strictness.ts";
import type { Compressor } from "../compression/compressor.ts";
import type { MessageDecoder } from "../messages/message-decoder.ts";
import { NodeDecoder } from "../messages/node-decoder.ts";
import * as field from "../msgpack/fields.ts";
import { Reader } from "../msgpack/msgpack-reader.ts";

interface StreamDecoderOptions {
  readonly decoder: MessageDecoder;
  readonly compressor: Compressor;
  readonly maxInflatedBytes: number;
  readonly maxNodes: number;
}

/** Header of a push/pull or of a user message. */
interface StreamHeader {
  join: boolean;
  nodes: number;
  /** Number of raw bytes at the end of the message. */
  rawBytes: number;
  /** Offset after the header. */
  end: number;
}

export class StreamDecoder {
  private readonly options: StreamDecoderOptions;
  private readonly reader = new Reader();
  private nodeDecoder: NodeDecoder | undefined;

  constructor(options: StreamDecoderOptions) {
    this.options = options;
  }

  /** Decodes the message at `bytes[start..end)`. Bytes after the message are ignored. */
  decode(bytes: Uint8Array, start: number, end: number, nested = false): StreamMessage | StreamError {
    if (start >= end) return { error: "empty" };
    switch (bytes[start]) {
      case 0:
        return this.decodePing(bytes, start + 1, end);
      case 2:
        return this.decodeAck(bytes, start + 1, end);
      case 6:
        return this.decodePushPull(bytes, start + 1, end);
      case 8:
        return this.decodeUser(bytes, start + 1, end);
      case 9:
        return nested ? { error: "nesting-too-deep" } : this.decodeCompress(bytes, start + 1, end);
      case 13:
        return this.decodeErr(bytes, start + 1, end);
      default:
        return { error: "unknown-type", detail: `message type ${bytes[start]}` };
    }
  }

  /**
   * Decodes the header of a push/pull (type 6) or user message (type 8), which must be complete. `start` is the offset after
   * the type byte.
   */
  decodeHeader(type: 6 | 8, bytes: Uint8Array, start: number, end: number): StreamHeader | StreamError {
    const reader = this.reader.reset(bytes, start, end);
    const fields =
      type === 6 ? readPushPullHeader(reader) : { nodes: 0, rawBytes: readUserHeader(reader), join: false };
    if (reader.failure !== undefined) return { error: reader.failure };
    const header = { ...fields, end: reader.offset };
    if (header.nodes < 0 || header.rawBytes < 0) return { error: "field-range", detail: "a negative count" };
    if (header.nodes > this.options.maxNodes) return { error: "count-too-large", detail: `${header.nodes} nodes` };
    if (header.rawBytes > maxUserStateBytes)
      return { error: "count-too-large", detail: `${header.rawBytes} bytes announced` };
    return header;
  }

  /**
   * Decodes a push/pull before its end is known. Returns undefined if it is not complete, or if an entry does not have the form
   * that Go encodes: then its end must be found first. For most push/pulls, this saves a scan.
   */
  decodeAhead(bytes: Uint8Array, end: number, header: StreamHeader): PushPull | undefined {
    if (header.nodes * leastNodeBytes + header.rawBytes > end - header.end) return undefined;
    const message = this.decodeNodes(bytes, end, header);
    return "error" in message || this.nodeDecoder?.tolerated !== 0 ? undefined : message;
  }

  private decodePing(bytes: Uint8Array, start: number, end: number): Ping | StreamError {
    const { decoder } = this.options;
    const failure = decoder.decodePing(bytes, start, end) ?? checkSource(decoder.ping);
    if (failure !== undefined) return { error: failure };
    const { ping } = decoder;
    return { ...ping, sourceAddr: ping.sourceAddr === null ? null : copyOf(ping.sourceAddr) };
  }

  private decodeAck(bytes: Uint8Array, start: number, end: number): Ack | StreamError {
    const { decoder } = this.options;
    const failure = decoder.decodeAck(bytes, start, end);
    if (failure !== undefined) return { error: failure };
    const { ack } = decoder;
    return { ...ack, payload: ack.payload === null ? null : copyOf(ack.payload) };
  }

  private decodePushPull(bytes: Uint8Array, start: number, end: number): PushPull | StreamError {
    const header = this.decodeHeader(6, bytes, start, end);
    return "error" in header ? header : this.decodeNodes(bytes, end, header);
  }

  private decodeNodes(bytes: Uint8Array, end: number, header: StreamHeader): PushPull | StreamError {
    // Each entry and each raw byte takes at least one byte.
    if (header.nodes + header.rawBytes > end - header.end) return { error: "msgpack-truncated" };
    this.nodeDecoder ??= new NodeDecoder();
    const nodes = this.nodeDecoder.decode(bytes, header.end, end, header.nodes);
    if (typeof nodes === "string") return { error: nodes };
    const rawEnd = this.nodeDecoder.end + header.rawBytes;
    if (rawEnd > end) return { error: "msgpack-truncated" };
    const userState = header.rawBytes === 0 ? noBytes : viewOf(bytes, this.nodeDecoder.end, rawEnd);
    const message: PushPull = { type: 6, join: header.join, nodes, userState };
    if (this.nodeDecoder.refusals.length > 0) message.refusals = this.nodeDecoder.refusals;
    return message;
  }

  private decodeUser(bytes: Uint8Array, start: number, end: number): StreamMessage | StreamError {
    const header = this.decodeHeader(8, bytes, start, end);
    if ("error" in header) return header;
    const rawEnd = header.end + header.rawBytes;
    if (rawEnd > end) return { error: "msgpack-truncated" };
    return { type: 8, payload: viewOf(bytes, header.end, rawEnd) };
  }

  private decodeErr(bytes: Uint8Array, start: number, end: number): StreamMessage | StreamError {
    const reader = this.reader.reset(bytes, start, end);
    const error = readErr(reader);
    return reader.failure === undefined ? { type: 13, error } : { error: reader.failure };
  }

  private decodeCompress(bytes: Uint8Array, start: number, end: number): StreamMessage | StreamError {
    const inflated = new ByteBuffer();
    const { compressor, maxInflatedBytes } = this.options;
    const failure: DropReason | undefined = compressor.decompress(bytes, start, end, inflated, maxInflatedBytes);
    if (failure !== undefined) return { error: failure };
    return this.decode(inflated.bytes, 0, inflated.length, true);
  }
}

/** Length of the shortest entry that Go encodes: all keys, a 4-byte address and an empty name. */
const leastNodeBytes = 61;

const count: field.Field<number> = (reader) => reader.int(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
// The structures of memberlist net.go.
const readPushPullHeader = field.struct({
  nodes: count,
  rawBytes: { name: "UserStateLen", read: count },
  join: field.bool,
});
const readUserHeader = field.only("UserMsgLen", count);
/** The text is only logged, so malformed UTF-8 is replaced. */
const readErr = field.only("Error", field.lossyText);
