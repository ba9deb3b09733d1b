/** The latest calls of one server, for the servers that have missed them. */

/** Longest time for which a call is kept: ms. */
export const KEEP_MS = 600_000;
/** Bytes that each call counts in addition to its text. */
const ENTRY_COST_BYTES = 192;

export interface LoggedCall {
  readonly seq: number;
  /** When the call was made, by this server's clock: ms. */
  readonly at: number;
  readonly text: string;
  /** The names of the servers that the call was routed to. Undefined: all. */
  readonly to?: readonly string[] | undefined;
}

export class CallLog {
  maxBytes: number;
  /** The size of all calls so far, the dropped ones included. */
  totalBytes = 0;
  /** The last call that was dropped. */
  droppedSeq = 0;
  droppedAt = 0;
  #calls: (LoggedCall | undefined)[] = [];
  #first = 0;
  #bytes = 0;

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
  }

  add(call: LoggedCall): void {
    this.#calls.push(call);
    this.#bytes += call.text.length + ENTRY_COST_BYTES;
    this.totalBytes += call.text.length + ENTRY_COST_BYTES;
    this.trim(call.at);
  }

  after(seq: number): LoggedCall[] {
    const start = this.#calls.findLastIndex((call) => call === undefined || call.seq <= seq) + 1;
    return this.#calls.slice(start) as LoggedCall[];
  }

  trim(now: number): void {
    for (let call = this.#calls[this.#first]; call; call = this.#calls[this.#first]) {
      if (this.#bytes <= this.maxBytes && call.at > now - KEEP_MS) break;
      this.#bytes -= call.text.length + ENTRY_COST_BYTES;
      this.droppedSeq = call.seq;
      this.droppedAt = call.at;
      this.#calls[this.#first++] = undefined;
    }
    if (this.#first * 2 <= this.#calls.length) return;
    this.#calls = this.#calls.slice(this.#first);
    this.#first = 0;
  }
}
