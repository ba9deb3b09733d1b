/** How gateways and devices on mains power answer the requests of devices for files. */

import type { Rng } from "@hearsay/core";
import type { FileService } from "../../files/node/file-service.ts";
import { KnownPeers } from "../../files/node/known-peers.ts";
import type { StoredFile } from "../../files/node/stored-file.ts";
import type { SendReply, UploadFiles } from "../../files/node/uploads.ts";
import { addChunk } from "../../files/protocol/chunk-set.ts";
import { encodeManifest } from "../../files/protocol/manifest.ts";
import type { UploadSlots } from "../../files/protocol/upload-slots.ts";
import { ChunkSource } from "../protocol/chunk-source.ts";
import { type DeviceRequest, encodeFilesReply } from "../protocol/messages.ts";

/** Time until a gateway sends a chunk again to devices that can get it from others: ms. */
const pauseMs = 60_000;

/** Answers the requests of devices for parts of files. */
export class DeviceUploads {
  readonly #service: FileService;
  readonly #isAwake: (address: string) => boolean;
  /** Undefined on devices. */
  readonly #rng: Rng | undefined;
  readonly #peers = new WeakMap<StoredFile, KnownPeers>();
  readonly #sources = new WeakMap<StoredFile, ChunkSource>();

  /**
   * @param isAwake whether a device is known to be awake now
   * @param gatewayRng given by a gateway. It fetches the published files that devices want, and sends few copies of each chunk
   */
  constructor(service: FileService, isAwake: (address: string) => boolean, gatewayRng?: Rng) {
    this.#service = service;
    this.#isAwake = isAwake;
    this.#rng = gatewayRng;
  }

  /** @param peer `ADDRESS:PORT` at which the requester answers others; "" for none */
  answer(peer: string, request: Extract<DeviceRequest, { kind: "chunk" }>, send: SendReply, slots?: UploadSlots): void {
    const files = this.#rng ? this.#forGateway(this.#rng, peer !== "", request.isStarving) : this.#forDevice;
    this.#service.answer(peer, request.body, { ...files, slots }, send);
  }

  readonly #forDevice: UploadFiles = {
    find: (root) => this.#service.withRoot(root),
    onPeer: (file, peer, have) => {
      if (peer !== "") this.#service.onMap(file, peer, have);
      return this.#otherPeers(file, peer);
    },
    offer: (file) => file.have,
    grant: () => true,
    onLost: (file, chunk) => this.#service.onLost(file, chunk),
  };

  /** Devices that answer no requests get chunks from other devices, and from the gateway only if those send none. */
  #forGateway(rng: Rng, passesOn: boolean, isStarving: boolean): UploadFiles {
    const now = this.#service.now();
    const sourceOf = (file: StoredFile) => {
      if (!this.#sources.has(file)) this.#sources.set(file, new ChunkSource(file.chunks));
      return this.#sources.get(file)!;
    };
    return {
      ...this.#forDevice,
      find: (root) => this.#service.obtain(root),
      onPeer: (file, peer) => this.#otherPeers(file, peer),
      offer: (file, have) => {
        if (isStarving) return file.have;
        const offered = new Uint8Array(file.have.length);
        const chunk = passesOn ? sourceOf(file).offer(have, pauseMs, now, rng, file.have) : -1;
        if (chunk >= 0) addChunk(offered, chunk);
        return offered;
      },
      grant: (file, chunk) => {
        const source = sourceOf(file);
        const isGranted = isStarving || (passesOn && source.isDue(chunk, pauseMs, now));
        if (isGranted && passesOn) source.onSent(chunk, now);
        return isGranted;
      },
    };
  }

  /** Notes a device that exchanges the file, and returns others that are awake. */
  #otherPeers(file: StoredFile, peer: string): readonly string[] {
    let known = this.#peers.get(file);
    if (known === undefined) this.#peers.set(file, (known = new KnownPeers()));
    if (peer !== "") known.note(peer, this.#service.now());
    return known.others(peer).filter(this.#isAwake);
  }
}

/**
 * The manifests of the published files, the latest first.
 * @param name "" for all
 * @param version "" for the latest
 */
export function filesReply(service: FileService, files: number, name: string, version: string): Uint8Array {
  const wanted = service.publications
    .list(name === "" ? undefined : name)
    .filter((one) => name === "" || version === "" || one.version === version)
    .sort((a, b) => b.publishedAt - a.publishedAt);
  const sent = name !== "" && version === "" ? wanted.slice(0, 1) : wanted;
  return encodeFilesReply({ files, manifests: sent.map(encodeManifest) });
}
