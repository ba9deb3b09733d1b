/** A FIFO queue of the runs of event handlers. It runs one command at a time. */
import type { AgentEvent } from "../agent-event.ts";
import type { EventHandler } from "./event-handler.ts";

/**
 * Size limit of a queue: bytes as counted by `bytesOf`, about 16,000 events. When it is full, the oldest event is
 * dropped, since newer events describe the current state better. A Serf agent drops none and blocks until its handlers are
 * done. A burst that a Serf agent can handle must fit into this queue.
 */
const MAX_WAITING_BYTES = 16 * 1024 * 1024;
/** Estimated memory of an event, and of each member in it: bytes. */
const EVENT_BYTES = 1024;
const MEMBER_BYTES = 64;

interface Run {
  readonly handler: EventHandler;
  readonly event: AgentEvent;
}

/** The full queue has dropped an event while this handler ran. `waiting`: the events left in the queue. */
type LossListener = (handler: EventHandler, waiting: number) => void;

export class RunQueue {
  readonly #onLost: LossListener;
  readonly #waiting: Run[] = [];
  #waitingBytes = 0;
  readonly #closing = new AbortController();
  #running: Promise<void> | undefined;
  /** The handler of the latest run. */
  #current: EventHandler | undefined;

  constructor(onLost: LossListener) {
    this.#onLost = onLost;
  }

  /** Number of events that wait for the running command. */
  get waiting(): number {
    return this.#waiting.length;
  }

  get isBusy(): boolean {
    return this.#running !== undefined;
  }

  add(handler: EventHandler, event: AgentEvent): void {
    if (this.#closing.signal.aborted) return;
    this.#waiting.push({ handler, event });
    this.#waitingBytes += bytesOf(event);
    while (this.#waitingBytes > MAX_WAITING_BYTES && this.#waiting.length > 1) {
      this.#take();
      this.#onLost(this.#current ?? handler, this.#waiting.length);
    }
    this.#running ??= this.#runAll();
  }

  /** Resolves when the queue is empty and no command is running. */
  async idle(): Promise<void> {
    await this.#running;
  }

  /** Drops the queue and stops waiting for a running command, which is not killed. Returns the number of events dropped. */
  close(): number {
    const forgotten = this.#waiting.splice(0);
    this.#waitingBytes = 0;
    this.#closing.abort();
    return forgotten.length;
  }

  async #runAll(): Promise<void> {
    for (let next = this.#take(); next !== undefined; next = this.#take()) {
      this.#current = next.handler;
      await next.handler.run(next.event, this.#closing.signal);
    }
    this.#running = undefined;
  }

  #take(): Run | undefined {
    const next = this.#waiting.shift();
    if (next !== undefined) this.#waitingBytes -= bytesOf(next.event);
    return next;
  }
}

function bytesOf(event: AgentEvent): number {
  if ("members" in event) return EVENT_BYTES + MEMBER_BYTES * event.members.length;
  return EVENT_BYTES + (event.kind === "user" ? event.event : event.query).payload.length;
}
