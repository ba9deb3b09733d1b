/**
 * The round trip to one neighbour, from the clocks in receipts. Each side returns the other's last clock, plus the time since its
 * arrival, as in RTCP (RFC 3550, section 6.4.1). So the measurement needs no packet of its own.
 */
import type { ReceiptList } from "../codec/receipt-codec.ts";

/** A longer round trip counts as this one, which bounds the effect of a wrong echo: ms. */
const maxRoundTripMs = 1000;
/** The estimate follows a longer round trip at once. With each shorter one, it shrinks by this factor at most. */
const decay = 0.9;
/** The quickest round trip grows by this much with each measurement, so that a stale echo after a restart is forgotten: ms. */
const driftMs = 0.25;

export class RoundTrip {
  ms = 0;
  #quickestMs = maxRoundTripMs;
  /** The neighbour's clock minus this node's clock, at the last arrival. Undefined: no clock has arrived. */
  #offsetMs: number | undefined;

  /** The part of the round trip that packets spend in queues: ms. */
  get queuedMs(): number {
    return Math.max(0, this.ms - this.#quickestMs);
  }

  /** The clocks for a packet that leaves now. */
  clocks(now: number): Pick<ReceiptList, "clock" | "echo"> {
    const echo = this.#offsetMs === undefined ? 0 : wrapped(now + this.#offsetMs) || 1;
    return { clock: wrapped(now), echo };
  }

  /** Returns whether the neighbour has echoed a clock. */
  measure({ clock, echo }: ReceiptList, now: number): boolean {
    this.#offsetMs = clock - now;
    if (echo === 0) return false;
    // Rounding can make the difference negative.
    const signedMs = wrapped(now - echo + 0x8000) - 0x8000;
    const ms = Math.min(Math.max(signedMs, 0), maxRoundTripMs);
    this.ms = Math.max(ms, decay * this.ms);
    this.#quickestMs = Math.min(this.#quickestMs + driftMs, ms);
    return true;
  }
}

function wrapped(ms: number): number {
  return Math.floor(ms) & 0xffff;
}
