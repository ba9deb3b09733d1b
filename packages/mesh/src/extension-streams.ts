/**
 * Streams of the extensions. They carry memberlist's user messages, the only stream messages for upper layers.
 *
 * Replicated state is exchanged by request and reply on one stream. If the reply asks for data, a second stream carries it.
 * Watch streams have an opening message, and at the end a stop notice (`crash/`). Parts of files and messages
 * between zones are exchanged by request and reply, too. They are handled outside the machine, so the reply comes later.
 */
import {
  type Codec,
  deviceMessageType,
  type Endpoint,
  Fifo,
  MessageType,
  type StreamAnswer,
  type StreamFailure,
  type StreamMessage,
  type StreamReply,
  type StreamRequest,
} from "@hearsay/core";
import type { Extensions } from "./extensions.ts";
import type { StreamUser } from "./types.ts";

type Exchange =
  | { readonly type: "ask"; readonly stateId: number; readonly to: Endpoint; readonly timeoutMs: number }
  | { readonly type: "push" | StreamUser; readonly bytes: Uint8Array; readonly to: Endpoint }
  | { readonly type: "watch"; readonly watchId: number; readonly to: Endpoint };

export class ExtensionStreams {
  readonly #codec: Codec;
  readonly #extensions: Extensions | undefined;
  readonly #open = new Map<number, Exchange>();
  /** Ids of the open watch streams, by the number that `crash/` gave them. */
  readonly #watches = new Map<number, number>();
  readonly #pushes = new Fifo<StreamRequest>();
  /** Whether this node answers requests for parts of files. */
  servesFiles = false;
  /** Senders of the requests that wait for a later reply. */
  readonly #requests = new Map<number, Endpoint>();
  readonly #answers = new Fifo<StreamAnswer>();
  #lastRequest = 0;
  /** Number of the last stream request: negative, while those of Serf are positive. */
  #lastId = 0;

  constructor(codec: Codec, extensions: Extensions | undefined) {
    this.#codec = codec;
    this.#extensions = extensions;
  }

  has(id: number): boolean {
    return id < 0;
  }

  poll(): StreamRequest | undefined {
    const push = this.#pushes.shift();
    if (push !== undefined) return push;
    const watch = this.#extensions?.crashes?.pollDial();
    if (watch !== undefined) {
      const { id: watchId, to, timeoutMs } = watch;
      const { id } = this.#begin({ type: "watch", watchId, to });
      this.#watches.set(watchId, id);
      return { id, kind: "watch", to, timeoutMs, reply: true };
    }
    const wanted = this.#extensions?.pollStream();
    if (wanted === undefined) return undefined;
    const { id: stateId, to, timeoutMs } = wanted;
    return { ...this.#begin({ type: "ask", stateId, to, timeoutMs }), to, timeoutMs, reply: true };
  }

  /** The next watch stream to close, or undefined. */
  pollClose(): number | undefined {
    const watchId = this.#extensions?.crashes?.pollClose();
    if (watchId === undefined) return undefined;
    const id = this.#watches.get(watchId)!;
    this.#watches.delete(watchId);
    this.#open.delete(id);
    return id;
  }

  payload(id: number, now: number): Uint8Array | undefined {
    const exchange = this.#open.get(id);
    const payload = exchange && this.#payloadOf(exchange, now);
    return payload && this.#codec.encodeStream({ type: MessageType.user, payload }, true, exchange.to);
  }

  /** Sends a request. `Extensions.onReply` gets the reply, with the returned number. */
  request(type: StreamUser, to: Endpoint, bytes: Uint8Array, timeoutMs: number): number {
    const request = this.#begin({ type, bytes, to });
    this.#pushes.push({ ...request, to, timeoutMs, reply: true });
    return request.id;
  }

  /**
   * Replies to a request that `Extensions.onRequest` got. Undefined: closes the stream.
   * @param bulk follows `payload`
   * @param onEnd see `StreamAnswer`
   */
  answer(id: number, payload: Uint8Array | undefined, bulk?: Uint8Array, onEnd?: () => void): void {
    const to = this.#requests.get(id);
    if (to === undefined) {
      onEnd?.();
      return;
    }
    this.#requests.delete(id);
    const message = payload && ({ type: MessageType.user, payload, ...(bulk ? { bulk } : {}) } as const);
    const bytes = message && this.#codec.encodeStream(message, false, to);
    this.#answers.push({ id, bytes, ...(onEnd ? { onEnd } : {}) });
  }

  pollAnswer(): StreamAnswer | undefined {
    return this.#answers.shift();
  }

  #payloadOf(exchange: Exchange, now: number): Uint8Array | undefined {
    switch (exchange.type) {
      case "push":
      case "file":
      case "levels":
        return exchange.bytes;
      case "ask":
        return this.#extensions?.streamPayload(exchange.stateId);
      case "watch":
        return this.#extensions?.watchPayload(exchange.watchId, now);
    }
  }

  /** Handles the message of an accepted stream. */
  onRequest(from: Endpoint, bytes: Uint8Array, now: number): StreamReply {
    if (bytes[0] === deviceMessageType) {
      const later = this.#later(from);
      this.#extensions?.onDeviceRequest(later, from, bytes);
      return { bytes: undefined, later };
    }
    if (this.#extensions?.handleWatcher(bytes)) return { bytes: undefined, hold: true };
    const request = this.#extensions?.openRequest(bytes, this.servesFiles);
    if (request) {
      const later = this.#later(from);
      this.#extensions?.onRequest(request.type, later, request.from, request.body);
      return { bytes: undefined, later };
    }
    const payload = this.#extensions?.handleStreamMessage(bytes, from, now);
    return { bytes: payload && this.#codec.encodeStream({ type: MessageType.user, payload }, false, from) };
  }

  onReply(id: number, message: StreamMessage, now: number): void {
    const exchange = this.#open.get(id);
    this.#open.delete(id);
    if (exchange?.type === "watch") {
      this.#watches.delete(exchange.watchId);
      const payload = message.type === MessageType.user ? message.payload : undefined;
      this.#extensions?.handleStopNotice(exchange.watchId, payload, now);
      return;
    }
    if (exchange?.type === "file" || exchange?.type === "levels") {
      this.#extensions?.onReply(exchange.type, id, message.type === MessageType.user ? message.payload : undefined);
      return;
    }
    if (exchange?.type !== "ask") return;
    const { stateId, to, timeoutMs } = exchange;
    if (message.type !== MessageType.user) {
      this.#extensions?.handleStreamEnd(stateId);
      return;
    }
    const bytes = this.#extensions?.handleStreamReply(stateId, message.payload, to, now);
    if (bytes !== undefined) {
      this.#pushes.push({ ...this.#begin({ type: "push", bytes, to }), to, timeoutMs, reply: false });
    }
  }

  onEnd(id: number, reason: StreamFailure | undefined, now: number): void {
    const exchange = this.#open.get(id);
    this.#open.delete(id);
    if (exchange?.type === "ask") this.#extensions?.handleStreamEnd(exchange.stateId);
    if (exchange?.type === "file" || exchange?.type === "levels")
      this.#extensions?.onReply(exchange.type, id, undefined);
    if (exchange?.type !== "watch") return;
    this.#watches.delete(exchange.watchId);
    this.#extensions?.crashes?.onStreamEnd(exchange.watchId, reason, now);
  }

  /** The bytes that a driver writes on the held stream of a peer before a planned stop. */
  stopNotice(incarnation: number, to: Endpoint): Uint8Array | undefined {
    const payload = this.#extensions?.stopNotice(incarnation);
    return payload && this.#codec.encodeStream({ type: MessageType.user, payload }, false, to);
  }

  /** Expects a later reply. Returns its number. */
  #later(from: Endpoint): number {
    this.#requests.set(++this.#lastRequest, from);
    return this.#lastRequest;
  }

  #begin(exchange: Exchange): { readonly id: number; readonly kind: "user" } {
    const id = --this.#lastId;
    this.#open.set(id, exchange);
    return { id, kind: "user" };
  }
}
