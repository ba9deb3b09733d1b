/**
 * Encrypted form of a message: version byte, nonce, ciphertext, tag (memberlist security.go encryptPayload). Version 1 encrypts
 * the payload as it is. Version 0 pads it to whole blocks first; only peers that speak protocol 1 send it.
 *
 * The tag does not cover the version byte, so an attacker can change a recorded packet from version 1 to version 0. Therefore
 * all bytes of the padding are checked, and version 0 can be switched off.
 */

import { type DropReason, equalBytes } from "@hearsay/core";
import type { ByteBuffer } from "../bytes/byte-buffer.ts";
import { viewOf } from "../bytes/byte-views.ts";
import type { Cipher, CipherFactory, NonceSource } from "./cipher.ts";
import type { Keyring } from "./keyring.ts";

/** memberlist defines the sizes in this file (`security.go nonceSize`, `tagSize`, `blockSize`). */
const nonceBytes = 12;
export const tagBytes = 16;
/** Version byte and nonce, before the ciphertext. */
export const envelopeHeadBytes = 1 + nonceBytes;
/** Bytes of the packet budget for encryption, by version. Version 0 counts the longest padding. */
export const envelopeOverhead = [envelopeHeadBytes + 16 + tagBytes, envelopeHeadBytes + tagBytes] as const;
const blockBytes = 16;

interface EnvelopeOptions {
  readonly keyring: Keyring;
  readonly cipherFactory: CipherFactory;
  readonly nonceSource: NonceSource;
  /** Version of outgoing messages. */
  readonly version: 0 | 1;
  readonly acceptVersion0: boolean;
}

export class Envelope {
  /** The key of the last successful `open`. */
  openedWith: Uint8Array | undefined;
  private readonly options: EnvelopeOptions;
  private readonly nonce = new Uint8Array(nonceBytes);
  /** The keys of `ciphers`. */
  private keys: Uint8Array[] = [];
  private ciphers: Cipher[] = [];
  private revision = -1;

  constructor(options: EnvelopeOptions) {
    this.options = options;
  }

  /** Whether the keyring has a key. */
  get active(): boolean {
    return this.options.keyring.size > 0;
  }

  /** Length of the encrypted form of a payload. */
  sealedBytes(plainBytes: number): number {
    const padding = this.options.version === 0 ? blockBytes - (plainBytes % blockBytes) : 0;
    return envelopeHeadBytes + plainBytes + padding + tagBytes;
  }

  /**
   * Encrypts the payload at `bytes[start + 13..end)` in place. The encrypted form begins at `start`; returns the offset after
   * it. The array must have space for it, see `sealedBytes`.
   * @param key encrypts in place of the primary key, if the keyring has it
   */
  seal(bytes: Uint8Array, start: number, end: number, aad: Uint8Array, key?: Uint8Array): number {
    const body = start + envelopeHeadBytes;
    let plainEnd = end;
    if (this.options.version === 0) {
      const padding = blockBytes - ((end - body) % blockBytes);
      bytes.fill(padding, end, end + padding);
      plainEnd = end + padding;
    }
    this.options.nonceSource(this.nonce);
    bytes[start] = this.options.version;
    bytes.set(this.nonce, start + 1);
    const ciphers = this.current();
    const chosen = key && ciphers[this.keys.findIndex((installed) => equalBytes(installed, key))];
    (chosen ?? ciphers[0]!).seal(this.nonce, aad, viewOf(bytes, body, plainEnd), bytes, body);
    return plainEnd + tagBytes;
  }

  /** Decrypts the encrypted form at `bytes[start..end)` into `plain`, whose contents are undefined after a failure. */
  open(bytes: Uint8Array, start: number, end: number, aad: Uint8Array, plain: ByteBuffer): DropReason | undefined {
    const version = bytes[start];
    if (start >= end || version! > 1 || (version === 0 && !this.options.acceptVersion0)) return "encryption-version";
    const length = end - start - envelopeHeadBytes - tagBytes;
    if (length < (version === 0 ? blockBytes : 0)) return "decrypt-failed";
    this.nonce.set(viewOf(bytes, start + 1, start + envelopeHeadBytes));
    const sealed = viewOf(bytes, start + envelopeHeadBytes, end);
    for (const cipher of this.current()) {
      const opened = cipher.open(this.nonce, aad, sealed);
      if (!opened) continue;
      const kept = version === 0 ? unpadded(opened, length) : length;
      if (kept < 0) return "decrypt-failed";
      plain.ensure(length).set(opened);
      plain.length = kept;
      this.openedWith = this.keys[this.ciphers.indexOf(cipher)];
      return undefined;
    }
    return "decrypt-failed";
  }

  /** A cipher for each key, the primary one first. */
  current(): readonly Cipher[] {
    const { keyring, cipherFactory } = this.options;
    if (this.revision !== keyring.revision) {
      this.keys = keyring.keys();
      this.ciphers = this.keys.map(cipherFactory);
      this.revision = keyring.revision;
    }
    return this.ciphers;
  }

  /** A cipher for each of `Keyring.retired`. */
  retired(): readonly Cipher[] {
    return this.options.keyring.retired().map(this.options.cipherFactory);
  }
}

/** Length without the padding; −1 if the padding is invalid. */
function unpadded(bytes: Uint8Array, length: number): number {
  const padding = bytes[length - 1]!;
  if (length % blockBytes !== 0 || padding < 1 || padding > blockBytes) return -1;
  for (let i = length - padding; i < length; i++) if (bytes[i] !== padding) return -1;
  return length - padding;
}
