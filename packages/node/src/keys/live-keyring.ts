/**
 * Applies the key queries of the pool to the codec's keyring, and saves the keyring file if there is one. Error messages are
 * Serf's, because they are sent to the member that requested the change.
 */

import type { KeyringPort } from "@hearsay/serf";
import { type Keyring, KeyringError, type KeyringErrorCode } from "@hearsay/wire";
import { writeKeyringFile } from "./keyring-file.ts";

/** More keys than a rotation needs. A packet that no other key decrypts is tried with each. */
const MAX_KEYS = 256;

const words: Readonly<Record<KeyringErrorCode, string>> = {
  "key-length": "key size must be 16, 24 or 32 bytes",
  "key-unknown": "requested key is not in the keyring",
  "key-primary": "removing the primary key is not allowed",
};

const NO_OWN_KEY = "No keyring (the member uses its account's key); start all members with a key from: hearsay keygen";

function refuse(): never {
  throw new Error(NO_OWN_KEY);
}

/**
 * Answers the key queries of a node that runs on its account's key. A change would lock out each process that starts later, and
 * a list would reveal the key of the account's other pools.
 */
export const accountKeyring: KeyringPort = {
  install: refuse,
  use: refuse,
  remove: refuse,
  keys: () => [],
  whyEmpty: NO_OWN_KEY,
};

export class LiveKeyring implements KeyringPort {
  readonly #ring: Keyring;
  readonly #path: string | undefined;
  readonly #write: typeof writeKeyringFile;

  /** @param path keyring file, rewritten after every successful operation; undefined: the keys are kept in memory only */
  constructor(ring: Keyring, path: string | undefined, write = writeKeyringFile) {
    this.#ring = ring;
    this.#path = path;
    this.#write = write;
  }

  install(key: Uint8Array): void {
    if (this.#ring.size >= MAX_KEYS && !this.#ring.has(key)) {
      throw new Error(`the keyring is full (${MAX_KEYS} keys); remove old keys first`);
    }
    this.#change(() => this.#ring.add(key));
  }

  use(key: Uint8Array): void {
    this.#change(() => this.#ring.use(key));
  }

  remove(key: Uint8Array): void {
    this.#change(() => this.#ring.remove(key));
  }

  keys(): readonly Uint8Array[] {
    return this.#ring.keys();
  }

  /**
   * As in Serf, the file is also written if the keys have not changed: repeating an operation after a failed write repairs the
   * file.
   */
  #change(change: () => void): void {
    try {
      change();
    } catch (error) {
      throw error instanceof KeyringError ? new Error(words[error.code]) : error;
    }
    if (this.#path === undefined) return;
    try {
      this.#write(this.#path, this.#ring.keys());
    } catch (error) {
      // As in Serf, the keyring in memory keeps the change: the pool uses the key, whether or not this node could save it.
      const reason = error instanceof Error ? error.message : String(error);
      throw new Error(`Failed to write keyring file: ${reason}`, { cause: error });
    }
  }
}
