/** The estimate of the path to one peer: its round trip and its speed. All times are monotonic ms. */
import type { Lateness } from "@hearsay/core";
import { Speed } from "./speed.ts";

/** A peer with a longer round trip is distant: ms. Round trips within a data centre stay well below it. */
export const nearMs = 10;
/** The longest round trip that counts as distance: ms. A longer one shows a queue or a loss. A geostationary satellite has about 600 ms. */
export const maxDistanceMs = 800;
/** The quickest of the later round trips replaces one of this age, because a route can become longer: ms. */
const roundTripAgeMs = 20_000;
/** TCP's initial congestion window (RFC 6928), which doubles in each round trip: bytes. */
const initialWindowBytes = 14_600;

export class PeerLink {
  /** The quickest recent round trip. 0 before the first one. */
  roundTripMs = 0;
  /** The quickest recent handshake of a stream. It follows a longer route at once, if no stream has preceded it. 0 before the first one. */
  handshakeMs = 0;
  /** Whether any round trip was within `nearMs`. */
  isNear = false;
  /** Whether a probe has measured the round trip. The first answer on a connection includes its handshakes. */
  isProbed = false;
  /** From this node to the peer. */
  readonly speed = new Speed();
  readonly #lateness: Lateness;
  #handshakeAt = Number.NEGATIVE_INFINITY;
  #measuredAt = Number.NEGATIVE_INFINITY;
  /** The quickest round trip since then. */
  #nextMs = maxDistanceMs;

  constructor(lateness: Lateness) {
    this.#lateness = lateness;
  }

  /** Takes the time of any answer. A slower one than before may include a transfer. */
  onAnswer(ms: number): void {
    this.roundTripMs = Math.min(this.roundTripMs || maxDistanceMs, ms);
    this.isNear ||= ms <= nearMs;
  }

  /** Takes the time of a probe. */
  onRoundTrip(ms: number, now: number): void {
    this.#nextMs = Math.min(this.#nextMs, ms);
    if (ms <= this.roundTripMs || now > this.#measuredAt + roundTripAgeMs) {
      this.roundTripMs = this.#nextMs;
      this.#nextMs = maxDistanceMs;
      this.#measuredAt = now;
    }
    this.onAnswer(ms);
  }

  onHandshake(ms: number, now: number): void {
    this.onAnswer(ms);
    if (ms > this.handshakeMs && now < this.#handshakeAt + roundTripAgeMs) return;
    this.handshakeMs = Math.min(ms, maxDistanceMs);
    this.#handshakeAt = now;
  }

  /** The time of a stream with this many bytes at unlimited speed. Each stream pays for TCP's handshake and slow start. */
  distanceMs(bytes: number): number {
    return (1 + Math.ceil(Math.log2(1 + bytes / initialWindowBytes))) * this.handshakeMs;
  }

  /** The part of a time that neither the round trips nor this process's lateness explain. */
  delayMs(tookMs: number, roundTrips: number, now: number, handshakeMs = 0): number {
    return Math.max(0, tookMs - roundTrips * (Math.max(this.roundTripMs, handshakeMs) + 3 * this.#lateness.ms(now)));
  }
}
