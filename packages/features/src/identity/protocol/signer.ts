/** Port to the signatures of the platform: Ed25519 (RFC 8032). The pure packages have none of their own. */

export interface Signer {
  /** Public key of this node: 32 bytes as base64url, 43 characters. */
  readonly publicKey: string;
  /** Number of this start of the node. It is higher than the numbers of all earlier starts with the same key: 1 … 2^48 - 1. */
  readonly start: number;
  /** Signature of the bytes: 64 bytes. */
  sign(bytes: Uint8Array): Uint8Array;
  /** Whether the signature is valid. Never throws: all arguments come from peers. */
  verify(bytes: Uint8Array, signature: Uint8Array, publicKey: string): boolean;
  /** SHA-256: 32 bytes. */
  hash(bytes: Uint8Array): Uint8Array;
  /** Unpredictable bytes. */
  randomBytes(length: number): Uint8Array;
}

export const signatureBytes = 64;
