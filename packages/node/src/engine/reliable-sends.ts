/**
 * The reliable messages of a raw memberlist node, from `send` to their results. Each member has a bounded queue. Messages stay in
 * that queue until the driver could open a stream for them, so they follow a change of address, and end with their member.
 */

import { Fifo, type Swim } from "@hearsay/core";
import { LARGEST_SHARE } from "../network/stream-shares.ts";
import { within } from "../time/pause.ts";
import type { TimeSource } from "../time/scheduler.ts";

/** Limits of one member's messages without a result. Five of the largest messages fit, and a receiver can buffer them all. */
const MAX_MESSAGES = 16_384;
const MAX_BYTES = 100 * 1024 * 1024;
/** A flush ends if no message was written for this time: ms. */
const STALLED_MS = 5000;
const LONGEST_FLUSH_MS = 30_000;

interface Message {
  readonly payload: Uint8Array;
  resolve(isWritten: boolean): void;
}

interface Outbox {
  readonly member: string;
  readonly waiting: Fifo<Message>;
  /** The messages that the protocol machine has. */
  readonly started: Set<Message>;
  bytes: number;
}

export class ReliableSends {
  readonly #swim: Swim;
  readonly #time: TimeSource;
  readonly #run: (command: (now: number) => void) => void;
  /** By the member's name. No outbox is empty. */
  readonly #outboxes = new Map<string, Outbox>();
  readonly #results = new Set<Promise<boolean>>();
  #lastWrittenAt = Number.NEGATIVE_INFINITY;

  /** @param run runs a command in the protocol machine */
  constructor(swim: Swim, time: TimeSource, run: (command: (now: number) => void) => void) {
    this.#swim = swim;
    this.#time = time;
    this.#run = run;
  }

  /** Resolves to whether a copy of the payload was written. To be called within a command of the protocol machine. */
  send(member: string, payload: Uint8Array, now: number): Promise<boolean> {
    const outbox = this.#outboxes.get(member) ?? { member, waiting: new Fifo(), started: new Set(), bytes: 0 };
    const count = outbox.waiting.length + outbox.started.size;
    if (count >= MAX_MESSAGES || outbox.bytes + payload.length > MAX_BYTES) {
      this.#swim.noteDrop("send-queue-full");
      return Promise.resolve(false);
    }
    const copy = new Uint8Array(payload);
    const result = new Promise<boolean>((resolve) => outbox.waiting.push({ payload: copy, resolve }));
    this.#results.add(result);
    void result.then(() => this.#results.delete(result));
    outbox.bytes += copy.length;
    this.#outboxes.set(member, outbox);
    this.#startWaiting(outbox, now);
    return result;
  }

  /** For a node that has left, and takes no new messages: waits until all messages have their results, the sending stalls, or the time is over. */
  async flush(): Promise<void> {
    const began = this.#time.now();
    const results = Promise.all(this.#results);
    while (this.#results.size > 0) {
      const stallsAt = Math.max(began, this.#lastWrittenAt) + STALLED_MS;
      const leftMs = Math.min(stallsAt, began + LONGEST_FLUSH_MS) - this.#time.now();
      if (leftMs <= 0) return;
      await within(this.#time, Math.ceil(leftMs), results, () => []);
    }
  }

  /** Gives up the waiting messages of a member that has failed or left. */
  dropWaiting(member: string): void {
    const outbox = this.#outboxes.get(member);
    while (outbox && outbox.waiting.length > 0) this.#finish(outbox, outbox.waiting.shift()!, false);
  }

  /** Gives up all messages. */
  close(): void {
    for (const outbox of this.#outboxes.values()) {
      this.dropWaiting(outbox.member);
      for (const message of outbox.started) this.#finish(outbox, message, false);
    }
  }

  #startWaiting(outbox: Outbox, now: number): void {
    const to = this.#swim.member(outbox.member)?.endpoint;
    if (!to) {
      this.dropWaiting(outbox.member);
      return;
    }
    while (outbox.waiting.length > 0 && outbox.started.size < LARGEST_SHARE) {
      const message = outbox.waiting.shift()!;
      outbox.started.add(message);
      this.#swim.sendUserStream(to, message.payload, now, (failure) => {
        this.#finish(outbox, message, failure === undefined);
        // The protocol machine takes no command during its callback.
        queueMicrotask(() => {
          if (outbox.waiting.length > 0) this.#run((later) => this.#startWaiting(outbox, later));
        });
      });
    }
  }

  #finish(outbox: Outbox, message: Message, isWritten: boolean): void {
    outbox.started.delete(message);
    outbox.bytes -= message.payload.length;
    if (outbox.started.size === 0 && outbox.waiting.length === 0) this.#outboxes.delete(outbox.member);
    if (isWritten) this.#lastWrittenAt = this.#time.now();
    message.resolve(isWritten);
  }
}
