/**
 * Implements the AES-GCM cipher and the nonces of `@hearsay/wire` with node:crypto. The calls are synchronous: a packet takes 7
 * µs, and would take 50 µs in the thread pool. Key objects and nonces drawn in batches save a third of the time.
 */

import { createCipheriv, createDecipheriv, createSecretKey, type KeyObject, randomFillSync } from "node:crypto";
import type { Cipher, CipherFactory, NonceSource } from "@hearsay/wire";
import { freeBuffer } from "../network/free-buffer.ts";

/** The sizes of AES-GCM in memberlist (`security.go tagSize`, `nonceSize`). */
const TAG_BYTES = 16;
const NONCE_BYTES = 12;
/** Number of nonces drawn in a batch. Higher values need fewer calls of the random generator, at 12 bytes each. */
const POOL_NONCES = 512;

export const nodeCipher: CipherFactory = (key) => new NodeCipher(key);

class NodeCipher implements Cipher {
  readonly #key: KeyObject;
  readonly #algorithm: "aes-128-gcm" | "aes-192-gcm" | "aes-256-gcm";

  constructor(key: Uint8Array) {
    this.#key = createSecretKey(key);
    this.#algorithm = key.length === 16 ? "aes-128-gcm" : key.length === 24 ? "aes-192-gcm" : "aes-256-gcm";
  }

  seal(nonce: Uint8Array, aad: Uint8Array, plain: Uint8Array, target: Uint8Array, offset: number): void {
    const cipher = createCipheriv(this.#algorithm, this.#key, nonce);
    if (aad.length > 0) cipher.setAAD(aad);
    const sealed = cipher.update(plain);
    target.set(sealed, offset);
    // Node.js does not promise that the result has its buffer to itself.
    if (sealed.length === sealed.buffer.byteLength) freeBuffer(sealed);
    cipher.final();
    target.set(cipher.getAuthTag(), offset + plain.length);
  }

  open(nonce: Uint8Array, aad: Uint8Array, sealed: Uint8Array): Uint8Array | undefined {
    const length = sealed.length - TAG_BYTES;
    if (length < 0) return undefined;
    try {
      const decipher = createDecipheriv(this.#algorithm, this.#key, nonce, { authTagLength: TAG_BYTES });
      if (aad.length > 0) decipher.setAAD(aad);
      decipher.setAuthTag(sealed.subarray(length));
      const plain = decipher.update(sealed.subarray(0, length));
      // Throws if the tag is wrong. The decrypted bytes are then not used.
      decipher.final();
      return plain;
    } catch {
      return undefined;
    }
  }
}

/** Returns a source of random nonces. Each nonce of a batch is used once. */
export function randomNonces(): NonceSource {
  const pool = new Uint8Array(NONCE_BYTES * POOL_NONCES);
  let next = pool.length;
  return (nonce) => {
    if (next === pool.length) {
      randomFillSync(pool);
      next = 0;
    }
    for (let i = 0; i < NONCE_BYTES; i++) nonce[i] = pool[next + i]!;
    next += NONCE_BYTES;
  };
}
