/**
 * The protocol machine of a device while it is awake: requests to gateways and other devices, and their requests to this one. A stream
 * carries one request and its reply, as user messages of memberlist, so encryption and labels are those of the pool. The device is no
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
  /** Undefined: all addresses are allowed. */
  readonly isAllowed: ((address: string) => boolean) | undefined;
  /** Whether this device answers others. */
  serves(): boolean;
}

const noReply: StreamReply = { bytes: undefined };

export class DeviceLink implements Machine<LinkEvent> {
  readonly codec: Codec;
  /** Number of refused messages by reason. */
  readonly drops: Record<string, number> = {};
  readonly #options: LinkOptions;
  readonly #requests = new Map<number, { readonly to: Endpoint; readonly body: Uint8Array; isConnected: boolean }>();
  readonly #streams = new Fifo<StreamRequest>();
  readonly #events = new Fifo<LinkEvent>();
  /** Senders of the requests that wait for an answer. */
  readonly #askers = new Map<number, Endpoint>();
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
    this.#requests.set(id, { to, body, isConnected: false });
    this.#streams.push({ id, kind: "user", to, timeoutMs, reply: true });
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
    const to = this.#askers.get(id);
    this.#askers.delete(id);
    const bytes = body && this.codec.encodeStream({ type: MessageType.user, payload: body, bulk }, false, to);
    this.#answers.push({ id, bytes, onEnd });
  }

  /** Counts a message that was refused. */
  drop(reason: DropReason | "extension-malformed", from: Endpoint): void {
    this.drops[reason] = (this.drops[reason] ?? 0) + 1;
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
    this.#askers.set(later, from);
    this.#events.push({ type: "request", id: later, from, body: message.payload });
    return { bytes: undefined, later };
  }

  handleStreamRequestError(from: Endpoint, reason: DropReason): StreamReply {
    this.drop(reason, from);
    return noReply;
  }

  streamPayload(id: number): Uint8Array | undefined {
    const request = this.#requests.get(id);
    if (request) request.isConnected = true;
    return request && this.codec.encodeStream({ type: MessageType.user, payload: request.body }, true, request.to);
  }

  handleStreamReply(id: number, message: StreamMessage): void {
    this.#end(id, message.type === MessageType.user ? message.payload : undefined);
  }

  handleStreamEnd(id: number): void {
    this.#end(id, undefined);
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

  #end(id: number, body: Uint8Array | undefined): void {
    if (this.#requests.delete(id)) this.#events.push({ type: "reply", id, body });
  }
}
