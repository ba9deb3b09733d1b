/**
 * Envelope of every message between capable nodes. It holds the sender's name, since address translation may hide the sender's
 * address, and the body. The first byte of the body is its message type.
 *
 *     0xe1   length of the name, u8   name, UTF-8   body
 *
 * The name is not authenticated, like every name in the protocol. A node with a forged name can do no more than a member can.
 */
import { envelopeType } from "@hearsay/core";
import { encodeUtf8, readUtf8 } from "@hearsay/wire";

interface Envelope {
  readonly sender: string;
  /** A view of the input; at least one byte. */
  readonly body: Uint8Array;
}

/** Wraps messages of one sender. */
export class Sealer {
  readonly #head: Uint8Array;

  constructor(name: string) {
    const bytes = encodeUtf8(name);
    this.#head = Uint8Array.of(envelopeType, bytes.length, ...bytes);
  }

  /** Size of the envelope: bytes. */
  get overhead(): number {
    return this.#head.length;
  }

  /** Returns a new array with the envelope and the body. */
  seal(body: Uint8Array): Uint8Array {
    const sealed = new Uint8Array(this.#head.length + body.length);
    sealed.set(this.#head);
    sealed.set(body, this.#head.length);
    return sealed;
  }
}

/** Undefined if the message has no valid envelope. */
export function openEnvelope(bytes: Uint8Array): Envelope | undefined {
  const length = bytes[1] ?? 0;
  if (bytes[0] !== envelopeType || length === 0 || bytes.length <= 2 + length) return undefined;
  const sender = readUtf8(bytes, 2, 2 + length);
  return sender === undefined ? undefined : { sender, body: bytes.subarray(2 + length) };
}
