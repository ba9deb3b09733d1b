/**
 * A link: an ordered stream of items in each direction between two Socket.IO servers, with flow control and an estimate of the other
 * server's clock. A link repeats nothing. After a loss it begins anew with a three-way handshake, in which each side picks a token.
 * Urgent items overtake the others, and have a larger window, so that a server with a backlog still gets them.
 *
 *     hello         JSON: `Hello`, both tokens, the sender's time
 *     data, probe   the receiver's token (uint32); as doubles: offset in the stream, bytes handled of the other direction, the sender's
 *                   time, the last time that it has read of the receiver; pieces
 *     piece         kind of the item, or `CONTINUED` (uint8); length (uint16); the item's text, or a part of it
 */

import { Fifo } from "@hearsay/core";
import { smallFrameBytes } from "@hearsay/mesh/model/contract";
import { FrameKind, type Outgoing } from "../protocol/frames.ts";
import { newFrame } from "./feature.ts";
import { type Hello, MiB, malformed } from "./messages.ts";

/** Most bytes that the other server has not confirmed. It confirms each quarter of them. */
const WINDOW_BYTES = MiB;
const URGENT_WINDOW_BYTES = 8 * MiB;
/** Most bytes that wait for the window, and the largest item. */
export const MAX_QUEUE_BYTES = 64 * MiB;
/** Bytes that each waiting piece counts in addition to its text. */
const PIECE_COST_BYTES = 128;
const PIECE_HEAD_BYTES = 3;
const DATA_HEAD_BYTES = 36;
/** Most bytes of the pieces in a frame. Only small frames keep their order on a connection. */
const PIECES_BYTES = smallFrameBytes - 512;
/** The kind of a piece that is not the last one of its item. */
const CONTINUED = 255;
/** The largest difference between the rates of two clocks. */
const DRIFT = 0.0005;
/** A frame that seems later than this causes a probe, at most one in this time: ms. */
const PROBE_MS = 250;

export interface LinkHost {
  readonly key: string;
  readonly hello: Hello;
  now(): number;
  /** Has `takeFrames` called at the end of the present task. */
  wantFlush(link: Link): void;
}

export interface LinkListener {
  /** Bytes of received items that wait for the time budget. They stay in the sender's window. */
  readonly backlogBytes: number;
  onUp(hello: Hello): void;
  onDown(): void;
  onItem(kind: number, text: string): void;
}

interface Piece {
  readonly kind: number;
  readonly text: string;
}

/** The state of a link between two losses. */
class Stream {
  readonly token = Math.floor(Math.random() * 2 ** 32);
  peerToken: number | undefined;
  isUp = false;
  /** Whether items are still read, although the link is down. */
  isHalfClosed = false;
  readonly queue = new Fifo<Piece>();
  readonly urgent = new Fifo<Piece>();
  /** The queue whose first item is partly sent. */
  continued: Fifo<Piece> | undefined;
  queuedBytes = 0;
  sentBytes = 0;
  confirmedBytes = 0;
  readBytes = 0;
  reportedBytes = 0;
  /** The pieces so far of an item that is continued. */
  partial = "";
  /** The kind of a frame that is due even without items. */
  dueKind: number | undefined;
  isHelloDue = false;

  /** The queue of the next piece. Undefined if no piece waits, or the window is full. */
  get next(): Fifo<Piece> | undefined {
    if (this.queuedBytes === 0) return undefined;
    const isUrgent = this.urgent.length > 0;
    if (this.sentBytes - this.confirmedBytes >= (isUrgent ? URGENT_WINDOW_BYTES : WINDOW_BYTES)) return undefined;
    return this.continued ?? (isUrgent ? this.urgent : this.queue);
  }
}

export class Link {
  readonly #name: string;
  readonly #host: LinkHost;
  readonly #listener: LinkListener;
  #stream = new Stream();
  /** This server's clock minus the other server's clock, plus the shortest transit time: ms. */
  #offsetMs = Number.POSITIVE_INFINITY;
  #sampledAt = 0;
  #peerTime = 0;
  #probedAt = Number.NEGATIVE_INFINITY;
  /** False if the link is down, and no hello is under way. */
  isActive = false;

  constructor(name: string, host: LinkHost, listener: LinkListener) {
    this.#name = name;
    this.#host = host;
    this.#listener = listener;
  }

  get isUp(): boolean {
    return this.#stream.isUp;
  }

  /** Bytes that wait for the window. */
  get queuedBytes(): number {
    return this.#stream.queuedBytes;
  }

  /** A time of the other server by this server's clock. The result is too late by the transit time, and not too early. */
  localTime(peerTime: number): number {
    return peerTime + this.#offsetMs;
  }

  greet(): void {
    this.isActive = true;
    this.#stream.isHelloDue = true;
    this.#host.wantFlush(this);
  }

  /** Allows last items without the third hello. The other server counts the link as up from the second one on. */
  cutHandshakeShort(): void {
    this.#stream.isUp = this.#stream.peerToken !== undefined;
  }

  /** Takes an open link down, but reads the other server's items until the next reset. */
  halfClose(): void {
    this.#stream.isUp = false;
    this.#stream.isHalfClosed = true;
    this.#listener.onDown();
  }

  /** Drops all items that are under way. */
  reset(): void {
    const wasUp = this.isUp;
    this.#stream = new Stream();
    this.isActive = false;
    if (wasUp) this.#listener.onDown();
  }

  /** Drops the item while the link is down. A full queue resets the link. */
  send(kind: number, text: string, isUrgent = false): void {
    const stream = this.#stream;
    if (!stream.isUp) return;
    const queue = isUrgent ? stream.urgent : stream.queue;
    const most = PIECES_BYTES - PIECE_HEAD_BYTES;
    for (let at = 0; at < text.length; at += most) {
      queue.push({ kind: at + most < text.length ? CONTINUED : kind, text: text.slice(at, at + most) });
      stream.queuedBytes += PIECE_COST_BYTES;
    }
    stream.queuedBytes += text.length;
    if (stream.queuedBytes > MAX_QUEUE_BYTES) this.reset();
    else this.#host.wantFlush(this);
  }

  /** Adds the frames that the window allows. */
  takeFrames(frames: Outgoing[]): void {
    const stream = this.#stream;
    if (stream.isHalfClosed) return;
    if (stream.isHelloDue) frames.push([this.#name, this.#helloFrame()]);
    stream.isHelloDue = false;
    while (stream.next) frames.push([this.#name, this.#dataFrame(PIECES_BYTES)]);
    if (stream.dueKind !== undefined) frames.push([this.#name, this.#dataFrame(0)]);
  }

  /** @throws if the frame is malformed */
  onHello(body: Buffer): void {
    const { hello, token, peerToken, time } = JSON.parse(body.toString());
    if (typeof hello.id !== "string" || hello.id.length > 64 || token >>> 0 !== token || !Number.isFinite(time))
      throw malformed();
    if (token !== this.#stream.peerToken) {
      if (this.isUp) this.reset();
      this.#stream.peerToken = token;
      this.#offsetMs = Number.POSITIVE_INFINITY;
      this.greet();
    }
    this.#sampleClock(time, Number.NEGATIVE_INFINITY);
    if (this.isUp || peerToken !== this.#stream.token) return;
    this.#stream.isUp = true;
    this.#listener.onUp(hello);
  }

  /** @throws if the frame is malformed */
  onData(body: Buffer, isProbe: boolean): void {
    const stream = this.#stream;
    if (!(stream.isUp || stream.isHalfClosed) || body.readUInt32BE(0) !== stream.token) return;
    const time = body.readDoubleBE(20);
    if (body.readDoubleBE(4) !== stream.readBytes || !Number.isFinite(time)) {
      this.reset();
      return;
    }
    stream.confirmedBytes = body.readDoubleBE(12);
    stream.readBytes += body.length - DATA_HEAD_BYTES;
    const lateMs = this.#sampleClock(time, body.readDoubleBE(28));
    if (lateMs > PROBE_MS && this.#sampledAt > this.#probedAt + PROBE_MS) {
      this.#probedAt = this.#sampledAt;
      stream.dueKind = FrameKind.probe;
    }
    if (isProbe) stream.dueKind ??= FrameKind.data;
    if (stream.dueKind !== undefined || stream.queuedBytes > 0) this.#host.wantFlush(this);
    for (let at = DATA_HEAD_BYTES; at < body.length && stream === this.#stream; ) {
      const kind = body[at]!;
      const end = at + PIECE_HEAD_BYTES + body.readUInt16BE(at + 1);
      const text = stream.partial + body.toString("latin1", at + PIECE_HEAD_BYTES, end);
      if (end > body.length || text.length > MAX_QUEUE_BYTES) throw malformed();
      at = end;
      stream.partial = kind === CONTINUED ? text : "";
      if (kind !== CONTINUED) this.#listener.onItem(kind, text);
    }
    this.confirm();
  }

  /** Opens the other server's window, if enough items were handled. */
  confirm(): void {
    const stream = this.#stream;
    if (stream.readBytes - this.#listener.backlogBytes - stream.reportedBytes >= WINDOW_BYTES / 4) this.acknowledge();
  }

  /** Sends a frame, even without items. */
  acknowledge(): void {
    this.#stream.dueKind ??= FrameKind.data;
    this.#host.wantFlush(this);
  }

  /**
   * The fastest frame gives the offset. A frame cannot be older than the local time that it echoes. If it seems so, the other clock has
   * stood still, as in a suspended machine, and the estimate begins anew. Returns how late the frame seems, in ms.
   */
  #sampleClock(peerTime: number, echo: number): number {
    const now = this.#host.now();
    const sample = now - peerTime;
    const drifted = this.#offsetMs + (now - this.#sampledAt) * DRIFT;
    this.#offsetMs = peerTime + drifted < echo ? sample : Math.min(drifted, sample);
    this.#sampledAt = now;
    this.#peerTime = peerTime;
    return sample - this.#offsetMs;
  }

  #helloFrame(): Buffer {
    const { token, peerToken } = this.#stream;
    const text = JSON.stringify({ hello: this.#host.hello, token, peerToken, time: this.#host.now() });
    const frame = newFrame(FrameKind.hello, this.#host.key, text.length);
    frame.write(text, frame.length - text.length, "latin1");
    return frame;
  }

  /** A frame with the waiting pieces that fit into `maxBytes`. */
  #dataFrame(maxBytes: number): Buffer {
    const stream = this.#stream;
    const pieces: Piece[] = [];
    let bytes = 0;
    for (let queue = stream.next; queue; queue = stream.next) {
      const { kind, text } = queue.first!;
      if (bytes + PIECE_HEAD_BYTES + text.length > maxBytes) break;
      bytes += PIECE_HEAD_BYTES + text.length;
      pieces.push(queue.shift()!);
      stream.queuedBytes -= text.length + PIECE_COST_BYTES;
      stream.continued = kind === CONTINUED ? queue : undefined;
    }
    stream.reportedBytes = Math.max(stream.reportedBytes, stream.readBytes - this.#listener.backlogBytes);
    const frame = newFrame(stream.dueKind ?? FrameKind.data, this.#host.key, DATA_HEAD_BYTES + bytes);
    let at = frame.writeUInt32BE(stream.peerToken!, frame.length - bytes - DATA_HEAD_BYTES);
    at = frame.writeDoubleBE(stream.sentBytes, at);
    at = frame.writeDoubleBE(stream.reportedBytes, at);
    at = frame.writeDoubleBE(this.#host.now(), at);
    at = frame.writeDoubleBE(this.#peerTime, at);
    for (const { kind, text } of pieces) {
      frame[at] = kind;
      at = frame.writeUInt16BE(text.length, at + 1);
      at += frame.write(text, at, "latin1");
    }
    stream.sentBytes += bytes;
    stream.dueKind = undefined;
    return frame;
  }
}
