/**
 * Model of a stream that stays open, so that one node notices when the process of another ends (`StreamRequest` of kind
 * `watch`). The host of an ended process closes the stream. Before a planned stop, the process writes its stop notice on it.
 * A host that is down, a partition and a cut link are silence. A suspended process keeps its streams.
 */
import type { Machine, StreamRequest } from "@hearsay/core";
import { Connection, type StreamsHost } from "./connection.ts";
import type { SimNode } from "./sim-node.ts";

/**
 * Interval at which bytes that did not get through are sent again, and at which TCP keep-alive asks a silent host: ms. A host
 * that has restarted answers with a reset.
 */
const keepAliveMs = 30_000;

export class WatchStream<M extends Machine<E>, E> extends Connection<M, E> {
  readonly #onConnected: (to: SimNode<M, E>) => void;
  /** The node at the other end, once connected. */
  #to: SimNode<M, E> | undefined;
  /** Whether the peer's machine has agreed to keep the stream open. */
  #isHeld = false;
  /** Whether the stream has ended, though this end may not know it yet. */
  #isEnding = false;

  /** @param onConnected the stream is open: `endByPeer` must be called when the process at the other end ends. */
  constructor(
    host: StreamsHost<M, E>,
    from: SimNode<M, E>,
    request: StreamRequest,
    onConnected: (to: SimNode<M, E>) => void,
  ) {
    super(host, from, request);
    this.#onConnected = onConnected;
  }

  get id(): number {
    return this.request.id;
  }

  /**
   * The process at the other end has ended, or a firewall resets the stream. `notice`: what the process wrote before on streams
   * that it held.
   */
  endByPeer(notice?: Uint8Array): void {
    if (this.#to !== undefined) this.#end(this.#to, this.#isHeld ? notice : undefined);
  }

  /** One of the hosts has another address: TCP keep-alive gets no answer. */
  lose(): void {
    if (this.#to === undefined || this.#isEnding) return;
    this.#isEnding = true;
    this.after(keepAliveMs, () => this.end("closed"));
  }

  protected override send(to: SimNode<M, E>, payload: Uint8Array): void {
    this.#to = to;
    if (!to.alive || this.isReset(to)) {
      this.#end(to, undefined);
      return;
    }
    this.#onConnected(to);
    this.count(this.from, to, payload.length);
    this.#transmit(to, to.generation, payload);
  }

  #transmit(to: SimNode<M, E>, generation: number, payload: Uint8Array): void {
    const delay = this.delay(this.from, to, payload.length);
    if (delay === Number.POSITIVE_INFINITY) this.after(keepAliveMs, () => this.#transmit(to, generation, payload));
    else this.host.at(this.now + delay, () => this.#arrive(to, generation, payload));
  }

  #arrive(to: SimNode<M, E>, generation: number, payload: Uint8Array): void {
    if (this.#isEnding || to.generation !== generation) return;
    const until = Math.max(to.stalledUntil, to.blockedUntil);
    if (until > this.now) {
      this.host.at(until, () => this.#arrive(to, generation, payload));
      return;
    }
    const { bytes, hold } = this.accept(to, payload);
    this.#isHeld = hold === true && bytes === undefined;
    if (!this.#isHeld) this.#end(to, bytes);
  }

  /** The other end closes the stream, after it wrote `last` if that is given. */
  #end(to: SimNode<M, E>, last: Uint8Array | undefined): void {
    if (this.#isEnding || !this.isOpen) return;
    this.#isEnding = true;
    if (last !== undefined) this.count(to, this.from, last.length);
    this.#report(to, last);
  }

  #report(to: SimNode<M, E>, last: Uint8Array | undefined): void {
    const delay = to.hostUp ? this.delay(to, this.from, last?.length ?? 0) : Number.POSITIVE_INFINITY;
    if (delay === Number.POSITIVE_INFINITY) this.after(keepAliveMs, () => this.#report(to, last));
    else this.after(delay, () => this.whenFree(this.from, () => this.answered(last)));
  }
}
