/**
 * Clock notice: informs a member that this node refuses its shared writes, because the member's clock is ahead, or that
 * their times to live have ended on arrival, because it is behind. The member cannot notice it otherwise, since its own copy has the writes.
 *
 *     0xea   wall clock of the sender: ms since 1970, float64, big-endian
 *
 * A node that doubts its clock (`clock-doubt.ts`) asks for a notice. The question is padded, so that the answer is no larger.
 *
 *     0xea   nine zero bytes
 */
import { clockNoticeType, type Endpoint } from "@hearsay/core";
import { FixedReader, FixedWriter } from "@hearsay/wire";
import { expiryTransitMs } from "../maps/shared-map.ts";
import type { Peer } from "./peers.ts";

export type ClockEvent =
  /** A member refuses this node's shared writes, because this node's clock is ahead of its own. */
  | { readonly type: "clock-refused"; readonly name: string; readonly endpoint: Endpoint; readonly aheadMs: number }
  /** Shared keys of this node have expired at a member before they arrived, because this node's clock is behind its own. */
  | { readonly type: "clock-slow"; readonly name: string; readonly behindMs: number };

const length = 9;

export const clockQuestion = Uint8Array.of(clockNoticeType, ...new Uint8Array(length));

/** @param wallMs ms since 1970 */
export function encodeClockNotice(wallMs: number): Uint8Array {
  return new FixedWriter().u8(clockNoticeType).f64(wallMs).finish();
}

/** The sender's wall clock: ms since 1970. Undefined if the message is not a valid clock notice. */
export function decodeClockNotice(bytes: Uint8Array): number | undefined {
  if (bytes[0] !== clockNoticeType || bytes.length !== length) return undefined;
  const wallMs = new FixedReader(bytes, 1).f64();
  return Number.isFinite(wallMs) ? wallMs : undefined;
}

/** The event for a notice by which this node's clock is `aheadMs` ahead. Undefined: it has been corrected meanwhile. */
export function clockEvent({ name, endpoint }: Peer, aheadMs: number, maxDriftMs: number): ClockEvent | undefined {
  if (aheadMs > maxDriftMs) return { type: "clock-refused", name, endpoint, aheadMs };
  return aheadMs < -expiryTransitMs ? { type: "clock-slow", name, behindMs: -aheadMs } : undefined;
}
