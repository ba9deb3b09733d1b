/**
 * The margin by which subscriptions are announced as older to a member whose answers are late. A member that reads a question late
 * takes the subscription for younger than it is, by at most the round-trip time. After a single stall, a repeated question gives the
 * exact start. If that answer is late too, the margin grows until it covers the delay.
 */
import { lateMs } from "./handshakes.ts";

export class Margin {
  ms = 0;
  /** The questions from this time on have the present margin: whole ms. */
  since = Number.NEGATIVE_INFINITY;

  /** Returns whether the question is to be repeated: false if that has happened since it was sent. */
  onLateAnswer(sentAt: number, now: number): boolean {
    if (sentAt < this.since) return false;
    if (Number.isFinite(this.since)) this.ms = Math.min(1.5 * (now - sentAt), 2 * this.ms + lateMs);
    this.since = Math.floor(now) + 1;
    return true;
  }
}
