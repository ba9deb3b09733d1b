/** A protocol machine and a codec for tests of the driver: they record all calls and do what the test sets. */

import type {
  Codec,
  DropReason,
  Endpoint,
  Machine,
  StreamError,
  StreamFailure,
  StreamMessage,
  StreamReader,
  StreamReply,
  StreamRequest,
  Transmit,
} from "@hearsay/core";

/** Streams carry a length byte and that many bytes, as a user message. */
export class FakeCodec implements Codec {
  readonly maxPacketBytes = 2048;
  readonly scratch = new Uint8Array(2048);
  packetOverhead = () => 0;
  encode = (): Uint8Array => new Uint8Array();
  encodeInto = (): number => 0;
  sealPacket = (): void => {};
  openPacket = (): void => {};

  encodeStream(message: StreamMessage): Uint8Array {
    if (message.type !== 8) throw new Error("user messages only");
    return Uint8Array.of(message.payload.length, ...message.payload);
  }

  streamReader(): StreamReader {
    const bytes: number[] = [];
    let result: StreamMessage | StreamError | undefined;
    return {
      push(chunk) {
        bytes.push(...chunk);
        if (bytes[0] === 255) result ??= { error: "unknown-type" };
        else if (bytes.length > bytes[0]!)
          result ??= { type: 8, payload: Uint8Array.from(bytes.slice(1, 1 + bytes[0]!)) };
        return result;
      },
      end: () => result ?? { error: bytes.length === 0 ? "empty" : "stream-truncated" },
    };
  }
}

export type FakeEvent = { readonly type: string };

export class FakeMachine implements Machine<FakeEvent> {
  readonly codec = new FakeCodec();
  /** Names of the called methods, in order. */
  readonly calls: string[] = [];
  readonly packets: { from: Endpoint; bytes: Uint8Array; now: number }[] = [];
  readonly requests: StreamMessage[] = [];
  readonly requestErrors: DropReason[] = [];
  readonly replies: { id: number; message: StreamMessage }[] = [];
  readonly ends: { id: number; reason: StreamFailure | undefined }[] = [];
  readonly sendFailures: Endpoint[] = [];
  readonly timeouts: number[] = [];

  /** Packets and streams that the machine will request. */
  readonly toSend: { to: Endpoint; bytes: Uint8Array }[] = [];
  readonly toDial: StreamRequest[] = [];
  /** Ids of `watch` streams that the machine will close. */
  readonly toClose: number[] = [];
  readonly events: FakeEvent[] = [];
  deadline = Infinity;
  /** Difference between the deadline and the latest time: ms. */
  slackMs = 0;
  payload: Uint8Array | undefined = Uint8Array.of(1, 42);
  answer: Uint8Array | undefined = undefined;
  /** Whether accepted streams are held. */
  hold = false;
  notice: Uint8Array | undefined = undefined;
  onPacket: ((from: Endpoint, bytes: Uint8Array) => void) | undefined;
  onTimeout: ((now: number) => void) | undefined;

  start(): void {
    this.calls.push("start");
  }
  handlePacket(from: Endpoint, bytes: Uint8Array, now: number): void {
    this.calls.push("packet");
    this.packets.push({ from: { address: from.address, port: from.port }, bytes: bytes.slice(), now });
    this.onPacket?.(from, bytes);
  }
  handleTimeout(now: number): void {
    this.calls.push("timeout");
    this.timeouts.push(now);
    if (this.deadline <= now) this.deadline = Infinity;
    this.onTimeout?.(now);
  }
  handleSendFailure(to: Endpoint): void {
    this.sendFailures.push(to);
  }
  handleStreamRequest(_from: Endpoint, message: StreamMessage): StreamReply {
    this.requests.push(message);
    return this.hold ? { bytes: this.answer, hold: true } : { bytes: this.answer };
  }
  handleStreamRequestError(_from: Endpoint, reason: DropReason): StreamReply {
    this.requestErrors.push(reason);
    return { bytes: undefined };
  }
  streamPayload(id: number): Uint8Array | undefined {
    this.calls.push(`payload ${id}`);
    return this.payload;
  }
  handleStreamReply(id: number, message: StreamMessage): void {
    this.replies.push({ id, message });
  }
  handleStreamEnd(id: number, reason: StreamFailure | undefined): void {
    this.ends.push({ id, reason });
  }
  pollTransmit(out: Transmit): boolean {
    const next = this.toSend.shift();
    if (!next) return false;
    out.buffer.set(next.bytes);
    out.length = next.bytes.length;
    out.to = next.to;
    return true;
  }
  pollStream(): StreamRequest | undefined {
    return this.toDial.shift();
  }
  pollStreamClose(): number | undefined {
    return this.toClose.shift();
  }
  stopNotice(): Uint8Array | undefined {
    this.calls.push("stop");
    return this.notice;
  }
  pollEvent(): FakeEvent | undefined {
    return this.events.shift();
  }
  nextDeadline(): number {
    return this.deadline;
  }
  latestDeadline(): number {
    return this.deadline + this.slackMs;
  }
  latestDeadlineAlone(): number {
    return this.deadline + this.slackMs;
  }
}

/** The real timer, even while a test has replaced the global ones. */
const { setTimeout: startTimer } = globalThis;
/**
 * Much longer than any step takes on a busy host, and shorter than the time limit of the test runner, whose message would not
 * name the condition.
 */
const hangMs = 240_000;

/** Waits until `condition` holds. Rejects if it never does, with `what` in the message. For real sockets only. */
export async function until(condition: () => boolean, what = "condition"): Promise<void> {
  const end = performance.now() + hangMs;
  while (!condition()) {
    if (performance.now() > end) throw new Error(`timed out waiting for ${what}`);
    await new Promise((resolve) => startTimer(resolve, 2));
  }
}

const isDiskBusy = () => process.getActiveResourcesInfo().some((name) => /^(FSReq|CloseReq)/.test(name));

/**
 * Lets sockets deliver what has been written to them in this process, and lets file operations end. Otherwise a test in virtual
 * time would depend on the speed of the disk.
 */
export async function turns(): Promise<void> {
  for (let i = 0; i < 5; i++) {
    await new Promise((resolve) => setImmediate(resolve));
    if (isDiskBusy()) await until(() => !isDiskBusy(), "the disk");
  }
}
