/**
 * The doubt of a node whose clock is behind the time of its state file. Either this clock is slow, or a fast clock has saved the
 * file. Only the second case allows the node to correct saved data, so corrections wait for the end of the doubt. All scopes of a
 * node share one doubt.
 */

/** The health reason of a node with this doubt. */
export const clockBehindFile = "clock-behind-file";

/** A clock that is behind by less raises no doubt: ms. */
const toleranceMs = 1000;
/** After this time a time server would have corrected a slow clock: ms. */
const limitMs = 600_000;
/** Time between two questions to peers: ms. */
const askEveryMs = 1000;
const firstQuestions = 10;

export class ClockDoubt {
  /** When to ask the next peer for its clock: monotonic ms. Infinity without a doubt. */
  deadline = Number.POSITIVE_INFINITY;
  /** Wall-clock ms. */
  #savedMs = 0;
  #endsAt = 0;
  #questions = 0;

  get isOpen(): boolean {
    return this.deadline !== Number.POSITIVE_INFINITY;
  }

  /** Whether this node has just started, so that a peer's answer comes from a process that was running already. */
  get isNew(): boolean {
    return this.#questions <= firstQuestions;
  }

  /** Returns whether a file of this time raises the doubt. */
  onRestored(savedMs: number, wallMs: number, now: number): boolean {
    if (savedMs <= wallMs + toleranceMs) return false;
    this.#savedMs = Math.max(this.#savedMs, savedMs);
    this.#endsAt = now + limitMs;
    this.deadline = now + askEveryMs;
    return true;
  }

  /** Ends the doubt if the clock has reached the file's time, or the wait is over. */
  review(wallMs: number, now: number): void {
    if (wallMs >= this.#savedMs || now >= this.#endsAt) this.deadline = Number.POSITIVE_INFINITY;
  }

  /** Ends the doubt if a peer's clock agrees with this node's, and is behind the file too. */
  onPeerClock(peerMs: number, wallMs: number, maxDriftMs: number): void {
    if (peerMs < this.#savedMs && Math.abs(peerMs - wallMs) <= maxDriftMs) this.deadline = Number.POSITIVE_INFINITY;
  }

  /** The peer to ask at the deadline, in round-robin order. */
  nextPeer(names: readonly string[], now: number): string | undefined {
    this.deadline = now + askEveryMs;
    return names[this.#questions++ % names.length];
  }
}
