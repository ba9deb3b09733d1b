/**
 * Decides whether a peer's lack of a restored key proves a deletion that the pool has forgotten (`restored-keys.ts`). It does if the pool once had
 * the key, and the peer's map descends from the map of that pool.
 *
 * The *origin* names the line of descent: the time at which the map began. A replica takes over another one's origin only when it holds all of that
 * replica's keys. So a member in its first fetch, and a pool that has restarted empty, have origins of their own, and cause no deletion.
 */
import type { Endpoint, Zone } from "@hearsay/core";
import type { HashTree } from "../codec/hash-tree.ts";
import { type ExchangeStep, type LineageLine, type SharedWrite, type StateMessage, Tree } from "../codec/messages.ts";
import type { SavedLineage } from "../codec/snapshot.ts";
import type { SharedEntry, SharedMap } from "../maps/shared-map.ts";
import type { Peers } from "../model/peers.ts";
import { PeerView } from "./peer-view.ts";
import { PoolContact } from "./pool-contact.ts";
import { RestoredKeys } from "./restored-keys.ts";

interface LineageParts {
  readonly name: string;
  readonly shared: SharedMap;
  /** Hash tree of the shared map. */
  readonly keys: HashTree;
  readonly peers: Peers;
}

export class Lineage {
  /** Whether this node or a peer has a state file. Other pools send no origins. */
  isNeeded = false;
  readonly restored: RestoredKeys;
  readonly contact: PoolContact;
  readonly #parts: LineageParts;
  /** Wall-clock ms. */
  #originMs = 0;
  #hasMetPeer = false;
  /** The live keys that no peer is known to have had. */
  readonly #unconfirmed = new Set<string>();
  #confirmations = 0;
  /** The restored state file, if it has this node's origin. It also describes the keys of its log. */
  #file: Pick<SavedLineage, "name" | "contactMs"> | undefined;
  /** The latest answer to a fetch. */
  #fetched: { readonly from: Endpoint; readonly line: LineageLine } | undefined;

  constructor(parts: LineageParts, zone: Zone | undefined, onDiscarded: (count: number) => void) {
    this.#parts = parts;
    this.restored = new RestoredKeys(parts.shared, parts.keys, onDiscarded);
    this.contact = new PoolContact(parts.peers, zone);
  }

  /** The first call counts. */
  start(wallMs: number): void {
    this.#originMs ||= Math.max(1, Math.floor(wallMs));
  }

  /**
   * For a message of anti-entropy. A node that withholds keys must not pass its origin on. A node with a gap may hold deleted keys, so it names no
   * horizon.
   */
  get line(): LineageLine | undefined {
    if (!this.isNeeded || this.restored.isWithholding) return undefined;
    const { gapFromMs, peerHorizonMs } = this.restored;
    const horizonMs = gapFromMs === undefined ? Math.max(this.#parts.shared.record.horizonMs, peerHorizonMs) : 0;
    return { originMs: this.#originMs, horizonMs };
  }

  /** For the state file. */
  get saved(): SavedLineage | undefined {
    if (!this.isNeeded) return undefined;
    return {
      originMs: this.#originMs,
      name: this.#parts.name,
      contactMs: this.contact.untilMs,
      gapFromMs: this.restored.gapFromMs,
      unconfirmed: [...this.#unconfirmed],
    };
  }

  /** Changes with `saved`, unless the map changes too. */
  get checksum(): string {
    if (!this.isNeeded) return "";
    return [this.#originMs, this.contact.untilMs, this.restored.gapFromMs, this.#confirmations].join();
  }

  onEntry(entry: SharedEntry): void {
    this.onDropped(entry.key);
    this.contact.onWrite(entry);
    if (!entry.dead && entry.writer === this.#parts.name) this.#unconfirmed.add(entry.key);
  }

  onDropped(key: string): void {
    this.#unconfirmed.delete(key);
    this.restored.delete(key);
  }

  /**
   * To be called with the writes that a snapshot has added to the map.
   * @param saved undefined for a record of the log, and for a file of 0.13.0 or earlier
   */
  onRestored(writes: readonly SharedWrite[], saved: SavedLineage | undefined): void {
    if (saved && !this.#hasMetPeer) {
      this.#originMs = saved.originMs;
      this.restored.gapFromMs = saved.gapFromMs;
    }
    if (saved)
      this.#file = saved.originMs === this.#originMs ? { name: saved.name, contactMs: saved.contactMs } : undefined;
    const file = this.#file;
    const unconfirmed = new Set(saved?.unconfirmed);
    for (const { key, writer, ms } of writes) {
      if (this.#parts.shared.get(key)?.dead !== false) continue;
      const hadPeer = saved ? !unconfirmed.has(key) : writer !== file?.name;
      if (file && hadPeer && ms <= file.contactMs) {
        this.#unconfirmed.delete(key);
        this.restored.add(key);
      } else this.#unconfirmed.add(key);
    }
  }

  /** To be called before the message's deletions are applied, and before it is answered. */
  onMessage(from: Endpoint, message: StateMessage, isFetched: boolean, wallMs: number, now: number): void {
    const lineage = message.kind === "exchange" ? message.lineage : undefined;
    this.isNeeded ||= lineage !== undefined;
    if (!this.isNeeded) return;
    this.contact.onMessage(from, wallMs);
    if (isFetched) this.#fetched = lineage && { from, line: lineage };
    if (message.kind !== "exchange") return;
    const { keys } = this.#parts;
    if (lineage && this.#isWitness(lineage)) {
      this.restored.withhold(message, lineage.horizonMs, now);
      const view = new PeerView(message, keys);
      this.restored.discard((key) => view.lacks(key), wallMs);
    }
    if (this.#unconfirmed.size > 0) this.#confirm(new PeerView(message, keys));
    if (lineage && message.roots?.[Tree.keys] === keys.root) this.#merge(lineage);
  }

  /**
   * Whether to apply the deletions of a message. A peer that withholds keys names no horizon, so its record would close this node's gap
   * unnoticed.
   */
  takesDeletions({ lineage }: ExchangeStep): boolean {
    return lineage !== undefined || this.restored.isWithholding || !this.restored.hasUnchanged;
  }

  /** To be called when this node has fetched all keys of a peer. */
  onFetched(from: Endpoint, wallMs: number): void {
    if (this.#fetched?.from !== from) return;
    const { line } = this.#fetched;
    if (this.#isWitness(line)) this.restored.discard(() => true, wallMs);
    this.#merge(line);
  }

  /** Whether a peer with this line would have each restored key that was not deleted, and may have forgotten the deletion of the others. */
  #isWitness({ originMs, horizonMs }: LineageLine): boolean {
    return originMs === this.#originMs && this.restored.hasGapBefore(horizonMs);
  }

  #confirm(view: PeerView): void {
    if (view.isEmpty) return;
    for (const key of this.#unconfirmed) {
      if (!view.holds(key, this.#parts.shared.get(key)!.hash)) continue;
      this.#unconfirmed.delete(key);
      this.#confirmations++;
    }
  }

  /**
   * The older origin wins, unless the younger map has forgotten deletions of its own time. That map is a pool that has lost its data, and it
   * must not become a witness for the other old files.
   */
  #merge({ originMs, horizonMs }: LineageLine): void {
    this.#hasMetPeer = true;
    if (this.restored.isWithholding) return;
    const [olderMs, youngerMs] = [Math.min(originMs, this.#originMs), Math.max(originMs, this.#originMs)];
    this.#originMs = youngerMs > Math.max(horizonMs, this.#parts.shared.record.horizonMs) ? olderMs : youngerMs;
  }
}
