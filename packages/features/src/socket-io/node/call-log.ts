/** The latest calls of one server, for the servers that have missed them. */

import { Fifo } from "@hearsay/core";

/** Longest time for which a call is kept: ms. */
export const KEEP_MS = 600_000;
/** Bytes that each call counts in addition to its text. */
export const ENTRY_COST_BYTES = 192;
/** Bytes that each room of a call counts, except the first. */
const KEY_COST_BYTES = 64;

export interface LoggedCall {
  readonly seq: number;
  /** When the call was made, by this server's clock: ms. */
  readonly at: number;
  readonly text: string;
  /** The names of the servers that the call was routed to. Undefined: all. */
  readonly to?: readonly string[] | undefined;
  /** With routing: the keys of the rooms that select the clients, and of the rooms that a `socketsJoin` adds. */
  readonly keys?: readonly string[] | undefined;
  readonly joins?: readonly string[] | undefined;
}

function bytesOf({ text, keys, joins }: LoggedCall): number {
  return text.length + ENTRY_COST_BYTES + KEY_COST_BYTES * ((keys?.length ?? 1) - 1 + (joins?.length ?? 0));
}

export class CallLog {
  maxBytes: number;
  /** The size of all calls so far, the dropped ones included. */
  totalBytes = 0;
  /** The last call that was dropped. */
  droppedSeq = 0;
  droppedAt = 0;
  readonly #calls = new Fifo<LoggedCall>();
  #bytes = 0;

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
  }

  add(call: LoggedCall): void {
    this.#calls.push(call);
    this.#bytes += bytesOf(call);
    this.totalBytes += bytesOf(call);
    this.trim(call.at);
  }

  after(seq: number): LoggedCall[] {
    return this.#calls.after((call) => call.seq <= seq);
  }

  trim(now: number): void {
    for (let call = this.#calls.first; call; call = this.#calls.first) {
      if (this.#bytes <= this.maxBytes && call.at > now - KEEP_MS) break;
      this.#bytes -= bytesOf(call);
      this.droppedSeq = call.seq;
      this.droppedAt = call.at;
      this.#calls.shift();
    }
  }
}
