/**
 * The streams of one RPC client: events, the log, and the queries that it may answer. Each stream has its own queue. All queues
 * of a connection share one limit in bytes.
 */
import type { IncomingQuery } from "@hearsay/node/api/serf-api";
import type { AgentEvent } from "../../agent-event.ts";
import { type LogLevel, passes } from "../../log/level.ts";
import type { LogLine, LogRingBuffer } from "../../log/log-ring-buffer.ts";
import { queryBody } from "../messages/event-messages.ts";
import { type EncodedBody, encode } from "../messages/messages.ts";
import type { BackpressureWriter } from "./backpressure-writer.ts";
import type { EventFilter } from "./event-filter.ts";
import { PendingQueries } from "./pending-queries.ts";
import { RecordQueue, WaitingBytes } from "./record-queue.ts";

/** Streams per connection. Serf has no limit. */
export const MAX_STREAMS = 64;

export class ClientStreams {
  readonly pending = new PendingQueries();
  readonly #writer: BackpressureWriter;
  readonly #onOverflow: (what: string) => void;
  readonly #bytes = new WaitingBytes();
  readonly #streams = new Map<bigint, { readonly filter: EventFilter; readonly queue: RecordQueue }>();
  #monitor: { readonly seq: bigint; readonly queue: RecordQueue; readonly end: () => void } | undefined;

  /** @param onOverflow called with the kind of a stream that loses records because the client reads too slowly */
  constructor(writer: BackpressureWriter, onOverflow: (what: string) => void) {
    this.#writer = writer;
    this.#onOverflow = onOverflow;
  }

  get size(): number {
    return this.#streams.size;
  }

  has(seq: bigint): boolean {
    return this.#streams.has(seq);
  }

  open(seq: bigint, filter: EventFilter): void {
    this.#streams.set(seq, { filter, queue: this.#newQueue("stream") });
  }

  get hasMonitor(): boolean {
    return this.#monitor !== undefined;
  }

  /** Sends the log history first, then each new line. */
  openMonitor(seq: bigint, threshold: LogLevel, logBuffer: LogRingBuffer): void {
    const queue = this.#newQueue("monitor");
    const offer = (line: LogLine) => {
      if (passes(line.level, threshold)) queue.offer({ header: header(seq), body: encode({ Log: line.text }) });
    };
    for (const line of logBuffer.history()) offer(line);
    this.#monitor = { seq, queue, end: logBuffer.follow(offer) };
  }

  /** Ends the stream and the monitor with this sequence number, if they exist. */
  stop(seq: bigint): void {
    this.#streams.get(seq)?.queue.clear();
    this.#streams.delete(seq);
    if (this.#monitor?.seq !== seq) return;
    this.#monitor.end();
    this.#monitor.queue.clear();
    this.#monitor = undefined;
  }

  clear(): void {
    if (this.#monitor !== undefined) this.stop(this.#monitor.seq);
    for (const seq of this.#streams.keys()) this.stop(seq);
    this.pending.clear();
  }

  /** Call this when the connection accepts bytes again. */
  flush(): void {
    for (const { queue } of this.#streams.values()) queue.flush();
    this.#monitor?.queue.flush();
  }

  /** @param body the encoded event, shared by all clients. Not called for queries. */
  notify(event: AgentEvent, body: () => EncodedBody): void {
    const name = event.kind === "user" ? event.event.name : event.kind === "query" ? event.query.name : "";
    for (const [seq, { filter, queue }] of this.#streams) {
      if (!filter.wants(event.kind, name)) continue;
      if (event.kind === "query") this.#ask(seq, queue, event.query);
      else queue.offer({ header: header(seq), body: body().bytes });
    }
  }

  /** A query gets an ID only if its record was queued. */
  #ask(seq: bigint, queue: RecordQueue, query: IncomingQuery): void {
    const body = queryBody(this.pending.nextId, query).bytes;
    if (queue.offer({ header: header(seq), body })) this.pending.add(query);
  }

  #newQueue(what: string): RecordQueue {
    return new RecordQueue(
      (record) => this.#writer.record(record),
      this.#bytes,
      () => this.#onOverflow(what),
    );
  }
}

/** The header of every stream record. */
function header(seq: bigint): Uint8Array {
  return encode({ Error: "", Seq: seq });
}
