/**
 * The hybrid clock that precedes a message, so that a write in reaction to the message gets a later stamp. The receiver's clock precedes
 * its own messages in turn, so the order holds along a chain of messages.
 */
import { AheadKind } from "@hearsay/core";
import type { AheadData, Mark, Packed } from "@hearsay/mesh/model/ahead";
import type { CapablePeer } from "@hearsay/mesh/peers/capable-peers";
import { FixedReader, FixedWriter } from "@hearsay/wire";
import { noStamp, type Stamp } from "../codec/hlc.ts";
import type { AheadParts } from "./parts.ts";

interface StampMark extends Mark {
  readonly stamp: Stamp;
}

/** A stamp is a u48 and a u16. */
const stampBytes = 8;

export class PrecedingClock implements AheadData<StampMark> {
  readonly kind = AheadKind.clock;
  readonly #parts: AheadParts;
  #mark: StampMark = { stamp: noStamp, at: 0 };

  constructor(parts: AheadParts) {
    this.#parts = parts;
  }

  /** After `maxDriftMs`, the wall clocks of all members have passed a stamp. Until then, the clock counts as the latest of all writes. */
  latest(_writer: string, now: number): StampMark | undefined {
    const { shared, config } = this.#parts;
    const stamp = shared.clock.latest;
    if (stamp === noStamp || stamp.ms < this.#parts.wallAt(now) - config.maxDriftMs) return undefined;
    if (stamp !== this.#mark.stamp) this.#mark = { stamp, at: Number.POSITIVE_INFINITY };
    return this.#mark;
  }

  /** No budget holds the clock back. */
  pack(): Packed {
    const { ms, count } = this.#mark.stamp;
    return { message: new FixedWriter(stampBytes).u48(ms).u16(count).finish(), isWhole: true };
  }

  take(_writer: string, _from: CapablePeer, message: Uint8Array, _at: number, now: number): boolean {
    const { shared, config } = this.#parts;
    const reader = new FixedReader(message);
    const stamp = { ms: reader.u48(), count: reader.u16() };
    if (reader.ok && stamp.ms <= this.#parts.wallAt(now) + config.maxDriftMs) shared.clock.witness(stamp);
    return reader.ok;
  }
}
