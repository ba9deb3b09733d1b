/** The shared keys that precede a message. A note refers to a key, whose value is read when it is sent. */
import { AheadKind } from "@hearsay/core";
import { type AheadData, type Packed, promisedBytes, recentMs } from "@hearsay/mesh/model/ahead";
import type { CapablePeer } from "@hearsay/mesh/peers/capable-peers";
import { encodeSharedWrite, MessageBuilder } from "../codec/encode.ts";
import { compareStamps } from "../codec/hlc.ts";
import { Section, type SharedWrite } from "../codec/messages.ts";
import { KeyNotes, type Note } from "./key-notes.ts";
import { type AheadParts, batchOf } from "./parts.ts";

export class RecentSharedKeys implements AheadData<Note> {
  readonly kind = AheadKind.sharedKeys;
  readonly #parts: AheadParts;
  readonly #byWriter = new Map<string, KeyNotes>();

  constructor(parts: AheadParts) {
    this.#parts = parts;
  }

  /** Notes the present write of a key. */
  note(writer: string, key: string, at: number): void {
    const write = this.#writeOf(key);
    if (write === undefined) return;
    if (!this.#byWriter.has(writer)) this.#byWriter.set(writer, new KeyNotes(recentMs));
    this.#byWriter.get(writer)!.add(key, write, at);
  }

  latest(writer: string, now: number): Note | undefined {
    return this.#byWriter.get(writer)?.latest(now);
  }

  pack(writer: string, after: Note | undefined, _to: CapablePeer, bytes: number, now: number): Packed {
    const builder = new MessageBuilder(bytes);
    let promised = promisedBytes;
    let isWhole = true;
    for (const { key } of this.#byWriter.get(writer)!.after(after, now)) {
      const write = this.#writeOf(key);
      if (write === undefined) continue;
      const size = key.length + (write.value?.length ?? 0);
      const mayFit = promised > 0 && size < builder.remainingBytes;
      if (mayFit && builder.add(Section.writes, encodeSharedWrite(write), 1)) promised -= size;
      else isWhole = false;
      if (promised <= 0 && !isWhole) break;
    }
    return { message: batchOf(builder), isWhole };
  }

  take(writer: string, from: CapablePeer, message: Uint8Array, at: number, now: number): boolean {
    const writes = this.#parts.receive(from.endpoint, message, now)?.writes ?? [];
    for (const { key } of writes.toReversed()) this.note(writer, key, at);
    return true;
  }

  sweep(now: number): void {
    for (const [writer, notes] of this.#byWriter) {
      notes.sweep(now);
      if (notes.isEmpty) this.#byWriter.delete(writer);
    }
  }

  /** The deletion of a key that this node did not have counts, too: the receiver may have that key. */
  #writeOf(key: string): SharedWrite | undefined {
    const { shared } = this.#parts;
    const entry = shared.get(key);
    const deletion = entry?.dead === false ? undefined : shared.absent.get(key);
    return deletion && (entry === undefined || compareStamps(deletion, entry) > 0) ? deletion : entry;
  }
}
