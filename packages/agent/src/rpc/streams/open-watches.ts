/**
 * The watches of one RPC client: its open streams of the features' operations. Records are sent as fast as the client reads them. Until
 * then they wait in the node, which limits their number.
 */

import { setImmediate as nextTurn } from "node:timers/promises";
import type { MsgpackInput } from "@hearsay/wire";
import type { Shape } from "../../operations/shape.ts";
import type { Answer } from "../messages/answer.ts";
import { encode } from "../messages/messages.ts";
import type { BackpressureWriter } from "./backpressure-writer.ts";

/**
 * Watches per connection, and for all connections of a server. Each can buffer a thousand changes with up to 4 MiB of values.
 */
const MAX_WATCHES = 16;
const MAX_WATCHES_OF_ALL = 256;

/** How often to check whether a client that reads nothing is still connected: ms. A vanished client keeps its watches for this time. */
const STALL_CHECK_MS = 60_000;
/** Longest time of work for one watch before other tasks get a turn: ms. A watch may begin with thousands of keys. */
const SLICE_MS = 2;

/** The last record of a watch. */
const WATCH_DONE: MsgpackInput = { Done: true };

/** Number of open watches of the whole server. */
export interface WatchCount {
  open: number;
}

export class OpenWatches {
  readonly #writer: BackpressureWriter;
  readonly #count: WatchCount;
  readonly #watches = new Map<bigint, AbortController>();

  constructor(writer: BackpressureWriter, count: WatchCount) {
    this.#writer = writer;
    this.#count = count;
  }

  get size(): number {
    return this.#watches.size;
  }

  has(seq: bigint): boolean {
    return this.#watches.has(seq);
  }

  /** @param open starts the watch, which must end when the signal aborts. Its errors are passed to the caller. */
  async open<T>(
    seq: bigint,
    open: (signal: AbortSignal) => Promise<AsyncIterable<T>> | AsyncIterable<T>,
    record: Shape<unknown, T>,
  ): Promise<Answer> {
    if (this.#watches.size >= MAX_WATCHES) {
      return { error: `too many concurrent watches: ${MAX_WATCHES} are open on this connection` };
    }
    if (this.#count.open >= MAX_WATCHES_OF_ALL) {
      return { error: `too many concurrent watches: ${MAX_WATCHES_OF_ALL} are open on this agent` };
    }
    const controller = new AbortController();
    this.#watches.set(seq, controller);
    this.#count.open++;
    try {
      const items = await open(controller.signal);
      return { after: () => void this.#pump(seq, controller, items, record) };
    } catch (error) {
      this.#end(seq, controller);
      throw error;
    }
  }

  /** Never rejects. */
  async #pump<T>(
    seq: bigint,
    controller: AbortController,
    items: AsyncIterable<T>,
    record: Shape<unknown, T>,
  ): Promise<void> {
    const { signal } = controller;
    let sliceBegan = performance.now();
    try {
      for await (const item of items) {
        if (!(await this.#send(seq, signal, record.write(item)))) return;
        if (performance.now() - sliceBegan < SLICE_MS) continue;
        await nextTurn();
        sliceBegan = performance.now();
      }
      await this.#send(seq, signal, WATCH_DONE);
    } catch {
      // The node has ended the watch: send the last record.
      await this.#send(seq, signal, WATCH_DONE);
    } finally {
      this.#end(seq, controller);
    }
  }

  /** False if the watch has ended or the client is gone. */
  async #send(seq: bigint, signal: AbortSignal, body: MsgpackInput): Promise<boolean> {
    const record = { header: encode({ Error: "", Seq: seq }), body: encode(body) };
    // Slow clients are not disconnected: they only lose changes. The loop ends when the connection closes.
    while (!signal.aborted && !this.#writer.closed) {
      // Other queries and watches of this connection also wait for space in the socket, so retry until this record is written.
      if (this.#writer.record(record)) return true;
      await this.#writer.waitForSpace(STALL_CHECK_MS);
    }
    return false;
  }

  /** Ends the watch with this sequence number, if it exists, without sending a last record. */
  stop(seq: bigint): void {
    const controller = this.#watches.get(seq);
    if (controller !== undefined) this.#end(seq, controller);
  }

  /** Call this when the client has disconnected. */
  clear(): void {
    for (const seq of this.#watches.keys()) this.stop(seq);
  }

  #end(seq: bigint, controller: AbortController): void {
    controller.abort();
    if (this.#watches.get(seq) !== controller) return;
    this.#watches.delete(seq);
    this.#count.open--;
  }
}
