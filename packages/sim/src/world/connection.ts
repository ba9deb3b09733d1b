/**
 * Model of one TCP connection between two nodes, for an exchange of a request and a reply. Connecting takes one round trip,
 * and each message begins in slow start. An address without a process refuses the connection. A host that is down or cut off does not
 * answer, nor does one whose listen queue is full: the SYN is repeated until the request times out.
 */
import {
  type Endpoint,
  type Machine,
  replyTimeoutMs,
  type StreamFailure,
  type StreamMessage,
  StreamProgress,
  type StreamReply,
  type StreamRequest,
  streamStepBytes,
} from "@hearsay/core";
import { CongestionWindow, type Segment } from "./congestion-window.ts";
import type { TrafficListener } from "./digest.ts";
import { type Network, segmentBytes } from "./network.ts";
import type { Ledger, SimNode } from "./sim-node.ts";

export interface StreamsHost<M extends Machine<E>, E> {
  now(): number;
  readonly network: Network;
  readonly traffic: TrafficListener | undefined;
  readonly ledger: Ledger;
  find(to: Endpoint): SimNode<M, E> | undefined;
  at(time: number, run: () => void): void;
  run<T>(node: SimNode<M, E>, command: (machine: M, now: number) => T): T;
  /** Calls `onAnswer` with the reply that the machine has announced by `StreamReply.later`. */
  whenAnswered(node: SimNode<M, E>, id: number, onAnswer: (bytes: Uint8Array | undefined) => void): void;
}

/** Source port of connections: never a port on which a node listens. */
const ephemeralPort = 50_000;
/** Time until a lost SYN is repeated, as in Linux (RFC 6298, section 2.1): ms. It doubles with each loss. */
const synTimeoutMs = 1000;
/** Interval at which a transfer repeats a segment over a cut link: ms. */
const resendMs = 1000;

export class Connection<M extends Machine<E>, E> {
  protected readonly host: StreamsHost<M, E>;
  protected readonly from: SimNode<M, E>;
  protected readonly request: StreamRequest;
  readonly #generation: number;
  /** Only a transfer has it. */
  readonly #progress: StreamProgress | undefined;
  /** When the open connection times out: world ms. */
  #deadline = 0;
  #connecting = true;
  #settled = false;

  constructor(host: StreamsHost<M, E>, from: SimNode<M, E>, request: StreamRequest) {
    this.host = host;
    this.from = from;
    this.request = request;
    this.#generation = from.generation;
    this.#progress = request.isTransfer && new StreamProgress();
  }

  /** The address from which the other end sees the connection come. */
  get source(): Endpoint {
    return { address: this.from.endpoint.address, port: ephemeralPort };
  }

  /** Whether the exchange goes on, and the process that requested it still runs. */
  get isOpen(): boolean {
    return !this.#settled && this.from.alive && this.from.generation === this.#generation;
  }

  /** Closes the connection without a report to the machine that requested it. */
  close(): void {
    this.#settled = true;
  }

  connect(): void {
    const start = this.now;
    this.#giveUpAt(start + this.request.timeoutMs, () => this.#connecting);
    if (this.from.resetsFrom) {
      this.after(0, () => this.end("refused"));
      return;
    }
    const to = this.host.find(this.request.to);
    // No node has ever had this address: the connection times out, as with a host that is down.
    if (to !== undefined) this.#sendSyn(to, synTimeoutMs);
  }

  /** One attempt at the handshake. The next one follows after `retryMs`, unless the host has answered. */
  #sendSyn(to: SimNode<M, E>, retryMs: number): void {
    const { network } = this.host;
    const retryAt = this.now + retryMs;
    const retry = () => this.after(retryAt - this.now, () => this.#sendSyn(to, 2 * retryMs));
    const there = network.segmentDelay(this.from, to, this.now);
    if (there === Number.POSITIVE_INFINITY) retry();
    this.after(there, () => {
      const back = to.hostUp ? network.segmentDelay(to, this.from, this.now) : Number.POSITIVE_INFINITY;
      if (back === Number.POSITIVE_INFINITY) retry();
      else if (!to.alive || to.resetsInto) this.after(back, () => this.end("refused"));
      else if (!to.takesConnection(this.now)) retry();
      else this.after(back, () => this.whenFree(this.from, () => this.#write(to)));
    });
  }

  #write(to: SimNode<M, E>): void {
    this.#connecting = false;
    const { id } = this.request;
    const payload = this.host.run(this.from, (machine, now) => machine.streamPayload(id, now));
    if (payload === undefined) this.close();
    else this.send(to, payload);
  }

  /** Whether a firewall answers this connection with resets. */
  protected isReset(to: SimNode<M, E>): boolean {
    return this.from.resetsFrom || to.resetsInto;
  }

  /** Writes the request on the open connection. */
  protected send(to: SimNode<M, E>, payload: Uint8Array): void {
    const { timeoutMs, kind } = this.request;
    // A ping has one timeout for connecting, writing and the reply: `#connecting` stays true, so that the first timer
    // still counts.
    if (kind === "ping") this.#connecting = true;
    else this.#setDeadline(timeoutMs);
    this.count(this.from, to, payload.length);
    const { generation } = to;
    const delay = this.delay(this.from, to, payload.length);
    if (delay === Number.POSITIVE_INFINITY) return;
    this.host.at(this.now + delay, () => {
      this.#transfer(this.from, to, payload.length, () => {
        if (this.#progress && payload.length > streamStepBytes)
          this.#setDeadline(replyTimeoutMs(payload.length, timeoutMs));
        this.#arrive(to, generation, payload);
      });
    });
  }

  /** Calls `done` when the bytes have passed the congestion window and the slow links of their path, unless the exchange ends before. */
  #transfer(from: SimNode<M, E>, to: SimNode<M, E>, bytes: number, done: () => void): void {
    const window = new CongestionWindow(this.host.network, from, to);
    let rest = bytes;
    let lastLeavesAt = 0;
    const sendRest = () => {
      const segment = rest > 0 && window.send(rest, this.now);
      const length = segment ? segment.length : rest;
      rest -= length;
      from.exchanged.streamBytesSent += length;
      to.exchanged.streamBytesReceived += length;
      if (segment) this.after(segment.nextAt - this.now, () => onSegment(segment));
      else this.#notBefore(lastLeavesAt, done);
    };
    const onSegment = (segment: Segment): void => {
      if (this.#progress && !(from.alive && to.alive)) return;
      if (this.#progress && !this.host.network.open(from, to))
        return void this.after(resendMs, () => onSegment(segment));
      lastLeavesAt = Math.max(lastLeavesAt, segment.leavesAt);
      if (this.#progress) this.#notBefore(lastLeavesAt, () => this.#addProgress(segment.length));
      sendRest();
    };
    sendRest();
  }

  #addProgress(bytes: number): void {
    if (!this.#progress?.add(bytes)) return;
    this.#setDeadline(this.request.timeoutMs);
    this.request.onProgress?.();
  }

  /** Runs the function at once if the time has come. Otherwise runs it at that time, unless the exchange has ended by then. */
  #notBefore(time: number, run: () => void): void {
    if (time <= this.now) run();
    else this.host.at(time, () => this.isOpen && run());
  }

  /** Delivers the written bytes, even if the sender has ended meanwhile. */
  #arrive(to: SimNode<M, E>, generation: number, payload: Uint8Array): void {
    if (!to.alive || to.generation !== generation || this.isReset(to)) {
      // The process at the other end has ended. Its host closes the connection, unless the host is down too.
      if (to.hostUp) this.after(this.delay(to, this.from, 0), () => this.end("closed"));
      return;
    }
    const until = Math.max(to.stalledUntil, to.blockedUntil);
    if (until > this.now) this.host.at(until, () => this.#arrive(to, generation, payload));
    else this.#serve(to, payload);
  }

  #serve(to: SimNode<M, E>, payload: Uint8Array): void {
    const { bytes, later } = this.accept(to, payload);
    if (!this.request.reply) this.end(undefined);
    else if (later === undefined) this.#answer(to, bytes);
    else this.host.whenAnswered(to, later, (answer) => this.isOpen && this.#answer(to, answer));
  }

  #answer(to: SimNode<M, E>, answer: Uint8Array | undefined): void {
    const bytes = answer?.length ?? 0;
    this.count(to, this.from, bytes);
    this.after(this.delay(to, this.from, bytes), () => {
      this.#transfer(to, this.from, bytes, () => this.whenFree(this.from, () => this.answered(answer)));
    });
  }

  /** Passes the request to the machine at the other end. */
  protected accept(to: SimNode<M, E>, payload: Uint8Array): StreamReply {
    const { source } = this;
    return this.host.run(to, (machine, now) => {
      if (machine.acceptsStream?.(source, now) === false) return { bytes: undefined };
      const message = read(machine, payload, true, source);
      return isError(message)
        ? machine.handleStreamRequestError(source, message.error, now)
        : machine.handleStreamRequest(source, message, now);
    });
  }

  /** The peer has closed the connection, after it wrote `answer` if that is given. */
  protected answered(answer: Uint8Array | undefined): void {
    const message = answer === undefined ? undefined : read(this.from.machine, answer, false, this.request.to);
    if (message === undefined) this.end("closed");
    else if (isError(message)) this.end(message.error);
    else if (this.#settle()) {
      this.host.run(this.from, (machine, now) => machine.handleStreamReply(this.request.id, message, now));
    }
  }

  protected end(reason: StreamFailure | undefined): void {
    this.whenFree(this.from, () => {
      if (!this.#settle()) return;
      this.host.run(this.from, (machine, now) => machine.handleStreamEnd(this.request.id, reason, now));
    });
  }

  /** Marks the request as finished. False when it was finished before, or when the process that made it has ended. */
  #settle(): boolean {
    if (!this.isOpen) return false;
    this.#settled = true;
    return true;
  }

  #setDeadline(ms: number): void {
    const deadline = this.now + ms;
    this.#deadline = deadline;
    this.#giveUpAt(deadline, () => this.#deadline === deadline);
  }

  #giveUpAt(time: number, stillCounts: () => boolean): void {
    this.host.at(time, () => {
      if (stillCounts()) this.end("timeout");
    });
  }

  /** Runs the function now, or as soon as the process is neither stalled nor blocked; never if the process has ended. */
  protected whenFree(node: SimNode<M, E>, run: () => void): void {
    if (this.#settled || !node.alive) return;
    const until = Math.max(node.stalledUntil, node.blockedUntil);
    if (until > this.now) this.host.at(until, () => this.whenFree(node, run));
    else run();
  }

  /** Runs the function after a delay, unless the exchange has ended by then. Never if the delay is infinite. */
  protected after(delayMs: number, run: () => void): void {
    if (delayMs === Number.POSITIVE_INFINITY) return;
    this.host.at(this.now + delayMs, () => {
      if (this.isOpen) run();
    });
  }

  protected delay(from: SimNode<M, E>, to: SimNode<M, E>, bytes: number): number {
    return this.host.network.streamDelay(from, to, bytes, this.now, bytes > segmentBytes);
  }

  protected count(from: SimNode<M, E>, to: SimNode<M, E>, bytes: number): void {
    this.host.ledger.streamSent(from.index, bytes);
    this.host.traffic?.stream(this.now, from.index, to.index, bytes);
  }

  protected get now(): number {
    return this.host.now();
  }
}

function read(machine: Machine<unknown>, bytes: Uint8Array, acceptor: boolean, from: Endpoint) {
  const reader = machine.codec.streamReader(acceptor, from);
  return reader.push(bytes) ?? reader.end();
}

type Read = ReturnType<typeof read>;

function isError(message: Read): message is Exclude<Read, StreamMessage> {
  return !("type" in message);
}
