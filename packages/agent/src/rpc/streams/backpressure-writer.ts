/**
 * Writes to one RPC client with backpressure. Answers are written at once, as in Serf. Stream records are written only while
 * few bytes are waiting in the socket; the others stay in bounded queues. Callers can wait here until the socket accepts more.
 */
import type { Duplex } from "node:stream";
import type { QueuedRecord } from "./record-queue.ts";

/** Stream records stay in their queues while more bytes than this are waiting in the socket. An answer waits behind these bytes. */
const RECORD_ROOM_BYTES = 64 * 1024;
/** The next request is not started while more bytes than this are waiting in the socket. It bounds the memory for a client that does not read. */
const ANSWER_ROOM_BYTES = 1024 * 1024;

export class BackpressureWriter {
  readonly #socket: Duplex;
  #waiting: (() => void)[] = [];

  constructor(socket: Duplex) {
    this.#socket = socket;
    const wake = () => {
      for (const resolve of this.#waiting.splice(0)) resolve();
    };
    socket.on("drain", wake).on("close", wake);
  }

  get closed(): boolean {
    return this.#socket.destroyed;
  }

  answer(bytes: Uint8Array): void {
    if (!this.closed) this.#socket.write(bytes);
  }

  /** Writes a record. False if the connection is closed or has too many bytes waiting. */
  record({ header, body }: QueuedRecord): boolean {
    if (this.closed || this.#socket.writableLength > RECORD_ROOM_BYTES) return false;
    // The body may be shared with other clients, so it is written separately. Corking sends both in one packet.
    this.#socket.cork();
    this.#socket.write(header);
    this.#socket.write(body);
    this.#socket.uncork();
    return true;
  }

  /** Resolves to true when `record` would succeed, to false when the connection closes or accepts nothing for `ms`. */
  async waitForSpace(ms: number): Promise<boolean> {
    const until = performance.now() + ms;
    while (!this.closed && this.#socket.writableLength > RECORD_ROOM_BYTES) {
      if (!(await this.#wake(until - performance.now()))) return false;
    }
    return !this.closed;
  }

  /** Resolves when the next request can start, or the connection is closed. */
  async drained(): Promise<void> {
    while (!this.closed && this.#socket.writableLength > ANSWER_ROOM_BYTES) await this.#wake();
  }

  /** Resolves to true when the socket drains or closes, to false after `ms`. */
  #wake(ms?: number): Promise<boolean> {
    return new Promise((resolve) => {
      const wake = () => {
        clearTimeout(timer);
        resolve(true);
      };
      const timer =
        ms === undefined
          ? undefined
          : setTimeout(() => {
              this.#waiting = this.#waiting.filter((one) => one !== wake);
              resolve(false);
            }, ms);
      this.#waiting.push(wake);
    });
  }
}
