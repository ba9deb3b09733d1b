/**
 * The published files, as this node accepts them. Each publication is a shared key, which every member of the pool can write and delete.
 *
 * With `files.publishers`, only signatures count. A publication then holds until one of the publishers has signed its withdrawal, or a later
 * publication of the same version. So the node keeps the publications that others delete or replace. The publisher also announces its own
 * ones again, for members that start later.
 */

import { setNewest } from "@hearsay/core";
import type { Signer } from "@hearsay/features/identity/protocol/signer";
import type { StoredKey } from "@hearsay/features/state/node/state-port";
import { filePrefix } from "@hearsay/features/state/protocol/config/reserved-keys";
import { NodeError } from "@hearsay/node/api/errors";
import {
  decodeManifest,
  encodeManifest,
  type Manifest,
  maxDateMs,
  signedBytes,
  withdrawalBytes,
} from "../protocol/manifest.ts";
import type { FileNetwork } from "./file-network.ts";

/** Follows the key of a publication in the key of its withdrawal. */
const withdrawnSuffix = "\0withdrawn";
/** How long the pool keeps a withdrawal: ms. */
const withdrawalMs = 30 * 86_400_000;
/** Largest number of publications that are kept although their keys were deleted or replaced. */
const maxKept = 4096;
/** Time without a pause while signatures are checked: ms. Each takes some tenths of a millisecond. */
const stepMs = 5;
/** Time from the deletion of a publication to its repetition: ms. Its withdrawal may still be on the way. */
const repeatMs = 5000;

export class Publications {
  readonly #network: FileNetwork;
  #publishers: readonly string[] | undefined;
  readonly signer: Signer;
  /** Valid manifests by their kind and their bytes. Undefined: invalid. */
  #checked = new Map<string, Manifest | undefined>();
  /** The latest valid publications and withdrawals that are no longer in the pool, by their keys. */
  readonly #kept = new Map<string, Manifest>();
  /** Timers by key. */
  readonly #repeating = new Map<string, unknown>();

  constructor(network: FileNetwork, publishers: readonly string[] | undefined, signer: Signer) {
    this.#network = network;
    this.#publishers = publishers;
    this.signer = signer;
  }

  /** Replaces the list of publishers. Each publication is judged again. */
  setPublishers(publishers: readonly string[] | undefined): void {
    if (publishers?.join() === this.#publishers?.join()) return;
    this.#publishers = publishers;
    this.#checked = new Map();
    for (const [key, { publicKey }] of this.#kept) {
      if (!publishers?.includes(Buffer.from(publicKey).toString("base64url"))) this.#kept.delete(key);
    }
  }

  /** Checks the signatures of all publications without blocking the event loop, so that `list` has nothing left to check. */
  async check(): Promise<void> {
    const { time } = this.#network;
    let since = time.now();
    for (const { key, value } of this.#network.published()) {
      this.#read(key, value);
      if (time.now() - since < stepMs) continue;
      await new Promise<void>((resolve) => time.afterInput(resolve));
      since = time.now();
    }
  }

  /** The valid publications: of all files, or of one name. */
  list(name?: string): Manifest[] {
    const prefix = name === undefined ? filePrefix : `${filePrefix}${name}\0`;
    const latest = new Map<string, Manifest>();
    const note = (key: string, manifest: Manifest | undefined) => {
      const known = latest.get(key);
      if (manifest && (known === undefined || known.publishedAt < manifest.publishedAt)) latest.set(key, manifest);
    };
    const published = this.#network.published().filter(({ key }) => key.startsWith(prefix));
    const before = this.#checked;
    if (name === undefined) this.#checked = new Map();
    for (const { key, value } of published) note(key, this.#read(key, value, before));
    for (const [key, manifest] of this.#kept) if (key.startsWith(prefix)) note(key, manifest);
    return [...latest].flatMap(([key, manifest]) => {
      const withdrawn = this.#publishers && latest.get(key + withdrawnSuffix);
      const isValid = !isWithdrawal(key) && !(withdrawn && withdrawn.publishedAt >= manifest.publishedAt);
      return isValid ? [manifest] : [];
    });
  }

  /** Signs a publication of this node. */
  sign(content: Omit<Manifest, "publishedAt" | "publisher" | "publicKey" | "signature">): Manifest {
    const withdrawn = this.#withdrawalOf(keyOf(content));
    // The latest version is the one that was published last, also if the clocks of its publishers differ.
    const earlier = [withdrawn, ...this.list(content.name)].map((one) => (one?.publishedAt ?? 0) + 1);
    const publishedAt = Math.min(Math.max(this.#network.time.wallNow(), ...earlier), maxDateMs);
    return this.#signed({ ...content, publishedAt }, signedBytes);
  }

  /**
   * The publication of a version: a new one, which makes it the latest, unless another member has published it as the latest.
   * @throws NodeError FILE_EXISTS, NOT_PUBLISHER
   */
  latest(content: Parameters<Publications["sign"]>[0]): Manifest {
    const { name, version, root } = content;
    const all = this.list(name);
    const known = all.find((one) => one.version === version);
    if (known === undefined) return this.sign(content);
    if (Buffer.compare(known.root, root) !== 0)
      throw new NodeError(
        "FILE_EXISTS",
        `${name} ${version} was already published with different content; choose another version`,
      );
    const isOwn = Buffer.from(known.publicKey).toString("base64url") === this.signer.publicKey;
    if (!isOwn && all.every((one) => one === known || one.publishedAt < known.publishedAt)) return known;
    this.#requireListed("publication", "publish");
    return this.sign(content);
  }

  #requireListed(what: string, remedy: string): void {
    if (this.#publishers?.includes(this.signer.publicKey) !== false) return;
    const problem = `this node's key is not in files.publishers, so other members would ignore the ${what}`;
    throw new NodeError("NOT_PUBLISHER", `${problem}; ${remedy} the file on the member that published it`);
  }

  async publish(manifest: Manifest, isWide = false): Promise<void> {
    await this.#network.publish(keyOf(manifest), encodeManifest(manifest), undefined, isWide);
  }

  /** @throws NodeError NOT_PUBLISHER */
  async withdraw(manifests: readonly Manifest[]): Promise<void> {
    this.#requireListed("withdrawal", "withdraw");
    for (const manifest of manifests) {
      const key = keyOf(manifest);
      const publishedAt = Math.max(this.#network.time.wallNow(), manifest.publishedAt);
      const withdrawal = this.#signed({ ...manifest, publishedAt }, withdrawalBytes);
      const isWide = this.#network.isWide?.(key) ?? false;
      await this.#network.publish(key + withdrawnSuffix, encodeManifest(withdrawal), withdrawalMs, isWide);
      // Members without `publishers` follow the key alone.
      await this.#network.unpublish(key);
    }
  }

  /** Called when a member has deleted or replaced a shared key of files, in this zone or in all zones. */
  onReplaced({ key, value }: StoredKey, isWide = false): void {
    const manifest = this.#publishers && this.#read(key, value);
    if (manifest === undefined) return;
    const known = this.#kept.get(key);
    if (known !== undefined && known.publishedAt > manifest.publishedAt) return;
    setNewest(this.#kept, key, manifest, maxKept);
    if (manifest.publisher !== this.#network.name || isWithdrawal(key) || this.#repeating.has(key)) return;
    const repeat = () => void this.#repeat(key, manifest, isWide);
    this.#repeating.set(key, this.#network.time.setTimer(repeat, repeatMs));
  }

  close(): void {
    for (const timer of this.#repeating.values()) this.#network.time.clearTimer(timer);
  }

  /** Announces a publication of this node again, unless its withdrawal or a later one was signed. */
  async #repeat(key: string, manifest: Manifest, isWide: boolean): Promise<void> {
    this.#repeating.delete(key);
    const { name, version } = manifest;
    const isCurrent = this.list(name).some((one) => Buffer.compare(one.signature, manifest.signature) === 0);
    const bytes = encodeManifest(manifest);
    const isThere = this.#network.published().some((one) => one.key === key && Buffer.compare(one.value, bytes) === 0);
    if (!isCurrent || isThere) return;
    const text = `${name} ${version} was withdrawn without a signature from a key in files.publishers, so it is being republished`;
    this.#network.logger?.warn({ file: name }, text);
    // The node may have left.
    await this.publish(manifest, isWide).catch(() => {});
  }

  #withdrawalOf(key: string): Manifest | undefined {
    const withdrawal = key + withdrawnSuffix;
    const stored = this.#network.published().find((one) => one.key === withdrawal);
    return stored && this.#read(withdrawal, stored.value);
  }

  #signed(manifest: Omit<Manifest, "publisher" | "publicKey" | "signature">, bytesOf: typeof signedBytes): Manifest {
    const publicKey = new Uint8Array(Buffer.from(this.signer.publicKey, "base64url"));
    const unsigned = { ...manifest, publisher: this.#network.name, publicKey };
    return { ...unsigned, signature: this.signer.sign(bytesOf(unsigned)) };
  }

  /** The manifest in a shared key. Undefined if it is invalid, or signed by a key that this node does not accept. */
  #read(key: string, value: Uint8Array, known = this.#checked): Manifest | undefined {
    const isEnd = isWithdrawal(key);
    const id = `${isEnd ? "-" : "+"}${Buffer.from(value).toString("latin1")}`;
    const manifest = known.has(id) ? known.get(id) : this.#check(value, isEnd);
    this.#checked.set(id, manifest);
    return manifest && keyOf(manifest) + (isEnd ? withdrawnSuffix : "") === key ? manifest : undefined;
  }

  #check(value: Uint8Array, isEnd: boolean): Manifest | undefined {
    const manifest = decodeManifest(value);
    if (manifest === undefined) return undefined;
    const publicKey = Buffer.from(manifest.publicKey).toString("base64url");
    // Without `publishers`, the end of the key withdraws a file. This node's own withdrawals still matter to `sign`.
    const isAccepted = this.#publishers?.includes(publicKey) ?? (!isEnd || publicKey === this.signer.publicKey);
    if (!isAccepted) return undefined;
    const bytes = isEnd ? withdrawalBytes(manifest) : signedBytes(manifest);
    return this.signer.verify(bytes, manifest.signature, publicKey) ? manifest : undefined;
  }
}

const isWithdrawal = (key: string) => key.endsWith(withdrawnSuffix);

/** The shared key of a published file. */
export function keyOf({ name, version }: Pick<Manifest, "name" | "version">): string {
  return `${filePrefix}${name}\0${version}`;
}
