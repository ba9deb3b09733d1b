/**
 * Keyring of a pool: an ordered list of different keys. The first one is the primary key, which encrypts. For decryption, all
 * keys are tried in order (memberlist keyring.go). Several codecs may share a keyring; `revision` shows them changes.
 */

import { copyOf } from "../bytes/byte-views.ts";

export type KeyringErrorCode = "key-length" | "key-unknown" | "key-primary";

/** The keyring refuses a change, and stays as it was. */
export class KeyringError extends Error {
  override readonly name = "KeyringError";
  readonly code: KeyringErrorCode;

  constructor(code: KeyringErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

/** How long a removed key still opens the batches of connections, which may wait in TCP buffers during a whole rotation: ms. */
const retiredMs = 10_000;
/** Most removed keys that are kept for that. */
const maxRetired = 16;

export class Keyring {
  private list: Uint8Array[] = [];
  private changes = 0;
  private removed: { readonly key: Uint8Array; readonly until: number }[] = [];
  private readonly now: (() => number) | undefined;

  /**
   * @param keys 16, 24 or 32 bytes each; copied; duplicates are dropped. The first is the primary key
   * @param now monotonic ms. Without a clock `retired` is always empty
   */
  constructor(keys: Iterable<Uint8Array> = [], now?: () => number) {
    this.now = now;
    for (const key of keys) this.add(key);
  }

  /** Number of keys. With 0, nothing is encrypted. */
  get size(): number {
    return this.list.length;
  }

  /** Copy of the primary key; undefined if there are no keys. */
  get primary(): Uint8Array | undefined {
    return this.list.length > 0 ? copyOf(this.list[0]!) : undefined;
  }

  /** Increases with every change. */
  get revision(): number {
    return this.changes;
  }

  /** Copies of all keys, the primary one first. */
  keys(): Uint8Array[] {
    return this.list.map((key) => copyOf(key));
  }

  /** Copies of the keys that were removed within the last `retiredMs`. */
  retired(): Uint8Array[] {
    this.removed = this.removed.filter(({ until }) => this.now!() < until);
    return this.removed.map(({ key }) => copyOf(key));
  }

  has(key: Uint8Array): boolean {
    return this.indexOf(key) >= 0;
  }

  /** Appends a key. In an empty keyring it becomes the primary key. A key that is already there keeps its place. */
  add(key: Uint8Array): void {
    if (key.length !== 16 && key.length !== 24 && key.length !== 32)
      throw new KeyringError("key-length", `a key must be 16, 24 or 32 bytes long, received ${key.length}`);
    if (this.has(key)) return;
    this.list.push(copyOf(key));
    this.changes++;
  }

  /** Makes an existing key the primary one. */
  use(key: Uint8Array): void {
    const index = this.indexOf(key);
    if (index < 0)
      throw new KeyringError("key-unknown", "a key must be installed before it can become the primary key");
    if (index === 0) return;
    this.list.unshift(...this.list.splice(index, 1));
    this.changes++;
  }

  /** Removes a key, if it is there. The primary key cannot be removed. */
  remove(key: Uint8Array): void {
    const index = this.indexOf(key);
    if (index === 0)
      throw new KeyringError("key-primary", "the primary key cannot be removed; make another key primary first");
    if (index < 0) return;
    this.list.splice(index, 1);
    this.changes++;
    if (this.now)
      this.removed = [...this.removed, { key: copyOf(key), until: this.now() + retiredMs }].slice(-maxRetired);
  }

  private indexOf(key: Uint8Array): number {
    return this.list.findIndex((known) => known.length === key.length && known.every((byte, i) => byte === key[i]));
  }
}
