/**
 * The graceful leave of this node, as a sequence of waits:
 *
 *   intent     broadcast Serf's leave intent
 *   detector   broadcast memberlist's dead message about this node
 *   linger     go on answering probes
 *   done
 *
 * The intent goes first: a peer that sees the node gone without an intent reports it as failed. The first wait also lasts until
 * the node has sent its user events and handed over its data. Each wait has a time limit, so an unreachable node still leaves. When no other
 * member is alive, the remaining waits are skipped.
 */
import { emptyBytes } from "@hearsay/core";

export type LeavePhase = "none" | "intent" | "detector" | "linger" | "done";

/** Replaces the time to linger when all members have confirmed the leave: ms. It is for their last requests. */
const confirmedLingerMs = 250;

interface LeaveActions {
  /** Queues the leave intent. The returned id is passed to `onBroadcastDone` when the intent has been transmitted. */
  broadcast(intent: Uint8Array, now: number): number;
  /** Whether user events of this node still wait to be sent. */
  hasUnsentEvents(): boolean;
  /** Makes the failure detector leave; `onDetectorLeft` is called when its message has been transmitted. */
  leaveDetector(now: number): void;
  onLeft(): void;
}

/** The latest times at which the first wait ends, and the whole leave: ms. */
export interface LeaveLimit {
  readonly announceAt: number;
  readonly endAt: number;
}

const noLimit: LeaveLimit = { announceAt: Number.POSITIVE_INFINITY, endAt: Number.POSITIVE_INFINITY };

export class LeaveSequence {
  limit = noLimit;
  readonly #actions: LeaveActions;
  readonly #broadcastTimeoutMs: number;
  readonly #lingerMs: number;
  #phase: LeavePhase = "none";
  #deadline = Number.POSITIVE_INFINITY;
  #broadcast = 0;
  #alone = false;
  #intent: Uint8Array = emptyBytes;
  #isIntentSpread = false;
  #mayLeave: () => boolean = () => true;
  #hasLeftEvents = false;

  constructor(actions: LeaveActions, broadcastTimeoutMs: number, lingerMs: number) {
    this.#actions = actions;
    this.#broadcastTimeoutMs = broadcastTimeoutMs;
    this.#lingerMs = lingerMs;
  }

  get phase(): LeavePhase {
    return this.#phase;
  }

  get intent(): Uint8Array {
    return this.#intent;
  }

  /** End of the current wait: ms; Infinity if there is none. */
  get deadline(): number {
    if (this.#phase === "none" || this.#phase === "done") return this.#deadline;
    return Math.min(this.#deadline, this.#phase === "intent" ? this.limit.announceAt : this.limit.endAt);
  }

  /** Whether the first wait ended before all user events of this node were sent. */
  get hasLeftEvents(): boolean {
    return this.#hasLeftEvents;
  }

  /**
   * @param mayLeave whether the layer above has handed over its data
   * @param alone whether no other member is alive
   */
  begin(intent: Uint8Array, mayLeave: () => boolean, alone: boolean, now: number): void {
    this.#intent = intent;
    this.#mayLeave = mayLeave;
    this.#alone = alone;
    if (alone) {
      this.#enterDetector(now);
      return;
    }
    this.#phase = "intent";
    this.#deadline = now + this.#broadcastTimeoutMs;
    this.#broadcast = this.#actions.broadcast(this.#intent, now);
  }

  /** To be called for every finished broadcast; it may be the intent. */
  onBroadcastDone(id: number, now: number): void {
    if (this.#phase !== "intent" || id !== this.#broadcast) return;
    this.#isIntentSpread = true;
    this.review(now);
  }

  /** Ends the first wait if its conditions are met. To be called when one of them may have changed. */
  review(now: number): void {
    if (this.#phase !== "intent" || !this.#isIntentSpread) return;
    if (!this.#actions.hasUnsentEvents() && this.#mayLeave()) this.#enterDetector(now);
  }

  /** The handover of the data has made progress at this time. The time limit of the first wait counts from then on. */
  onProgress(at: number): void {
    if (this.#phase === "intent") this.#deadline = Math.max(this.#deadline, at + this.#broadcastTimeoutMs);
  }

  /** All living members have confirmed the message of the present phase, so its gossip is not awaited. */
  onConfirmed(now: number): void {
    if (this.#phase === "intent") {
      this.onBroadcastDone(this.#broadcast, now);
    } else if (this.#phase === "detector" || this.#phase === "linger") {
      this.#phase = "linger";
      this.#deadline = Math.min(this.#deadline, now + confirmedLingerMs);
    }
  }

  /** The last other member has left or failed. */
  onAlone(now: number): void {
    this.#alone = true;
    if (this.#phase === "intent") this.#enterDetector(now);
    else if (this.#phase === "linger") this.#finish();
  }

  onDetectorLeft(now: number): void {
    if (this.#phase === "detector") this.#enterLinger(now);
  }

  handleTimeout(now: number): void {
    if (now < this.deadline) return;
    if (this.#phase === "intent") this.#enterDetector(now);
    else if (this.#phase === "detector") this.#enterLinger(now);
    else if (this.#phase === "linger") this.#finish();
  }

  #enterDetector(now: number): void {
    this.#phase = "detector";
    this.#deadline = now + this.#broadcastTimeoutMs;
    this.#hasLeftEvents = this.#actions.hasUnsentEvents();
    this.#actions.leaveDetector(now);
  }

  #enterLinger(now: number): void {
    if (this.#alone) {
      this.#finish();
      return;
    }
    this.#phase = "linger";
    this.#deadline = now + this.#lingerMs;
    // Sent again: if all copies of the first intent were lost, no peer could distinguish this leave from a failure.
    this.#actions.broadcast(this.#intent, now);
  }

  #finish(): void {
    this.#phase = "done";
    this.#deadline = Number.POSITIVE_INFINITY;
    this.#actions.onLeft();
  }
}
