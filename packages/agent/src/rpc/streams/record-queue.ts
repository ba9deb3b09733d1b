/**
 * Queue of records for one stream of an RPC client. When the client reads too slowly, the queue fills up and further records
 * are dropped. Other clients are not delayed.
 */

/** Records in the queue of a stream, as in Serf. */
const MAX_RECORDS = 512;

/** Bytes in all queues of a connection together. A single record may be longer. */
const MAX_WAITING_BYTES = 4 * 1024 * 1024;

/** Counts the bytes in the queues of a connection. */
export class WaitingBytes {
  #held = 0;

  /** Reserves bytes. False if that would exceed the limit. */
  take(bytes: number): boolean {
    if (this.#held > 0 && this.#held + bytes > MAX_WAITING_BYTES) return false;
    this.#held += bytes;
    return true;
  }

  give(bytes: number): void {
    this.#held -= bytes;
  }
}

/** A header for this stream, and a body that other streams may share. */
export interface QueuedRecord {
  readonly header: Uint8Array;
  readonly body: Uint8Array;
}

export class RecordQueue {
  readonly #waiting: QueuedRecord[] = [];
  readonly #send: (record: QueuedRecord) => boolean;
  readonly #onOverflow: () => void;
  readonly #bytes: WaitingBytes;
  #overflowing = false;

  /**
   * @param send writes a record, or returns false at once if the connection accepts no more at the moment
   * @param onOverflow called for the first dropped record, and again only after the queue has been empty
   */
  constructor(send: (record: QueuedRecord) => boolean, bytes: WaitingBytes, onOverflow: () => void) {
    this.#send = send;
    this.#bytes = bytes;
    this.#onOverflow = onOverflow;
  }

  /** Adds a record. False if it is dropped. */
  offer(record: QueuedRecord): boolean {
    if (this.#waiting.length >= MAX_RECORDS || !this.#bytes.take(sizeOf(record))) {
      const first = !this.#overflowing;
      // Set before the call: the callback logs a line, which may itself become a record of this queue.
      this.#overflowing = true;
      if (first) this.#onOverflow();
      return false;
    }
    this.#waiting.push(record);
    this.flush();
    return true;
  }

  /** Call this when the connection accepts bytes again. */
  flush(): void {
    let sent = 0;
    while (sent < this.#waiting.length && this.#send(this.#waiting[sent]!)) sent++;
    for (const record of this.#waiting.splice(0, sent)) this.#bytes.give(sizeOf(record));
    if (this.#waiting.length === 0) this.#overflowing = false;
  }

  /** Drops all waiting records. */
  clear(): void {
    for (const record of this.#waiting.splice(0)) this.#bytes.give(sizeOf(record));
  }
}

function sizeOf({ header, body }: QueuedRecord): number {
  return header.length + body.length;
}
