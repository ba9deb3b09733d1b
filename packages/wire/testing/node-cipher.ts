/**
 * Implements this package's `Cipher` with AES-GCM of node:crypto. For tests only; `@hearsay/node` has the implementation for
 * nodes.
 */
import { createCipheriv, createDecipheriv, createSecretKey } from "node:crypto";
import type { Cipher } from "../src/encryption/cipher.ts";

export function nodeCipher(bytes: Uint8Array): Cipher {
  const key = createSecretKey(bytes);
  const algorithm = `aes-${bytes.length * 8}-gcm` as "aes-128-gcm";
  return {
    seal(nonce, aad, plain, target, offset) {
      const cipher = createCipheriv(algorithm, key, nonce);
      cipher.setAAD(aad);
      target.set(cipher.update(plain), offset);
      cipher.final();
      target.set(cipher.getAuthTag(), offset + plain.length);
    },
    open(nonce, aad, sealed) {
      if (sealed.length < 16) return undefined;
      const decipher = createDecipheriv(algorithm, key, nonce, { authTagLength: 16 });
      decipher.setAAD(aad);
      decipher.setAuthTag(sealed.subarray(sealed.length - 16));
      const plain = decipher.update(sealed.subarray(0, sealed.length - 16));
      try {
        decipher.final();
        return plain;
      } catch {
        return undefined;
      }
    },
  };
}

/** Always the nonce with which the vectors were encrypted. */
export function fixedNonce(bytes: Uint8Array): (nonce: Uint8Array) => void {
  return (nonce) => nonce.set(bytes);
}
