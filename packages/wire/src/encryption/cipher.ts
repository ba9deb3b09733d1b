/**
 * Interface for AES-GCM. This package contains no cryptography: the creator of a codec passes a `CipherFactory`
 * (`@hearsay/node` has one based on `node:crypto`) and a source of nonces.
 */

/** Cipher for one key, with 12-byte nonces and 16-byte tags. Synchronous. */
export interface Cipher {
  /**
   * Encrypts `plain`. Writes the ciphertext and the tag, `plain.length + 16` bytes, into `target` at `offset`. `plain` may be
   * the part of `target` that starts at `offset`. All arguments are only valid during the call.
   */
  seal(nonce: Uint8Array, aad: Uint8Array, plain: Uint8Array, target: Uint8Array, offset: number): void;
  /**
   * Checks the tag at the end of `sealed`, and returns the plaintext in new memory, which the caller may keep. Returns undefined if
   * the tag is wrong. Must not throw, whatever the bytes are.
   */
  open(nonce: Uint8Array, aad: Uint8Array, sealed: Uint8Array): Uint8Array | undefined;
}

/** @param key 16, 24 or 32 bytes. The factory must copy the array to keep it. */
export type CipherFactory = (key: Uint8Array) => Cipher;

/** Fills in a 12-byte nonce that was never used with this key, from a cryptographic random source. */
export type NonceSource = (nonce: Uint8Array) => void;
