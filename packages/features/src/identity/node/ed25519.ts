/** Ed25519 keys and signatures with `node:crypto`, for signed claims. */

import { createHash, createPrivateKey, createPublicKey, randomBytes, sign, verify } from "node:crypto";
import type { Signer } from "../protocol/signer.ts";

/** Both keys are 32 bytes as base64url, as in a JSON Web Key (RFC 8037). */
export interface KeyPair {
  readonly publicKey: string;
  readonly privateKey: string;
}

const ED25519 = { kty: "OKP", crv: "Ed25519" } as const;

/** The bytes before the 32 of a private key in PKCS #8 (RFC 8410, section 10.3). */
const PKCS8_HEAD = Buffer.from("302e020100300506032b657004220420", "hex");

type RandomBytes = (length: number) => Uint8Array;

/** A private key is 32 random bytes (RFC 8032, section 5.1.5). The export of a key from `generateKeyPairSync` can deadlock Node.js 20. */
export function newKeyPair(random: RandomBytes = randomBytes): KeyPair {
  const key = createPrivateKey({ key: Buffer.concat([PKCS8_HEAD, random(32)]), format: "der", type: "pkcs8" });
  const { x, d } = key.export({ format: "jwk" });
  return { publicKey: x!, privateKey: d! };
}

export const isPublicKey = (key: unknown): key is string => typeof key === "string" && /^[A-Za-z0-9_-]{43}$/.test(key);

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
export function createSigner(
  { publicKey, privateKey }: KeyPair,
  start: number,
  random: RandomBytes = randomBytes,
): Signer {
  const key = createPrivateKey({ key: { ...ED25519, x: publicKey, d: privateKey }, format: "jwk" });
  return {
    publicKey,
    start,
    sign: (bytes) => sign(null, bytes, key),
    verify: verifySignature,
    hash: (bytes) => createHash("sha256").update(bytes).digest(),
    randomBytes: random,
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
