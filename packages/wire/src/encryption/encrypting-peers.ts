/**
 * The peers that encrypt their messages, while encryption is introduced in a running pool (`verifyOutgoing: false`). A memberlist
 * node accepts one form only, so each peer gets messages in the form that it has last used itself.
 */
import { type Endpoint, evictOldest } from "@hearsay/core";

/** Most remembered peers. The one that has been silent for longest is dropped for a new one. */
const maxPeers = 16_384;

export class EncryptingPeers {
  readonly #peers = new Set<string>();

  has(peer: Endpoint): boolean {
    return this.#peers.has(keyOf(peer));
  }

  /** The peer has sent a message in this form. */
  note(peer: Endpoint, isEncrypted: boolean): void {
    const key = keyOf(peer);
    this.#peers.delete(key);
    if (!isEncrypted) return;
    this.#peers.add(key);
    evictOldest(this.#peers, maxPeers);
  }
}

const keyOf = ({ address, port }: Endpoint) => `${address} ${port}`;
