/**
 * A connection after its handshake, with its deadlines. `Link` has the format of the bytes.
 *
 *     state     writes           next
 *     running   frames           closing, when either side begins the exchange of `bye`; left
 *     closing   no new frame     the end, when both `bye` are acknowledged (`Link.isDone`); left
 *     left      nothing          closing, if an earlier process sent the leave (`resumeWriting`)
 *
 * `Link.isClosing` is set in the last two states, and `hasLeft` in the last one. An error or a silence ends the connection in any state.
 *
 *     deadline   set when                         cleared when                 when it is due
 *     answerAt   items were read                  a batch is written           a batch is written, even an empty one
 *     silentAt   items were written               bytes arrive while running   the connection ends (`checkSilence`)
 *     checkAt    a batch or frame is incomplete   a check finds it complete    progress is checked (`checkStall`)
 */

import type { ConnectionOutput } from "@hearsay/core";
import type { Silences } from "../peers/silences.ts";
import { connectionLimits } from "./connection-limits.ts";
import type { FrameQueue } from "./frame-queue.ts";
import type { IncomingBudget } from "./incoming-budget.ts";
import { batchBytes, type Link } from "./link.ts";
import { never, type WakeTime } from "./wake-time.ts";

/** Longest time between reading items and writing something: ms. */
const answerMs = 1000;
/** Shortest time between two calls of `Extension.onReceiving`: ms. */
const receivingMs = 200;
/** Batches for one peer in one turn of the event loop. More would delay probes. */
const batchesPerTurn = 8;

export interface ConnectionHost {
  readonly scope: { readonly silences: Silences };
  readonly wake: WakeTime;
  readonly budget: IncomingBudget;
  readonly counters: { bytesSent: number };
}

/** Times are monotonic ms. */
export class OpenConnection {
  readonly is = "open";
  readonly link: Link;
  readonly #host: ConnectionHost;
  #hasLeft = false;
  #answerAt = never;
  /** Since when the connection owes bytes, and when that is checked. A connection can be dead although the peer's packets arrive. */
  #owedSince = 0;
  #silentAt = never;
  #checkAt = never;
  /** The earliest time of the next `onReceiving`. */
  #receivingAt = 0;

  constructor(host: ConnectionHost, link: Link) {
    this.#host = host;
    this.link = link;
  }

  /** The peer has left. Its connection is only read, at most until `silentAt`: a write could make its host reset the connection. */
  get hasLeft(): boolean {
    return this.#hasLeft;
  }

  /** The earliest deadline, except for an answer that is due already and waits for the next write. */
  deadlineAfter(now: number): number {
    return Math.min(this.isAnswerDue(now) ? never : this.#answerAt, this.#checkAt, this.#silentAt);
  }

  isAnswerDue(now: number): boolean {
    return now >= this.#answerAt;
  }

  /** How long the peer has owed bytes. */
  stalledMs(now: number): number {
    return this.#silentAt === never ? 0 : now - this.#owedSince;
  }

  /** Called after the link has read bytes. Returns whether the extensions should learn that a long frame is still arriving. */
  onRead(hasItems: boolean, now: number): boolean {
    const { link } = this;
    const { wake } = this.#host;
    // No further write would set the time limit again.
    if (!link.isFull && !link.isClosing) this.#silentAt = never;
    else this.#expectAnswer(now);
    if (hasItems && this.#answerAt === never) this.#answerAt = wake.by(now + answerMs);
    if (!link.isReceiving) return false;
    if (this.#checkAt === never) {
      this.#checkAt = wake.by(now + answerMs);
      this.#receivingAt = now + receivingMs;
      return false;
    }
    if (now < this.#receivingAt) return false;
    this.#receivingAt = now + receivingMs;
    return true;
  }

  /** Writes the batches of one turn. */
  write(queue: FrameQueue, out: ConnectionOutput, now: number): void {
    const { link } = this;
    const { counters, scope } = this.#host;
    for (let count = 0; count < batchesPerTurn && !link.isFull; count++) {
      const buffer = out.buffer(batchBytes);
      const end = link.fill(buffer, queue);
      if (end === 0 && !this.isAnswerDue(now)) break;
      const length = link.seal(buffer, end);
      link.isFull = !out.write(link.id, length);
      counters.bytesSent += length;
      this.#answerAt = never;
      if (end > 0 && !link.isDone) scope.silences.expect(link.peer, now + answerMs);
      if (end > 0 && this.#silentAt === never) this.#expectAnswer(now);
      if (queue.bytes === 0) break;
    }
  }

  /** Makes the next `write` send a batch, even an empty one. */
  answerNow(now: number): void {
    this.#answerAt = now;
  }

  /** Called when the peer has left. */
  readToEnd(now: number): void {
    this.#hasLeft = true;
    this.link.isClosing = true;
    this.#answerAt = never;
    this.#expectAnswer(now);
  }

  /** Ends the state `left`. The connection still closes. */
  resumeWriting(now: number): void {
    this.#hasLeft = false;
    this.#expectAnswer(now);
    this.answerNow(now);
  }

  /**
   * Checks the progress of an incomplete batch or frame, if that is due. Counts checks instead of time, so that a pause of this
   * process is not held against the peer. Returns whether the connection has to end.
   */
  checkStall(now: number): boolean {
    if (now < this.#checkAt) return false;
    const { link } = this;
    this.#checkAt = link.isReceiving && !this.#hasLeft ? now + answerMs : never;
    if (this.#checkAt === never) return false;
    if (!this.#host.budget.isWaiting(link.id)) return link.countStalls() * answerMs >= connectionLimits.silenceMs;
    // This node reads no answers for now, and shows the peer that it is only slow.
    this.#silentAt = never;
    this.#host.scope.silences.end(link.peer);
    this.answerNow(now);
    return false;
  }

  /** Checks whether the peer has owed bytes for too long, if that is due. Returns whether the connection has to end. */
  checkSilence(now: number): boolean {
    if (now < this.#silentAt) return false;
    this.#silentAt = now + answerMs;
    const silentMs = this.#host.scope.silences.waitedMs(this.#owedSince + answerMs, now);
    return Math.ceil(silentMs) >= connectionLimits.silenceMs;
  }

  #expectAnswer(now: number): void {
    this.#silentAt = this.#host.wake.by(now + connectionLimits.silenceMs);
    this.#owedSince = now;
  }
}
