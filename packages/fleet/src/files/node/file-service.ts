/** Publishes, fetches and lists files. */

import type { Signer } from "@hearsay/features/identity/protocol/signer";
import { abortable, abortedError, closedError, NodeError, throwIfAborted } from "@hearsay/node/api/errors";
import { within } from "@hearsay/node/time/pause";
import { SerialQueue } from "@hearsay/node/time/serial-queue";
import { deleteChunk } from "../protocol/chunk-set.ts";
import type { HeirRequest, HeirStatus } from "../protocol/heir-messages.ts";
import type { Manifest } from "../protocol/manifest.ts";
import { Pacer } from "../protocol/pacer.ts";
import type { PoolFile } from "./file-api.ts";
import type { FileNetwork } from "./file-network.ts";
import type { FileSettings } from "./file-options.ts";
import { type Content, FileStore, storageError } from "./file-store.ts";
import type { HeldFile } from "./hand-over.ts";
import { KnownPeers } from "./known-peers.ts";
import { keyOf, Publications } from "./publications.ts";
import { RunningDownload } from "./running-download.ts";
import type { StoredFile } from "./stored-file.ts";
import { unavailableFile } from "./unavailable-file.ts";
import { type SendReply, SentChunks, type UploadFiles, Uploads } from "./uploads.ts";

/** How long `fetch` waits for a manifest that may still be spreading, and the interval of its checks: ms. A wrong name fails only after that wait. */
const manifestMs = 10_000;
const lookMs = 100;
/** Time after which a file that could not be fetched for others is tried again: ms. Lower values cost more failed downloads. */
const obtainMs = 60_000;
/** Downloads after which a call fails if the file is still damaged on the disk. Each further one would transfer data to a broken disk. */
const maxDownloads = 3;
/** Shortest time between two `file-progress` events about one file: ms. Four in a second suffice for a progress bar. */
const progressMs = 250;
/** Longest time that an heir delays its reply while it fetches the file: ms. Lower values make the leaving member ask more often. */
const heirReplyMs = 1000;

interface Active {
  readonly download: RunningDownload;
  /** As `RunningDownload.done`, with an error for the caller. */
  readonly done: Promise<void>;
  /** Calls that wait for the file. */
  waiting: number;
}

export class FileService {
  readonly #network: FileNetwork;
  readonly #settings: FileSettings;
  readonly #store: FileStore;
  readonly #uploads: Uploads;
  readonly #sent = new SentChunks();
  readonly #downloadPacer: Pacer;
  /** By the id of the file. */
  readonly #active = new Map<string, Active>();
  readonly #peers = new Map<string, KnownPeers>();
  readonly #reportedAt = new Map<string, number>();
  readonly #onProgress: (file: PoolFile) => void;
  readonly publications: Publications;
  /** By the root of a file that could not be fetched for others: when it may be tried again. */
  readonly #obtainAt = new Map<string, number>();
  /** Files that are being created for others, by their root. */
  readonly #obtaining = new Map<string, Promise<StoredFile | undefined>>();
  /** The calls of `#beginToInherit` run one after the other, so that no two count the same free space. */
  readonly #inheriting = new SerialQueue();
  #isPaused = false;
  #closed = false;

  private constructor(
    network: FileNetwork,
    settings: FileSettings,
    store: FileStore,
    signer: Signer,
    onProgress: (file: PoolFile) => void,
  ) {
    this.#network = network;
    this.#settings = settings;
    this.#store = store;
    this.publications = new Publications(network, settings.publishers, signer);
    store.listed = () => this.publications.list();
    store.onInheritedEvicted = ({ name, version }) => {
      const text = `${name} ${version} was evicted for a version that must be installed, and may have been the pool's only copy; if fetches fail, publish again`;
      network.logger?.warn({ file: name }, text);
    };
    this.#onProgress = onProgress;
    this.#downloadPacer = new Pacer(settings.downloadRate, network.time.now());
    this.#uploads = new Uploads(network, settings);
  }

  /** @throws NodeError FILE_STORAGE */
  static async open(
    network: FileNetwork,
    settings: FileSettings,
    onProgress: (file: PoolFile) => void,
  ): Promise<FileService> {
    const store = await FileStore.open(settings.folder, settings.maxBytes, network.isNeeded, network.disk);
    const signer = await network.signer(store.folder).catch(async (error: Error) => {
      await store.close();
      throw new NodeError("FILE_STORAGE", error.message.replace(/^identityFile: /, ""), { cause: error });
    });
    return new FileService(network, settings, store, signer, onProgress);
  }

  /** Continues the downloads after `pause`, and those that the last run has not finished. */
  resume(): void {
    this.#isPaused = false;
    for (const { download } of this.#active.values()) download.resume();
    for (const file of this.#store.files()) if (!file.isComplete && file.wanted) this.#download(file);
  }

  /** Requests nothing more until `resume`. */
  pause(): void {
    this.#isPaused = true;
    for (const { download } of this.#active.values()) download.pause();
  }

  /** Monotonic ms. */
  now(): number {
    return this.#network.time.now();
  }

  /** Whether files are being fetched. */
  get isFetching(): boolean {
    return this.#active.size > 0;
  }

  /** Answers a request for a part of a file. */
  answer(from: string, body: Uint8Array, files: UploadFiles, send: SendReply): void {
    void this.#uploads.answer(from, body, files, send);
  }

  /** A file with this content. Fetches it if it is published and missing here. After a failure, tries again a minute later. */
  async obtain(root: Uint8Array): Promise<StoredFile | undefined> {
    return this.#obtainOnce(root, this.withRoot(root));
  }

  /**
   * As `obtain`, for a version that no peer has asked for yet, so no file that a roll-out needs is evicted for it. Resolves when the
   * download has begun. Undefined: the version is not published, or has no space.
   */
  async prefetch(name: string, version: string): Promise<StoredFile | undefined> {
    const manifest = this.publications.list(name).find((one) => one.version === version);
    if (manifest === undefined) return undefined;
    const known = this.#store.find(manifest);
    const hasSpace =
      known?.isComplete ||
      known?.wanted ||
      (await this.#store.hasSpareSpace(manifest.size - (known?.bytes ?? 0), manifest));
    return hasSpace ? this.#obtainOnce(manifest.root, known, manifest) : undefined;
  }

  async #obtainOnce(
    root: Uint8Array,
    known: StoredFile | undefined,
    manifest = known?.manifest,
  ): Promise<StoredFile | undefined> {
    if (known && (known.isComplete || this.#active.has(known.id))) return known;
    const key = hex(root);
    if ((this.#obtainAt.get(key) ?? 0) > this.now()) return known;
    let obtaining = this.#obtaining.get(key);
    if (obtaining === undefined) {
      obtaining = this.#obtain(root, known, manifest).finally(() => this.#obtaining.delete(key));
      this.#obtaining.set(key, obtaining);
    }
    return obtaining;
  }

  async #obtain(
    root: Uint8Array,
    known: StoredFile | undefined,
    given: Manifest | undefined,
  ): Promise<StoredFile | undefined> {
    const manifest = given ?? (await this.#publishedWith(root));
    if (manifest === undefined) return undefined;
    const onFailure = (file = known) => {
      this.#obtainAt.set(hex(root), this.now() + obtainMs);
      if (file?.bytes === 0 && !file.pinned && !this.#active.has(file.id)) this.#store.remove(file).catch(() => {});
    };
    try {
      if (known) await this.#store.resume(known);
      const file = known ?? (await this.#store.create(manifest, false, this.#network.time.wallNow()));
      if (!file.isComplete) this.#download(file, true).done.catch(() => onFailure(file));
      return file;
    } catch (error) {
      onFailure();
      this.#failed(manifest, error);
      return known;
    }
  }

  /** The state of this node's copy, for a member that leaves. */
  heirStatus(root: Uint8Array): HeirStatus {
    const file = this.withRoot(root);
    if (!file?.isComplete) return "absent";
    return file.isKept ? "kept" : "evictable";
  }

  /** Keeps the file of a member that leaves, and fetches it if it is missing. */
  async inherit({ root, wants }: HeirRequest, from: string): Promise<HeirStatus> {
    const file = await this.#inheriting.run(() => this.#beginToInherit(root, wants === "last-resort"));
    if (typeof file === "string") return file;
    const active = this.#active.get(file.id);
    if (active) {
      active.download.addHolder(from);
      await within(this.#network.time, heirReplyMs, active.done, () => {}).catch(() => {});
    }
    if (file.isComplete) return this.heirStatus(root);
    return this.#active.get(file.id)?.download.isStuck === false ? "fetching" : "refused";
  }

  /** Evicts files only as the last resort, because the program may use them. */
  async #beginToInherit(root: Uint8Array, isLastResort: boolean): Promise<StoredFile | HeirStatus> {
    const store = this.#store;
    let file = this.withRoot(root);
    const manifest = file?.manifest ?? (await this.#publishedWith(root));
    if (manifest === undefined) return "absent";
    const mayKeep = file?.isKept || store.mayInherit(manifest.size);
    if (!mayKeep && !isLastResort) return "full";
    if (!file || !(file.isComplete || this.#active.has(file.id))) {
      const bytes = manifest.size - (file?.bytes ?? 0);
      const fits = mayKeep && isLastResort ? store.hasSpareSpace(bytes, manifest) : store.hasFreeSpace(bytes);
      if (!(await fits)) return "full";
      file = await this.#obtainOnce(root, file, manifest);
    }
    if (mayKeep) await file?.set({ inherited: true });
    return file ?? "refused";
  }

  /** Another member keeps this content from now on. */
  async onHandedOver(root: Uint8Array): Promise<void> {
    await this.withRoot(root)?.set({ inherited: false });
  }

  async #publishedWith(root: Uint8Array): Promise<Manifest | undefined> {
    await this.publications.check();
    return this.publications.list().find((one) => Buffer.compare(one.root, root) === 0);
  }

  /** The published files that this node has, the newest first, with the members that have recently exchanged them. */
  async held(): Promise<HeldFile[]> {
    await this.publications.check();
    const newestFirst = this.publications.list().toSorted((a, b) => b.publishedAt - a.publishedAt);
    return newestFirst.flatMap((manifest) => {
      const file = this.withRoot(manifest.root);
      return file?.isComplete ? { manifest, peers: this.#peersOf(file).others(this.#network.name) } : [];
    });
  }

  /** The manifests of the files in the folder. */
  stored(): Manifest[] {
    return this.#store.files().map(({ manifest }) => manifest);
  }

  withRoot(root: Uint8Array): StoredFile | undefined {
    return this.#store.withRoot(root);
  }

  /** Notes the chunks of a member that exchanges a file. */
  onMap(file: StoredFile, peer: string, have: Uint8Array): void {
    this.#active.get(file.id)?.download.onMap(peer, have);
  }

  /** As `withRoot`. Also fetches the file if it is one of all zones whose key is accepted. */
  async #findOfAllZones(root: Uint8Array, isAccepted: (key: string) => boolean): Promise<StoredFile | undefined> {
    const known = this.withRoot(root);
    if (known?.isComplete) return known;
    if (known === undefined) await this.publications.check();
    const manifests = known ? [known.manifest] : this.publications.list();
    const isWanted = (one: Manifest) => Buffer.compare(one.root, root) === 0 && isAccepted(keyOf(one));
    return manifests.some(isWanted) ? this.obtain(root) : known;
  }

  get #remote(): readonly string[] {
    return this.#network.remote?.() ?? [];
  }

  readonly forMembers: UploadFiles = {
    find: (root) =>
      this.#remote.length > 0 ? this.#findOfAllZones(root, (key) => this.#network.isWide!(key)) : this.withRoot(root),
    onPeer: (file, peer, have) => {
      this.onMap(file, peer, have);
      this.#peersOf(file).note(peer, this.#network.time.now());
      const remote = this.#remote;
      const others = this.#peersOf(file).others(peer);
      return others.filter((other) => !remote.includes(other));
    },
    offer: (file, have) => (file.manifest.publisher === this.#network.name ? this.#sent.offer(file, have) : file.have),
    expectsChunks: (file) => this.#active.get(file.id)?.download.expectsChunks ?? false,
    grant: (file, chunk) => {
      this.#sent.count(file, chunk);
      return true;
    },
    onLost: (file, chunk) => this.onLost(file, chunk),
  };

  /**
   * The files as bridges of other zones see them: this one fetches what was published in its own zone. Otherwise the bridges of all zones
   * would make each other look for a file that no member has any more.
   */
  readonly forZones: UploadFiles = {
    ...this.forMembers,
    expectsChunks: (file) => this.#active.get(file.id)?.download.hasHolder ?? false,
    find: (root) => this.#findOfAllZones(root, (key) => this.#network.isOwnZone!(key)),
    onPeer: (file, peer, have) => {
      this.onMap(file, peer, have);
      return [];
    },
  };

  async publish(
    path: string,
    name: string,
    version: string | undefined,
    isWide: boolean,
    signal: AbortSignal | undefined,
  ): Promise<PoolFile> {
    throwIfAborted(signal, "publishing");
    const { time } = this.#network;
    let manifest!: Manifest;
    const sign = async (content: Content): Promise<Manifest> => {
      manifest = this.publications.latest({ name, version: version ?? hex(content.root).slice(0, 12), ...content });
      return manifest;
    };
    let file: StoredFile;
    try {
      file = await this.#store.import(path, sign, signal, time.wallNow());
    } catch (error) {
      throw signal?.aborted ? abortedError(signal, "publishing") : error;
    }
    this.#active.get(file.id)?.download.succeed();
    await this.publications.publish(manifest, isWide);
    return this.#describe(manifest);
  }

  async fetch(
    name: string,
    version: string | undefined,
    pin: boolean,
    signal: AbortSignal | undefined,
  ): Promise<PoolFile> {
    throwIfAborted(signal, "fetching");
    const manifest = await this.#find(name, version, signal);
    let file = this.#store.find(manifest);
    try {
      file ??= await this.#store.create(manifest, pin, this.#network.time.wallNow());
      await this.#store.resume(file);
      await file.set({ pinned: pin || file.pinned, wanted: true, manifest });
      await file.use(this.#network.time.wallNow());
    } catch (error) {
      throw this.#failed(manifest, error);
    }
    for (let downloads = 0; ; downloads++) {
      const isSound = await abortable(this.#check(file), signal, "fetching");
      if (this.#closed) throw closedError();
      // Deleted meanwhile, to make space for another file.
      if (this.#store.find(manifest) !== file) return this.fetch(name, manifest.version, pin, signal);
      if (isSound) break;
      if (downloads === maxDownloads) {
        const problem = `${name} ${manifest.version} was corrupt after every download attempt; check the disk`;
        throw this.#failed(manifest, new NodeError("FILE_STORAGE", `${this.#store.folder}: ${problem}`));
      }
      if (!file.isComplete) await this.#wait(file, signal);
    }
    return this.#describe(manifest);
  }

  /** As `StoredFile.check`, with a log line about damage. */
  async #check(file: StoredFile): Promise<boolean> {
    const isFirst = file.isComplete && !file.isChecking;
    const isSound = await file.check().catch((error: unknown) => {
      throw this.#failed(file.manifest, error);
    });
    const { name, version } = file.manifest;
    const text = `${name} ${version} is corrupt on disk and is being fetched again; if no other member has it, publish it again`;
    if (isFirst && !file.isComplete) this.#network.logger?.warn({ file: name }, text);
    return isSound;
  }

  async list(): Promise<PoolFile[]> {
    await this.publications.check();
    const all = new Map<string, Manifest>();
    for (const { manifest } of this.#store.files()) all.set(keyOf(manifest), manifest);
    for (const manifest of this.publications.list()) all.set(keyOf(manifest), manifest);
    return [...all.values()]
      .sort((a, b) => (a.name === b.name ? a.publishedAt - b.publishedAt : a.name < b.name ? -1 : 1))
      .map((manifest) => this.#describe(manifest));
  }

  async remove(name: string, version: string | undefined, everywhere: boolean): Promise<void> {
    const isMeant = (one: Manifest) => one.name === name && (version === undefined || one.version === version);
    const stored = this.#store.files().filter(({ manifest }) => isMeant(manifest));
    const published = everywhere ? this.publications.list(name).filter(isMeant) : [];
    if (stored.length === 0 && published.length === 0) throw unknownFile(name, version);
    if (everywhere) await this.publications.withdraw(published);
    for (const file of stored) {
      this.#active.get(file.id)?.download.stop(unknownFile(name, version));
      this.#peers.delete(file.id);
      await this.#store.remove(file);
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.publications.close();
    for (const { download } of this.#active.values()) download.stop(closedError());
    await this.#store.close();
  }

  /** Waits until the download has ended. An aborted call stops it if no other call waits. */
  async #wait(file: StoredFile, signal: AbortSignal | undefined): Promise<void> {
    const active = this.#download(file);
    active.waiting++;
    try {
      await abortable(active.done, signal, "fetching");
    } finally {
      active.waiting--;
      if (signal?.aborted && active.waiting === 0 && !file.isComplete && this.#active.get(file.id) === active) {
        active.download.stop(abortedError(signal, "fetching"));
        // The next call begins a new download.
        this.#active.delete(file.id);
        await file.set({ wanted: false });
      }
    }
  }

  /** @param isForOthers ends the download when no member has the missing parts, unless a call waits for it */
  #download(file: StoredFile, isForOthers = false): Active {
    const known = this.#active.get(file.id);
    if (known !== undefined) return known;
    if (this.#closed) throw closedError();
    const { manifest } = file;
    const download = new RunningDownload(file, this.#network, {
      maxRequests: this.#settings.maxRequests,
      pacer: this.#downloadPacer,
      versions: () => this.#store.files().filter((other) => other !== file && other.manifest.name === manifest.name),
      onProgress: () => this.#report(manifest, progressMs),
      onPeer: (peer) => this.#peersOf(file).note(peer, this.#network.time.now()),
      makeSpace: (bytes) => this.#store.makeSpace(bytes),
      isAwaited: () => !isForOthers || active.waiting > 0,
      onUnavailable: () => {
        if (active.waiting > 0) download.stop(unavailableFile(manifest));
      },
    });
    const forget = () => this.#active.get(file.id)?.download === download && this.#active.delete(file.id);
    const done = download.done.then(
      () => {
        forget();
        this.#network.logger?.info({ file: manifest.name }, `fetched ${manifest.name} ${manifest.version}`);
        this.#report(manifest, 0);
      },
      (error: unknown) => {
        forget();
        // Without this, its missing parts would keep the space from other files. After a restart of the node it continues.
        if (!this.#closed) file.set({ wanted: false, inherited: false }).catch(() => {});
        throw this.#failed(manifest, error);
      },
    );
    // A download that continues after a restart has no caller.
    done.catch(() => {});
    const active = { download, done, waiting: 0 };
    this.#active.set(file.id, active);
    if (this.#isPaused) download.pause();
    download.start();
    return active;
  }

  /** A chunk is damaged on the disk, and is fetched again. */
  onLost(file: StoredFile, chunk: number): void {
    if (file.isComplete) {
      const repair = () => !file.isComplete && this.#store.find(file.manifest) === file && this.#download(file, true);
      // `#check` has logged the error, or the node has closed.
      this.#check(file)
        .then(repair)
        .catch(() => {});
      return;
    }
    const { name, version } = file.manifest;
    this.#network.logger?.warn({ file: name }, `${file.path} (${name} ${version}) is corrupt on disk`);
    const active = this.#active.get(file.id);
    if (active) active.download.onLost(chunk);
    else deleteChunk(file.have, chunk);
  }

  /** Logs the failure of the disk, and returns the error for the caller. Other errors are returned as they are. */
  #failed({ name, version }: Manifest, error: unknown): unknown {
    const failure = storageError(this.#store.folder, error);
    if (failure instanceof NodeError && failure.code === "FILE_STORAGE")
      this.#network.logger?.error({ file: name }, `failed to fetch ${name} ${version}: ${failure.message}`);
    return failure;
  }

  /** The manifest of a file. Waits a moment if it is unknown: it may have been published just now. */
  async #find(name: string, version: string | undefined, signal: AbortSignal | undefined): Promise<Manifest> {
    const { time } = this.#network;
    const until = time.now() + manifestMs;
    for (;;) {
      const known = this.publications.list(name).filter((one) => (version ?? one.version) === one.version);
      const latest = known.sort((a, b) => a.publishedAt - b.publishedAt).at(-1);
      if (latest !== undefined) return latest;
      if (this.#closed) throw closedError();
      if (time.now() >= until) throw unknownFile(name, version);
      await new Promise<void>((resolve) => time.setTimer(resolve, lookMs, true));
      throwIfAborted(signal, "fetching");
    }
  }

  #describe(manifest: Manifest): PoolFile {
    const { name, version, size, root, publishedAt, publisher, publicKey } = manifest;
    const file = this.#store.find(manifest);
    const isFetching = file !== undefined && this.#active.has(file.id);
    return {
      name,
      version,
      size,
      root: hex(root),
      publishedAt: new Date(publishedAt),
      publisher,
      publicKey: Buffer.from(publicKey).toString("base64url"),
      state: file?.isComplete ? "complete" : isFetching ? "fetching" : file ? "paused" : "none",
      bytes: file?.bytes ?? 0,
      peers: file ? this.#peersOf(file).size : 0,
      pinned: file?.pinned ?? false,
      ...(file?.isComplete ? { path: file.path } : {}),
    };
  }

  #report(manifest: Manifest, intervalMs: number): void {
    const key = keyOf(manifest);
    const now = this.#network.time.now();
    if (now - (this.#reportedAt.get(key) ?? Number.NEGATIVE_INFINITY) < intervalMs) return;
    if (intervalMs === 0) this.#reportedAt.delete(key);
    else this.#reportedAt.set(key, now);
    this.#onProgress(this.#describe(manifest));
  }

  #peersOf({ id }: StoredFile): KnownPeers {
    let peers = this.#peers.get(id);
    if (peers === undefined) this.#peers.set(id, (peers = new KnownPeers()));
    return peers;
  }
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

export function unknownFile(name: string, version: string | undefined): NodeError {
  const which = version === undefined ? name : `${name} ${version}`;
  return new NodeError(
    "UNKNOWN_FILE",
    `the file ${which} has not been published, or its publisher is not in files.publishers`,
  );
}
