/**
 * Collects one message from the chunks of a stream: first the label, then an encrypted message with its length, or a plain
 * message whose end only shows in its structure (memberlist net.go readStream).
 *
 * Each byte is scanned once, and a message is decoded once it is complete, so the number of chunks does not matter. Memory
 * grows with the received bytes, never with an announced length, and is limited. Once the length of a message is known, its chunks are
 * kept as they are and copied once: the garbage of a growing buffer would cost more than all other work for a chunk of a file.
 */

import type { DropReason, Endpoint, StreamError, StreamMessage, StreamReader } from "@hearsay/core";
import { ByteBuffer } from "../bytes/byte-buffer.ts";
import { viewOf } from "../bytes/byte-views.ts";
import { maxSealedStreamBytes } from "../checks/limits.ts";
import type { EncryptingPeers } from "../encryption/encrypting-peers.ts";
import { type Envelope, envelopeHeadBytes, tagBytes } from "../encryption/envelope.ts";
import { Scanner } from "../msgpack/msgpack-scanner.ts";
import type { Label } from "./label.ts";
import { mapsSomething } from "./packet-opener.ts";
import type { StreamDecoder } from "./stream-decoder.ts";

export interface StreamReaderOptions {
  readonly label: Label;
  readonly envelope: Envelope | undefined;
  readonly verifyIncoming: boolean;
  /** Records in which form a message came. Undefined: nothing depends on that. */
  readonly encryptingPeers: EncryptingPeers | undefined;
  /** Records the key that decrypted each message. A field of the message could end up in a log. */
  readonly usedKeys: WeakMap<object, Uint8Array>;
  readonly decoder: StreamDecoder;
  readonly maxBytes: number;
}

type Stage = "label" | "type" | "sealed" | "header" | "rest" | "whole";

/** Smaller chunks are copied at once, because each kept one needs some memory of its own: bytes. */
const minKeptBytes = 4096;

/** Type byte and length of an encrypted message. They are also the first part of its additional authenticated data. */
export const sealedHeadBytes = 5;

export class MessageStreamReader implements StreamReader {
  private readonly options: StreamReaderOptions;
  private readonly from: Endpoint | undefined;
  private readonly scanner = new Scanner();
  private readonly buffer = new ByteBuffer();
  private readonly isAcceptor: boolean;
  private stage: Stage;
  /** Offset of the message, after the label. */
  private start = 0;
  /** End of the message, once it is known. */
  private messageEnd = 0;
  private rawBytes = 0;
  private inFirstChunk = false;
  /** Chunks after those in `buffer`. */
  private readonly kept: Uint8Array[] = [];
  private keptBytes = 0;
  /** Number of bytes up to the end of the message. 0 while that is unknown. */
  private wantedBytes = 0;
  private result: StreamMessage | StreamError | undefined;

  constructor(options: StreamReaderOptions, acceptor: boolean, from?: Endpoint) {
    this.options = options;
    this.from = from;
    this.isAcceptor = acceptor;
    this.stage = acceptor ? "label" : "type";
  }

  push(chunk: Uint8Array): StreamMessage | StreamError | undefined {
    if (this.result !== undefined || chunk.length === 0) return this.result;
    const { buffer } = this;
    // All bytes up to the limit are used: the message may end within them, and bytes after it are ignored.
    const remainingBytes = this.options.maxBytes - buffer.length - this.keptBytes;
    const taken = chunk.length > remainingBytes ? viewOf(chunk, 0, remainingBytes) : chunk;
    if (taken === chunk && this.keep(chunk)) return undefined;
    this.joinKept(taken.length);
    this.inFirstChunk = buffer.length === 0;
    if (this.inFirstChunk) {
      // Most messages come in one chunk, which is then read without a copy.
      buffer.bytes = taken;
    } else buffer.ensure(buffer.length + taken.length, this.options.maxBytes).set(taken, buffer.length);
    buffer.length += taken.length;
    this.result = this.advance();
    if (this.result === undefined && chunk.length > remainingBytes) return this.fail("stream-too-large");
    if (this.result !== undefined) this.release();
    return this.result;
  }

  /** Keeps a chunk as it is, unless the message ends in it. */
  private keep(chunk: Uint8Array): boolean {
    const received = this.buffer.length + this.keptBytes + chunk.length;
    if (chunk.length < minKeptBytes || received >= this.wantedBytes) return false;
    this.kept.push(chunk);
    this.keptBytes += chunk.length;
    return true;
  }

  /** Copies the kept chunks to the buffer, with space for `more` bytes after them. */
  private joinKept(more: number): void {
    const { buffer, kept } = this;
    if (kept.length === 0) return;
    buffer.ensure(buffer.length + this.keptBytes + more, this.options.maxBytes);
    for (const one of kept.splice(0)) {
      buffer.bytes.set(one, buffer.length);
      buffer.length += one.length;
    }
    this.keptBytes = 0;
  }

  end(): StreamMessage | StreamError {
    this.result ??= this.fail(this.buffer.length === 0 ? "empty" : "stream-truncated");
    return this.result;
  }

  private advance(): StreamMessage | StreamError | undefined {
    const { bytes, length } = this.buffer;
    for (;;) {
      let next: Stage | DropReason | StreamMessage | StreamError | undefined;
      switch (this.stage) {
        case "label":
          next = this.readLabel(bytes, length);
          break;
        case "type":
          next = this.readType(bytes, length);
          break;
        case "sealed":
          return this.readSealed(bytes, length);
        case "header":
          next = this.readHeader(bytes, length);
          break;
        case "rest":
          next = this.readRest(bytes, length);
          break;
        case "whole":
          this.wantedBytes = this.messageEnd;
          if (length < this.messageEnd) return undefined;
          return this.options.decoder.decode(bytes, this.start, this.messageEnd);
      }
      if (next === undefined) return undefined;
      if (typeof next === "object") return next;
      if (!isStage(next)) return { error: next };
      this.stage = next;
    }
  }

  private readLabel(bytes: Uint8Array, length: number): Stage | DropReason | undefined {
    // The label is checked when its header is complete.
    if (bytes[0] === 0xf4 && (length < 2 || length < 2 + bytes[1]!)) {
      return length >= 2 && bytes[1] === 0 ? "label-malformed" : undefined;
    }
    const end = this.options.label.check(bytes, length);
    if (typeof end !== "number") return end;
    this.start = end;
    return "type";
  }

  private readType(bytes: Uint8Array, length: number): Stage | DropReason | undefined {
    const { start, options, scanner } = this;
    if (length <= start) return undefined;
    const type = bytes[start]!;
    if (type === 10) return options.envelope?.active ? "sealed" : "decrypt-failed";
    const hasHeader = type === 6 || type === 8;
    if (!hasHeader && type !== 0 && type !== 2 && type !== 9 && type !== 13) return "unknown-type";
    if (options.envelope?.active && options.verifyIncoming) {
      // No member replies with a ping, but the first frame of an HTTP/2 server also begins with 0.
      if (!this.isAcceptor) return type === 0 ? "unknown-type" : "not-encrypted";
      // The requests of other programs can begin with these bytes, too. A member's request continues with a map.
      if (length <= start + 1) return undefined;
      return mapsSomething(bytes[start + 1]) ? "not-encrypted" : "unknown-type";
    }
    if (this.from) options.encryptingPeers?.note(this.from, false);
    scanner.begin(start + 1, 1, options.maxBytes);
    return hasHeader ? "header" : "rest";
  }

  private readSealed(bytes: Uint8Array, length: number): StreamMessage | StreamError | undefined {
    const { start, options } = this;
    const body = start + sealedHeadBytes;
    if (length < body) return undefined;
    const sealedBytes =
      ((bytes[start + 1]! << 24) | (bytes[start + 2]! << 16) | (bytes[start + 3]! << 8) | bytes[start + 4]!) >>> 0;
    if (sealedBytes > maxSealedStreamBytes)
      return { error: "stream-too-large", detail: `${sealedBytes} bytes announced` };
    if (sealedBytes < envelopeHeadBytes + tagBytes) return { error: "decrypt-failed" };
    this.wantedBytes = body + sealedBytes;
    if (length < body + sealedBytes) return undefined;
    const plain = new ByteBuffer();
    const aad = streamAad(bytes, start, options.label.bytes);
    const failure = options.envelope!.open(bytes, body, body + sealedBytes, aad, plain);
    if (failure !== undefined) return { error: failure };
    if (this.from) options.encryptingPeers?.note(this.from, true);
    const message = options.decoder.decode(plain.bytes, 0, plain.length);
    options.usedKeys.set(message, options.envelope!.openedWith!);
    return message;
  }

  /** Reads the header of a push/pull or user message, which gives the length of the rest. */
  private readHeader(bytes: Uint8Array, length: number): Stage | DropReason | StreamMessage | StreamError | undefined {
    const scanned = this.scan(bytes, length);
    if (scanned !== "done") return scanned;
    const type = bytes[this.start] === 6 ? 6 : 8;
    const header = this.options.decoder.decodeHeader(type, bytes, this.start + 1, this.scanner.offset);
    if ("error" in header) return header;
    // Only tried with the first chunk: repeating it for each chunk would take quadratic time.
    const message =
      type === 6 && this.inFirstChunk ? this.options.decoder.decodeAhead(bytes, length, header) : undefined;
    if (message !== undefined) return message;
    this.rawBytes = header.rawBytes;
    this.scanner.begin(header.end, header.nodes, this.options.maxBytes - header.rawBytes);
    return "rest";
  }

  private readRest(bytes: Uint8Array, length: number): Stage | DropReason | undefined {
    const scanned = this.scan(bytes, length);
    if (scanned !== "done") return scanned;
    this.messageEnd = this.scanner.offset + this.rawBytes;
    return "whole";
  }

  private scan(bytes: Uint8Array, length: number): "done" | DropReason | undefined {
    switch (this.scanner.scan(bytes, length)) {
      case "done":
        return "done";
      case "more":
        return undefined;
      case "invalid":
        return "msgpack-invalid";
      case "too-large":
        return "stream-too-large";
    }
  }

  private fail(error: DropReason): StreamError {
    this.result = { error };
    this.release();
    return this.result;
  }

  private release(): void {
    this.kept.length = 0;
    this.buffer.bytes = new Uint8Array(0);
  }
}

/** Additional authenticated data of an encrypted message: its type byte and length, then the label. */
export function streamAad(bytes: Uint8Array, start: number, label: Uint8Array): Uint8Array {
  const aad = new Uint8Array(sealedHeadBytes + label.length);
  for (let i = 0; i < sealedHeadBytes; i++) aad[i] = bytes[start + i]!;
  aad.set(label, sealedHeadBytes);
  return aad;
}

function isStage(word: Stage | DropReason): word is Stage {
  switch (word) {
    case "label":
    case "type":
    case "sealed":
    case "header":
    case "rest":
    case "whole":
      return true;
    default:
      return false;
  }
}
