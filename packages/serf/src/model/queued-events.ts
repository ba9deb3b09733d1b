/**
 * The user events in the gossip queue. A node without peers keeps them for any length of time. When it finds a peer, each event
 * gets its age, by which processes that have started meanwhile recognise it as old (`start-filter.ts`).
 */
import { Reader } from "@hearsay/wire";
import { readUserEvent } from "./decode.ts";
import { encodeUserEvent } from "./encode.ts";

export class QueuedEvents {
  /** By the number of the broadcast. */
  readonly #queued = new Map<number, { readonly message: Uint8Array; readonly queuedAt: number }>();

  add(id: number, message: Uint8Array, now: number): void {
    this.#queued.set(id, { message, queuedAt: now });
  }

  delete(id: number): void {
    this.#queued.delete(id);
  }

  /** The messages with their ages, by the number of the broadcast. Omits messages that would exceed `maxBytes`. */
  withAges(maxBytes: number, now: number): Map<number, Uint8Array> {
    const messages = new Map<number, Uint8Array>();
    for (const [id, { message, queuedAt }] of this.#queued) {
      const event = readUserEvent(new Reader(message, 1));
      const waitedMs = Math.max(0, Math.floor(now - queuedAt));
      const dated = encodeUserEvent({ ...event, ageMs: (event.ageMs ?? 0) + waitedMs });
      if (dated.length <= maxBytes) messages.set(id, dated);
    }
    return messages;
  }
}
