/** Answers the requests of other members for parts of files, within the limits for rate and number. */

import { leastSent } from "../protocol/choose-chunk.ts";
import { hasChunk } from "../protocol/chunk-set.ts";
import { chunkLength } from "../protocol/manifest.ts";
import { type ChunkReply, decodeRequest, encodeReplyHead, maxPeersSent } from "../protocol/messages.ts";
import { Pacer } from "../protocol/pacer.ts";
import { defaultUploads, FixedSlots, type UploadSlots } from "../protocol/upload-slots.ts";
import type { FileNetwork } from "./file-network.ts";
import type { FileSettings } from "./file-options.ts";
import type { StoredFile } from "./stored-file.ts";

/** Longest wait of a request. Otherwise the reply is `busy`, and the member asks again: ms. */
const maxWaitMs = 500;
/** Time without a new upload, after which a device may have vanished with its slot of `maxUploads`: ms. */
const stalledMs = 5000;

const nothing: Uint8Array = new Uint8Array(0);

/** The files as one kind of requesters sees them: members, or devices. */
export interface UploadFiles {
  /** Separate slots for these requesters. Ignored if `maxUploads` is set, which limits all uploads together. */
  readonly slots?: UploadSlots | undefined;
  find(root: Uint8Array): StoredFile | undefined | Promise<StoredFile | undefined>;
  /** Called for each request, with the have-map of its sender. Returns other members that exchange the file. */
  onPeer(file: StoredFile, peer: string, have: Uint8Array): readonly string[];
  /** The have-map for a requester that has the chunks `have`. */
  offer(file: StoredFile, have: Uint8Array): Uint8Array;
  /** Whether this node fetches the file itself, and knows a holder of the missing chunks. Default: no. */
  expectsChunks?(file: StoredFile): boolean;
  /** Whether a chunk may be sent now. Called before each upload. */
  grant(file: StoredFile, chunk: number): boolean;
  /** Called for a chunk that is missing or damaged on the disk. */
  onLost(file: StoredFile, chunk: number): void;
}

/** Sends a reply. Undefined: there is none. Resolves when it was sent, or cannot be: to true if `data` may be changed. */
export type SendReply = (head: Uint8Array | undefined, data: Uint8Array) => Promise<unknown>;

interface OpenUpload {
  readonly buffer: Uint8Array;
  /** Whether another upload may take the slot: see `#reclaimSlot`. */
  readonly isReclaimable: boolean;
  /** Undefined once the slot is reclaimed. */
  freeSlot: ((now: number) => void) | undefined;
  /** See `StoredFile.keepOpen`. */
  release(): Promise<void>;
}

export class Uploads {
  readonly #network: FileNetwork;
  readonly #slots: UploadSlots;
  readonly #hasMaxUploads: boolean;
  readonly #pacer: Pacer;
  /** The open uploads by request. */
  readonly #open = new Map<Uint8Array, OpenUpload>();
  /** Buffers of ended uploads. A new one for each chunk would cost more in page faults and garbage collection than its hash. */
  readonly #spare: WeakRef<Uint8Array>[] = [];
  #lastBegunAt = 0;

  constructor(network: FileNetwork, { maxUploads, uploadRate }: FileSettings) {
    this.#network = network;
    this.#slots = new FixedSlots(maxUploads ?? defaultUploads);
    this.#hasMaxUploads = maxUploads !== undefined;
    this.#pacer = new Pacer(uploadRate, network.time.now());
  }

  /** Never rejects. */
  async answer(from: string, body: Uint8Array, files: UploadFiles, send: SendReply): Promise<void> {
    let reply: ChunkReply | undefined;
    try {
      // The machine that has reported the request must have returned.
      await undefined;
      reply = await this.#replyTo(from, body, files);
    } catch (error) {
      this.#network.logger?.warn({ err: error }, `failed to send a file chunk to ${from}: ${String(error)}`);
    }
    // A chunk counts until the member has it. Otherwise a slow link would collect more chunks in memory than it can send in time.
    const isFree = await send(reply && encodeReplyHead(reply), reply?.data ?? nothing).catch(() => false);
    const upload = this.#open.get(body);
    if (upload === undefined) return;
    this.#open.delete(body);
    upload.freeSlot?.(this.#network.time.now());
    if (isFree === true) this.#spare.push(new WeakRef(upload.buffer));
    await upload.release();
  }

  /**
   * Frees the slot of the oldest upload to a device, if all slots are stalled. The stream of a vanished device stays open until its deadline.
   * One slot at a time, because the cause may also be a thin link.
   */
  #reclaimSlot(bytes: number, now: number): void {
    if (now - this.#lastBegunAt < stalledMs || this.#slots.waitMs(bytes, now) === 0) return;
    for (const upload of this.#open.values()) {
      if (!upload.isReclaimable || !upload.freeSlot) continue;
      upload.freeSlot(now);
      upload.freeSlot = undefined;
      return;
    }
  }

  async #replyTo(from: string, body: Uint8Array, files: UploadFiles): Promise<ChunkReply | undefined> {
    const request = decodeRequest(body);
    if (request === undefined) return undefined;
    const { root, wants, chunk, have } = request;
    const file = await files.find(root);
    if (file === undefined) return { status: "unknown", waitMs: 0, peers: [], have: nothing, data: nothing };
    const peers = files.onPeer(file, from, have).slice(0, maxPeersSent);
    const reply = (status: ChunkReply["status"], data = nothing, waitMs = 0): ChunkReply => {
      return { status, waitMs, peers, have: files.offer(file, have), data };
    };
    if (wants === "map") return reply("ok", nothing, files.expectsChunks?.(file) ? maxWaitMs : 0);
    if (wants === "hashes") return file.hashes ? reply("ok", file.hashes) : reply("missing");
    if (chunk >= file.chunks) return undefined;
    const { time } = this.#network;
    const waitMs = this.#pacer.waitMs(time.now());
    if (waitMs > maxWaitMs) return reply("busy", nothing, waitMs);
    const length = chunkLength(file.manifest, chunk);
    const slots = this.#hasMaxUploads ? this.#slots : (files.slots ?? this.#slots);
    this.#reclaimSlot(length, time.now());
    const busyMs = slots.waitMs(length, time.now());
    if (busyMs > 0) return reply("busy", nothing, busyMs);
    if (!files.grant(file, chunk)) return reply("missing");
    this.#pacer.take(length, time.now());
    const spare = this.#spare.pop()?.deref();
    const buffer = spare && spare.length >= length ? spare : Buffer.allocUnsafe(length);
    this.#lastBegunAt = time.now();
    const isReclaimable = this.#hasMaxUploads && files.slots !== undefined;
    this.#open.set(body, {
      buffer,
      isReclaimable,
      freeSlot: slots.take(length, time.now() + waitMs),
      release: file.keepOpen(),
    });
    if (waitMs > 0) await new Promise<void>((resolve) => time.setTimer(resolve, Math.ceil(waitMs)));
    if (!hasChunk(file.have, chunk)) return reply("missing");
    const data = await file.chunk(chunk, buffer);
    if (data) return reply("ok", data);
    files.onLost(file, chunk);
    return reply("missing");
  }
}

/** The chunks that this node has sent as the publisher of a file. */
export class SentChunks {
  /** Number of times by chunk. */
  readonly #sent = new WeakMap<StoredFile, Uint16Array>();

  /** The chunks that were sent least often, see `leastSent`. */
  offer(file: StoredFile, have: Uint8Array): Uint8Array {
    let sent = this.#sent.get(file);
    if (sent === undefined) this.#sent.set(file, (sent = new Uint16Array(8 * file.have.length)));
    return leastSent(file.have, have, sent);
  }

  count(file: StoredFile, chunk: number): void {
    const sent = this.#sent.get(file);
    if (sent) sent[chunk]!++;
  }
}
