/**
 * The hold-back queue of one link. After an unconfirmed join, the peer may have skipped calls that this server needs. The later calls
 * wait here until the peer's replay fills the gaps, and are then merged with the replay by their numbers. One replay runs at a time.
 */

import { Fifo } from "@hearsay/core";
import { ENTRY_COST_BYTES, type LoggedCall } from "./call-log.ts";
import type { NumberedCall } from "./messages.ts";

export interface ReceivedCall extends LoggedCall {
  readonly call: NumberedCall;
  /** Whether the call was for other servers only, when it was made. */
  readonly isForOthers: boolean;
}

/** A gap that may lie before any call, even before the received ones: on a new link, and for a session that is behind. */
export const ANY_TIME = Number.NEGATIVE_INFINITY;
const NO_GAP = Number.POSITIVE_INFINITY;

export class HoldBack {
  replay: "none" | "requested" | "arriving" = "none";
  /** Whether the peer has begun a replay, and has not yet filled all gaps. */
  isCatchingUp = false;
  /** The size of `#waiting`. */
  bytes = 0;
  /** The times from which calls may be missing: the gap that the requested replay fills, and the gap that needs a further replay. */
  #requestedGap = NO_GAP;
  #openGap = ANY_TIME;
  #waiting = new Fifo<ReceivedCall>();
  /** The calls from before the arriving replay that are not merged yet. */
  #unmerged = new Fifo<ReceivedCall>();
  readonly #origin: { readonly seq: number };
  readonly #apply: (call: ReceivedCall) => void;

  constructor(origin: { readonly seq: number }, apply: (call: ReceivedCall) => void) {
    this.#origin = origin;
    this.#apply = apply;
  }

  get hasGap(): boolean {
    return Math.min(this.#requestedGap, this.#openGap) !== NO_GAP;
  }

  addGap(since: number): void {
    this.#openGap = Math.min(this.#openGap, since);
  }

  /** Returns whether the caller has to request a replay now. */
  takeRequest(): boolean {
    if (this.replay !== "none" || !this.hasGap) return false;
    this.replay = "requested";
    this.#requestedGap = this.#openGap;
    this.#openGap = NO_GAP;
    return true;
  }

  /** Applies the calls up to `droppedSeq`, whose gaps no replay can fill. Returns the number of calls in these gaps. */
  beginReplay(droppedSeq: number): number {
    this.replay = "arriving";
    this.isCatchingUp = true;
    this.#requestedGap = NO_GAP;
    this.#unmerged = this.#waiting;
    this.#waiting = new Fifo();
    this.bytes = 0;
    let missing = droppedSeq - this.#origin.seq;
    while (this.#unmerged.first && this.#unmerged.first.seq <= droppedSeq) {
      if (this.#unmerged.first.seq > this.#origin.seq) missing--;
      this.#apply(this.#unmerged.shift()!);
    }
    return missing;
  }

  onCall(call: ReceivedCall): void {
    while (this.#unmerged.first && this.#unmerged.first.seq <= call.seq) this.#pass(this.#unmerged.shift()!);
    this.#pass(call);
  }

  /** A position ends a replay. Returns whether all calls up to the position are applied. */
  onPosition(at: number): boolean {
    while (this.#unmerged.first) this.#pass(this.#unmerged.shift()!);
    if (this.replay === "arriving") this.replay = "none";
    this.isCatchingUp &&= this.hasGap;
    return this.#isInOrder(at, false);
  }

  #isInOrder(at: number, isNext: boolean): boolean {
    const gap = Math.min(this.#requestedGap, this.#openGap);
    return this.#waiting.length === 0 && (at < gap || (isNext && gap !== ANY_TIME));
  }

  #pass(call: ReceivedCall): void {
    if (this.#isInOrder(call.at, call.seq === this.#origin.seq + 1)) this.#apply(call);
    else {
      this.#waiting.push(call);
      this.bytes += call.text.length + ENTRY_COST_BYTES;
    }
  }
}
