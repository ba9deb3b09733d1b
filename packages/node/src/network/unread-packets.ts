/** Detects a backlog in a UDP socket. Node.js does not tell how many packets wait, but a turn that reads libuv's maximum has left some. */

import type { Lateness } from "@hearsay/core";
import { FULL_TURN, type TimeSource } from "../time/scheduler.ts";

export class UnreadPackets {
  readonly #lateness: Lateness;
  readonly #time: TimeSource;
  /** Packets that this turn of the event loop has read. */
  #count = 0;
  #turnEnd: NodeJS.Immediate | undefined;

  constructor(lateness: Lateness, time: TimeSource) {
    this.#lateness = lateness;
    this.#time = time;
  }

  onPacket(now: number): void {
    this.#turnEnd ??= setImmediate(this.#onTurnEnd);
    if (++this.#count === FULL_TURN) this.#lateness.noteUnread(true, now);
  }

  close(): void {
    clearImmediate(this.#turnEnd);
  }

  readonly #onTurnEnd = (): void => {
    const isFull = this.#count >= FULL_TURN;
    this.#count = 0;
    this.#turnEnd = isFull ? setImmediate(this.#onTurnEnd) : undefined;
    if (!isFull && this.#lateness.hasUnread) this.#lateness.noteUnread(false, this.#time.now());
  };
}
