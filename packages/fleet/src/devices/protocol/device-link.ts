/**
 * The protocol machine of a device while it is awake: requests to gateways and other devices, and their requests to this one. A stream
 * carries one request and its reply, as user messages of memberlist, so it uses the pool's encryption and label. The device is no
 * member: it takes part in nothing else.
 */
import {
  type Codec,
  type DropReason,
  deviceMessageType,
  type Endpoint,
  Fifo,
  formatEndpoint,
  type Machine,
  MessageType,
  type StreamAnswer,
  type StreamFailure,
  type StreamMessage,
  type StreamReply,
  type StreamRequest,
} from "@hearsay/core";

export type LinkEvent =
  /** Another device requests something. To be answered with `DeviceLink.answer`. */
  | { readonly type: "request"; readonly id: number; readonly from: Endpoint; readonly body: Uint8Array }
  /** The reply to a request of this device. Undefined: there is none. */
  | { readonly type: "reply"; readonly id: number; readonly body: Uint8Array | undefined }
  | { readonly type: "dropped"; readonly reason: string; readonly peer: string };

export interface LinkOptions {
  readonly codec: Codec;
  /** The codec's keys. A request tries them in this order, until the peer accepts one. */
  readonly keys: readonly Uint8Array[];
  /** Undefined: all addresses are allowed. */
  readonly isAllowed: ((address: string) => boolean) | undefined;
  /** Whether this device answers others. */
  serves(): boolean;
}

interface OpenRequest {
  readonly stream: StreamRequest;
  readonly body: Uint8Array;
  isConnected: boolean;
  /** Index of the key of the present attempt. */
  keyIndex: number;
}

const noReply: StreamReply = { bytes: undefined };

export class DeviceLink implements Machine<LinkEvent> {
  readonly codec: Codec;
  readonly #options: LinkOptions;
  readonly #requests = new Map<number, OpenRequest>();
  readonly #streams = new Fifo<StreamRequest>();
  readonly #events = new Fifo<LinkEvent>();
  /** Senders of the requests that wait for an answer, with the keys that they used. */
  readonly #askers = new Map<number, { readonly from: Endpoint; readonly key: Uint8Array | undefined }>();
  readonly #answers = new Fifo<StreamAnswer>();
  #lastId = 0;

  constructor(options: LinkOptions) {
    this.codec = options.codec;
    this.#options = options;
  }

  /**
   * The event `reply` with the returned number follows. Undefined if the address is not allowed.
   * @param timeoutMs time limit for connecting, and again for the reply
   */
  request(to: Endpoint, body: Uint8Array, timeoutMs: number): number | undefined {
    if (this.#options.isAllowed?.(to.address) === false) return undefined;
    const id = ++this.#lastId;
    const stream = { id, kind: "user", to, timeoutMs, reply: true } as const;
    this.#requests.set(id, { stream, body, isConnected: false, keyIndex: 0 });
    this.#streams.push(stream);
    return id;
  }

  /** Whether a request still waits for its connection. */
  isConnecting(id: number): boolean {
    return this.#requests.get(id)?.isConnected === false;
  }

  /**
   * Answers the event `request` with this number. Undefined: closes the stream.
   * @param bulk follows `body`
   * @param onEnd called when the answer was sent, or cannot be
   */
  answer(id: number, body: Uint8Array | undefined, bulk: Uint8Array, onEnd: () => void): void {
    const { from, key } = this.#askers.get(id) ?? {};
    this.#askers.delete(id);
    const bytes = body && this.codec.encodeStream({ type: MessageType.user, payload: body, bulk }, false, from, key);
    this.#answers.push({ id, bytes, onEnd });
  }

  /** Counts a message that was refused. */
  drop(reason: DropReason | "extension-malformed", from: Endpoint): void {
    this.#events.push({ type: "dropped", reason, peer: formatEndpoint(from) });
  }

  // Machine

  start(): void {}

  /** A device takes no packets. */
  handlePacket(from: Endpoint): void {
    this.drop("stream-unexpected", from);
  }

  handleTimeout(): void {}

  handleSendFailure(): void {}

  acceptsStream(from: Endpoint): boolean {
    if (this.#options.isAllowed?.(from.address) === false) {
      this.drop("address-not-allowed", from);
      return false;
    }
    return this.#options.serves();
  }

  handleStreamRequest(from: Endpoint, message: StreamMessage): StreamReply {
    if (message.type !== MessageType.user || message.payload[0] !== deviceMessageType) {
      this.drop("stream-unexpected", from);
      return noReply;
    }
    const later = ++this.#lastId;
    this.#askers.set(later, { from, key: this.codec.keyOf?.(message) });
    this.#events.push({ type: "request", id: later, from, body: message.payload });
    return { bytes: undefined, later };
  }

  handleStreamRequestError(from: Endpoint, reason: DropReason): StreamReply {
    this.drop(reason, from);
    return noReply;
  }

  streamPayload(id: number): Uint8Array | undefined {
    const request = this.#requests.get(id);
    if (request === undefined) return undefined;
    request.isConnected = true;
    const key = this.#options.keys[request.keyIndex];
    return this.codec.encodeStream({ type: MessageType.user, payload: request.body }, true, request.stream.to, key);
  }

  handleStreamReply(id: number, message: StreamMessage): void {
    if (message.type === MessageType.err) this.#tryNextKey(id);
    else this.#end(id, message.type === MessageType.user ? message.payload : undefined);
  }

  handleStreamEnd(id: number, reason?: StreamFailure): void {
    if (reason === "closed" || reason === "decrypt-failed") this.#tryNextKey(id);
    else this.#end(id, undefined);
  }

  pollTransmit(): boolean {
    return false;
  }

  pollStream(): StreamRequest | undefined {
    return this.#streams.shift();
  }

  pollStreamAnswer(): StreamAnswer | undefined {
    return this.#answers.shift();
  }

  pollEvent(): LinkEvent | undefined {
    return this.#events.shift();
  }

  nextDeadline(): number {
    return Number.POSITIVE_INFINITY;
  }

  latestDeadline(): number {
    return Number.POSITIVE_INFINITY;
  }

  /** A gateway that lacks the key sends an error, encrypted with its primary key. A device that lacks the key closes the stream. */
  #tryNextKey(id: number): void {
    const request = this.#requests.get(id);
    if (request && ++request.keyIndex < this.#options.keys.length) this.#streams.push(request.stream);
    else this.#end(id, undefined);
  }

  #end(id: number, body: Uint8Array | undefined): void {
    if (this.#requests.delete(id)) this.#events.push({ type: "reply", id, body });
  }
}
