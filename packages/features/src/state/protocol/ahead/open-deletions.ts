/**
 * The deletions of absent keys that are still open: for half a second, their member also removes a write with a later stamp
 * (`absent-deletions.ts`). A write in reaction to the deletion has to survive that, so its writer has to know of the deletion. The keys of
 * open deletions therefore travel like the clock, along a whole chain of messages.
 */
import { AheadKind } from "@hearsay/core";
import type { AheadData, Packed } from "@hearsay/mesh/model/ahead";
import type { CapablePeer } from "@hearsay/mesh/peers/capable-peers";
import { FixedReader, FixedWriter, utf8Length } from "@hearsay/wire";
import type { Stamp } from "../codec/hlc.ts";
import { transitMs } from "../maps/absent-deletions.ts";
import { KeyNotes, type Note } from "./key-notes.ts";

/** The bytes of a stamp, and of the length of a key. */
const headBytes = 9;

export class OpenDeletions implements AheadData<Note> {
  readonly kind = AheadKind.openDeletions;
  readonly #all = new KeyNotes(transitMs);
  readonly #ofPeers = new KeyNotes(transitMs);

  noteOwn(key: string, stamp: Stamp, now: number): void {
    this.#all.add(key, stamp, now);
  }

  /** Whether a message has told of another member's open deletion of this key. */
  isKnown(key: string, now: number): boolean {
    return this.#ofPeers.find(key, now) !== undefined;
  }

  latest(_writer: string, now: number): Note | undefined {
    return this.#all.latest(now);
  }

  pack(_writer: string, after: Note | undefined, _to: CapablePeer, bytes: number, now: number): Packed {
    const writer = new FixedWriter();
    let left = bytes;
    for (const { key, ms, count } of this.#all.after(after, now)) {
      left -= headBytes + utf8Length(key);
      if (left < 0) break;
      writer.u48(ms).u16(count).text(key);
    }
    const message = writer.finish();
    return { message: message.length > 0 ? message : undefined, isWhole: left >= 0 };
  }

  take(_writer: string, _from: CapablePeer, message: Uint8Array, at: number): boolean {
    const reader = new FixedReader(message);
    while (reader.remaining > 0) {
      const stamp = { ms: reader.u48(), count: reader.u16() };
      const key = reader.name();
      if (!reader.ok) return false;
      this.#all.add(key, stamp, at);
      this.#ofPeers.add(key, stamp, at);
    }
    return true;
  }

  sweep(now: number): void {
    this.#all.sweep(now);
    this.#ofPeers.sweep(now);
  }
}
