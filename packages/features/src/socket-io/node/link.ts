/**
 * A link: an ordered stream of items in each direction between two Socket.IO servers, with flow control and an estimate of the other
 * server's clock. A link repeats nothing. After a loss it begins anew with a three-way handshake, in which each side picks a token.
 *
 *     hello         JSON: `Hello`, both tokens, the sender's time
 *     data, probe   the receiver's token (uint32); as doubles: offset in the stream, bytes read of the other direction, the sender's
 *                   time, the last time that it has read of the receiver; a part of the stream
 *     item          length of the text (uint32), kind (uint8), text
 */

import { smallFrameBytes } from "@hearsay/mesh/connections/contract";
import { FrameKind, type Outgoing } from "../protocol/frames.ts";
import { newFrame } from "./feature.ts";
import { type Hello, MiB, malformed } from "./messages.ts";

/** Most bytes that the other server has not confirmed. It confirms each quarter of them. */
const WINDOW_BYTES = MiB;
/** Most bytes that wait for the window, and the largest item. */
export const MAX_QUEUE_BYTES = 64 * MiB;
/** Bytes that each waiting item counts in addition to its text. */
const ITEM_COST_BYTES = 64;
const ITEM_HEAD_BYTES = 5;
const DATA_HEAD_BYTES = 36;
/** Only small frames keep their order on a connection. */
const PART_BYTES = smallFrameBytes - 512;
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
  onUp(hello: Hello): void;
  onDown(): void;
  onItem(kind: number, text: string): void;
}

/** The state of a link between two losses. */
class Stream {
  readonly token = Math.floor(Math.random() * 2 ** 32);
  peerToken: number | undefined;
  isUp = false;
  /** The heads and texts of the items. Those before `next` are sent. */
  queue: string[] = [];
  next = 0;
  queuedBytes = 0;
  sentBytes = 0;
  confirmedBytes = 0;
  readBytes = 0;
  reportedBytes = 0;
  /** The beginning of an item, and the length from which it can be read further. */
  partial = "";
  neededBytes = ITEM_HEAD_BYTES;
  /** The kind of a frame that is due even without items. */
  dueKind: number | undefined;
  isHelloDue = false;
}

export class Link {
  readonly #name: string;
  readonly #host: LinkHost;
  readonly #listener: LinkListener;
  #stream = new Stream();
  /** The own clock minus the other server's clock, plus the shortest transit time: ms. */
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

  /** A time of the other server by this server's clock. The result is too late by the transit time, and not too early. */
  localTime(peerTime: number): number {
    return peerTime + this.#offsetMs;
  }

  greet(): void {
    this.isActive = true;
    this.#stream.isHelloDue = true;
    this.#host.wantFlush(this);
  }

  /** Drops all items that are under way. */
  reset(): void {
    const wasUp = this.isUp;
    this.#stream = new Stream();
    this.isActive = false;
    if (wasUp) this.#listener.onDown();
  }

  /** Drops the item while the link is down. A full queue resets the link. */
  send(kind: number, text: string): void {
    const stream = this.#stream;
    if (!stream.isUp) return;
    const { length } = text;
    stream.queue.push(
      String.fromCharCode(length >>> 24, (length >>> 16) & 255, (length >>> 8) & 255, length & 255, kind),
    );
    stream.queue.push(text);
    stream.queuedBytes += ITEM_HEAD_BYTES + length + 2 * ITEM_COST_BYTES;
    if (stream.queuedBytes > MAX_QUEUE_BYTES) this.reset();
    else this.#host.wantFlush(this);
  }

  /** Adds the frames that the window allows. */
  takeFrames(frames: Outgoing[]): void {
    const stream = this.#stream;
    if (stream.isHelloDue) frames.push([this.#name, this.#helloFrame()]);
    stream.isHelloDue = false;
    const mayContinue = () =>
      stream.next < stream.queue.length && stream.sentBytes - stream.confirmedBytes < WINDOW_BYTES;
    while (stream.dueKind !== undefined || mayContinue()) {
      frames.push([this.#name, this.#dataFrame(mayContinue() ? this.#takePart() : "")]);
    }
    if (stream.next * 2 < stream.queue.length) return;
    stream.queue = stream.queue.slice(stream.next);
    stream.next = 0;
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
    if (!stream.isUp || body.readUInt32BE(0) !== stream.token) return;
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
    if (isProbe || stream.readBytes - stream.reportedBytes >= WINDOW_BYTES / 4) stream.dueKind ??= FrameKind.data;
    if (stream.dueKind !== undefined || stream.queue.length > 0) this.#host.wantFlush(this);
    stream.partial += body.toString("latin1", DATA_HEAD_BYTES);
    if (stream.partial.length >= stream.neededBytes) this.#readItems(stream);
  }

  #readItems(stream: Stream): void {
    const text = stream.partial;
    let at = 0;
    stream.neededBytes = ITEM_HEAD_BYTES;
    while (text.length - at >= ITEM_HEAD_BYTES && stream === this.#stream) {
      let length = 0;
      for (let i = 0; i < 4; i++) length = length * 256 + text.charCodeAt(at + i);
      if (length > MAX_QUEUE_BYTES) throw malformed();
      const end = at + ITEM_HEAD_BYTES + length;
      if (end > text.length) {
        stream.neededBytes = end - at;
        break;
      }
      this.#listener.onItem(text.charCodeAt(at + 4), text.slice(at + ITEM_HEAD_BYTES, end));
      at = end;
    }
    stream.partial = text.slice(at);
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

  #takePart(): string {
    const stream = this.#stream;
    let part = "";
    while (stream.next < stream.queue.length && part.length < PART_BYTES) {
      const text = stream.queue[stream.next]!;
      const room = PART_BYTES - part.length;
      part += text.slice(0, room);
      stream.queue[stream.next] = text.slice(room);
      if (text.length > room) break;
      stream.next++;
      stream.queuedBytes -= ITEM_COST_BYTES;
    }
    stream.queuedBytes -= part.length;
    return part;
  }

  #helloFrame(): Buffer {
    const { token, peerToken } = this.#stream;
    const text = JSON.stringify({ hello: this.#host.hello, token, peerToken, time: this.#host.now() });
    const frame = newFrame(FrameKind.hello, this.#host.key, text.length);
    frame.write(text, frame.length - text.length, "latin1");
    return frame;
  }

  #dataFrame(part: string): Buffer {
    const stream = this.#stream;
    const frame = newFrame(stream.dueKind ?? FrameKind.data, this.#host.key, DATA_HEAD_BYTES + part.length);
    let at = frame.writeUInt32BE(stream.peerToken!, frame.length - part.length - DATA_HEAD_BYTES);
    at = frame.writeDoubleBE(stream.sentBytes, at);
    at = frame.writeDoubleBE(stream.readBytes, at);
    at = frame.writeDoubleBE(this.#host.now(), at);
    at = frame.writeDoubleBE(this.#peerTime, at);
    frame.write(part, at, "latin1");
    stream.sentBytes += part.length;
    stream.reportedBytes = stream.readBytes;
    stream.dueKind = undefined;
    return frame;
  }
}
