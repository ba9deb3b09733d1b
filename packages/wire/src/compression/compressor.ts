/**
 * Compress messages: type byte 9, then a map with the algorithm and the compressed bytes (memberlist util.go compressPayload).
 * The tables for compression and decompression are created when first needed, because most nodes of a small pool never
 * compress.
 */

import type { DropReason } from "@hearsay/core";
import { ByteBuffer } from "../bytes/byte-buffer.ts";
import { viewOf } from "../bytes/byte-views.ts";
import { compressHeaderBytes, writeCompressHeader } from "../messages/message-writer.ts";
import { Reader } from "../msgpack/msgpack-reader.ts";
import { LzwDecoder } from "./lzw-decoder.ts";
import { LzwEncoder } from "./lzw-encoder.ts";

/** Largest buffer that is kept between messages. */
const keptBytes = 64 * 1024;

export class Compressor {
  private encoder: LzwEncoder | undefined;
  private decoder: LzwDecoder | undefined;
  private readonly compressed = new ByteBuffer();
  private readonly reader = new Reader();

  /**
   * Creates the compress message for `bytes[start..end)`. `copyTo` then writes it.
   * @param maxBytes largest length of the compress message
   * @returns its length; 0 if it would be longer than `maxBytes`
   */
  compress(bytes: Uint8Array, start: number, end: number, maxBytes: number): number {
    this.encoder ??= new LzwEncoder();
    this.compressed.clear(keptBytes);
    const remainingBytes = maxBytes - compressHeaderBytes(0);
    if (remainingBytes <= 0 || !this.encoder.encode(bytes, start, end, this.compressed, remainingBytes)) return 0;
    const total = compressHeaderBytes(this.compressed.length) + this.compressed.length;
    return total <= maxBytes ? total : 0;
  }

  /** Writes the last compress message. Returns the offset after it. */
  copyTo(target: Uint8Array, offset: number): number {
    const { bytes, length } = this.compressed;
    const at = writeCompressHeader(length, target, offset);
    target.set(viewOf(bytes, 0, length), at);
    return at + length;
  }

  /** Decompresses the body of a compress message, `bytes[start..end)` without its type byte, into `out`. */
  decompress(bytes: Uint8Array, start: number, end: number, out: ByteBuffer, maxBytes: number): DropReason | undefined {
    const { reader } = this;
    let algorithm = 0;
    let from = 0;
    let length = 0;
    let copied: Uint8Array | null = null;
    out.clear(keptBytes);
    reader.reset(bytes, start, end).struct(fields, (field) => {
      if (field === 0) algorithm = reader.int(-0x8000_0000, 0xffff_ffff);
      else if (reader.peek() === "array") copied = reader.blobView();
      else {
        copied = null;
        length = Math.max(0, reader.blobHead());
        from = reader.offset;
        reader.offset += length;
      }
    });
    if (reader.failure !== undefined) return reader.failure;
    if (algorithm !== 0) return "compress-algorithm";
    this.decoder ??= new LzwDecoder();
    const source: Uint8Array = copied ?? bytes;
    if (copied !== null) {
      from = 0;
      length = source.length;
    }
    return this.decoder.decode(source, from, from + length, out, maxBytes);
  }
}

const fields = ["Algo", "Buf"] as const;
