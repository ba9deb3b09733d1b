/** Encodes stream messages: message, compression, encryption, label (memberlist net.go rawSendMsgStream). */

import type { Endpoint, StreamMessage } from "@hearsay/core";
import { noBytes } from "../bytes/byte-buffer.ts";
import { copyOf, viewOf } from "../bytes/byte-views.ts";
import { maxSealedStreamBytes } from "../checks/limits.ts";
import type { Compressor } from "../compression/compressor.ts";
import { type Envelope, envelopeHeadBytes } from "../encryption/envelope.ts";
import {
  messageBound,
  nodeBound,
  writeErr,
  writeMessage,
  writeNode,
  writePushPullHeader,
  writeUserHeader,
} from "../messages/message-writer.ts";
import { ByteWriter } from "../msgpack/byte-writer.ts";
import type { Label } from "./label.ts";
import { sealedHeadBytes, streamAad } from "./stream-reader.ts";

interface StreamWriterOptions {
  readonly label: Label;
  /** Undefined: messages to this peer are not encrypted. */
  readonly envelopeFor: (to: Endpoint | undefined) => Envelope | undefined;
  readonly compressor: Compressor;
  /** Longer messages are compressed if that makes them shorter: bytes. Infinity: none. */
  readonly compressOverBytes: number;
  /** Compress every message, even if it becomes longer. */
  readonly compressAlways: boolean;
}

export class StreamWriter {
  private readonly options: StreamWriterOptions;

  constructor(options: StreamWriterOptions) {
    this.options = options;
  }

  /**
   * See `Codec.encodeStream`.
   * @throws RangeError for an encrypted message over 20 MiB, which peers refuse
   */
  write(message: StreamMessage, initiator: boolean, to?: Endpoint, key?: Uint8Array): Uint8Array {
    const { label, envelopeFor } = this.options;
    const sealing = envelopeFor(to);
    const start = initiator ? label.header.length : 0;
    const body = sealing === undefined ? start : start + sealedHeadBytes + envelopeHeadBytes;
    // Space for the longest padding and the tag.
    const tail = 32;
    let bytes = new Uint8Array(body + streamBound(message) + tail);
    let end = writeBody(message, new ByteWriter(bytes), body);

    const isBulk = message.type === 8 && message.bulk !== undefined;
    const compressed = isBulk ? 0 : this.compress(bytes, body, end);
    if (compressed > 0) {
      if (body + compressed + tail > bytes.length) bytes = new Uint8Array(body + compressed + tail);
      end = this.options.compressor.copyTo(bytes, body);
    }
    if (sealing !== undefined) {
      const length = sealing.sealedBytes(end - body);
      if (length > maxSealedStreamBytes)
        throw new RangeError(`encrypted message is too large to send (${length} bytes)`);
      bytes[start] = 10;
      bytes[start + 1] = length >>> 24;
      bytes[start + 2] = length >>> 16;
      bytes[start + 3] = length >>> 8;
      bytes[start + 4] = length;
      end = sealing.seal(bytes, start + sealedHeadBytes, end, streamAad(bytes, start, label.bytes), key);
    }
    if (start > 0) bytes.set(label.header, 0);
    // Small messages are copied, so that a stored one does not keep the larger buffer in memory.
    return end < 4096 ? copyOf(bytes, 0, end) : viewOf(bytes, 0, end);
  }

  private compress(bytes: Uint8Array, start: number, end: number): number {
    const { compressor, compressOverBytes, compressAlways } = this.options;
    const length = end - start;
    if (compressAlways) return compressor.compress(bytes, start, end, 2 * length + 64);
    return length > compressOverBytes ? compressor.compress(bytes, start, end, length - 1) : 0;
  }
}

function streamBound(message: StreamMessage): number {
  switch (message.type) {
    case 0:
    case 2:
      return messageBound(message);
    case 6: {
      let bound = 64 + message.userState.length;
      for (const node of message.nodes) bound += nodeBound(node);
      return bound;
    }
    case 8:
      return 32 + message.payload.length + (message.bulk?.length ?? 0);
    case 13:
      return 16 + 3 * message.error.length;
  }
}

function writeBody(message: StreamMessage, writer: ByteWriter, offset: number): number {
  const { bytes } = writer;
  switch (message.type) {
    case 0:
    case 2:
      return writeMessage(message, writer, offset);
    case 6: {
      const { nodes, userState } = message;
      let at = writePushPullHeader(message.join, nodes.length, userState.length, writer, offset);
      for (const node of nodes) at = writeNode(node, writer, at);
      bytes.set(userState, at);
      return at + userState.length;
    }
    case 8: {
      const { payload, bulk = noBytes } = message;
      const at = writeUserHeader(payload.length + bulk.length, writer, offset);
      bytes.set(payload, at);
      bytes.set(bulk, at + payload.length);
      return at + payload.length + bulk.length;
    }
    case 13:
      return writeErr(message.error, writer, offset);
  }
}
