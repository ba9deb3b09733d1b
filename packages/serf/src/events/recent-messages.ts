/**
 * Recognises gossip messages that arrived before, byte for byte, without decoding them. Members rebroadcast messages unchanged,
 * so each message arrives several times. If a message has been displaced, its next copy is decoded again, which only costs
 * time.
 */
import { equalBytes, fnvBytes } from "@hearsay/core";

/** Number of slots, powers of 2: after the first message, and at most. Most pools have few events. */
const firstSlots = 64;
const maxSlots = 2048;
/** Longer messages are not stored: bytes. Gossip carries none. */
const maxBytes = 1400;

export class RecentMessages {
  #messages: (Uint8Array | undefined)[] = [];
  #used = 0;

  /** Whether these bytes were added, and not displaced since. */
  has(message: Uint8Array): boolean {
    if (this.#used === 0) return false;
    const found = this.#messages[this.#slotOf(message)];
    return found !== undefined && equalBytes(found, message);
  }

  /** `message` is kept, not copied. */
  add(message: Uint8Array): void {
    if (message.length > maxBytes) return;
    if (2 * this.#used >= this.#messages.length && this.#messages.length < maxSlots) this.#grow();
    this.#put(message);
  }

  #grow(): void {
    const before = this.#messages;
    const slots = before.length === 0 ? firstSlots : Math.min(maxSlots, 4 * before.length);
    this.#messages = new Array<Uint8Array | undefined>(slots).fill(undefined);
    this.#used = 0;
    for (const message of before) if (message !== undefined) this.#put(message);
  }

  #put(message: Uint8Array): void {
    const slot = this.#slotOf(message);
    if (this.#messages[slot] === undefined) this.#used++;
    this.#messages[slot] = message;
  }

  /** The slot of a message: the low bits of its 32-bit FNV-1a hash. */
  #slotOf(message: Uint8Array): number {
    const hash = fnvBytes(message);
    return (hash ^ (hash >>> 16)) & (this.#messages.length - 1);
  }
}
