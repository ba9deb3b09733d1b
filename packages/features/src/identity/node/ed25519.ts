/** Ed25519 keys and signatures with `node:crypto`, for the signed claims of `@hearsay/extended`. */

import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  sign,
  verify,
} from "node:crypto";
import type { Signer } from "../protocol/signer.ts";

/** Both keys are 32 bytes as base64url, as in a JSON Web Key (RFC 8037). */
export interface KeyPair {
  readonly publicKey: string;
  readonly privateKey: string;
}

const ED25519 = { kty: "OKP", crv: "Ed25519" } as const;

/** Node.js accepts JWK encodings here, but `@types/node` declares only PEM and DER. */
const generateJwkPair = generateKeyPairSync as unknown as (
  type: "ed25519",
  options: Record<"publicKeyEncoding" | "privateKeyEncoding", { format: "jwk" }>,
) => { privateKey: { x: string; d: string } };

/**
 * The generating call also exports the keys. A later `export()` can deadlock Node.js 20: it holds the key's lock while
 * it allocates, and a garbage collection that frees the finished generation job waits for the same lock.
 */
export function newKeyPair(): KeyPair {
  const jwk = { format: "jwk" } as const;
  const { x, d } = generateJwkPair("ed25519", { publicKeyEncoding: jwk, privateKeyEncoding: jwk }).privateKey;
  return { publicKey: x, privateKey: d };
}

/** Whether the two keys belong together. */
export function isKeyPair({ publicKey, privateKey }: KeyPair): boolean {
  try {
    const key = createPrivateKey({ key: { ...ED25519, x: publicKey, d: privateKey }, format: "jwk" });
    return createPublicKey(key).export({ format: "jwk" }).x === publicKey;
  } catch {
    return false;
  }
}

/** @param start see `Signer.start` */
export function createSigner({ publicKey, privateKey }: KeyPair, start: number): Signer {
  const key = createPrivateKey({ key: { ...ED25519, x: publicKey, d: privateKey }, format: "jwk" });
  return {
    publicKey,
    start,
    sign: (bytes) => sign(null, bytes, key),
    verify: verifySignature,
    hash: (bytes) => createHash("sha256").update(bytes).digest(),
    randomBytes: (length) => randomBytes(length),
  };
}

export function verifySignature(bytes: Uint8Array, signature: Uint8Array, publicKey: string): boolean {
  try {
    return verify(null, bytes, createPublicKey({ key: { ...ED25519, x: publicKey }, format: "jwk" }), signature);
  } catch {
    // Not every text of the right length is a key.
    return false;
  }
}
