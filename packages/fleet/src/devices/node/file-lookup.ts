/** Finds out which files are published, by asking gateways and other devices. */

import { formatEndpoint, setNewest } from "@hearsay/core";
import type { StoredKey } from "@hearsay/features/state/node/state-port";
import { abortable, closedError } from "@hearsay/node/api/errors";
import { pause } from "@hearsay/node/time/pause";
import { unknownFile } from "../../files/node/file-service.ts";
import { keyOf } from "../../files/node/publications.ts";
import { decodeManifest, encodeManifest, type Manifest } from "../../files/protocol/manifest.ts";
import { decodeFilesReply } from "../protocol/messages.ts";
import type { DeviceContext } from "./device-context.ts";
import { type Greetings, greetingMs } from "./greetings.ts";

/** How often, and after which time, a gateway is asked for an unknown file: ms. */
const maxRefusals = 3;
const unknownMs = 1000;
/** Peers that are asked for one lookup. */
const maxAsked = 4;
/** Manifests that are kept in memory. */
const maxManifests = 1024;

export class FileLookup {
  readonly #context: DeviceContext;
  readonly #greetings: Greetings;
  readonly #list: (name?: string) => readonly Manifest[];
  /** The known manifests, as the shared keys of a pool. */
  readonly #manifests = new Map<string, Uint8Array>();
  /** Checksum of the published files, by the name and version for which a gateway was asked then. */
  readonly #lookedUp = new Map<string, number>();

  /** @param list the valid ones among the known manifests; without a name, the manifests of all files */
  constructor(context: DeviceContext, greetings: Greetings, list: (name?: string) => readonly Manifest[]) {
    this.#context = context;
    this.#greetings = greetings;
    this.#list = list;
  }

  /** The known manifests, as the shared keys of a pool. */
  known(): readonly StoredKey[] {
    return Array.from(this.#manifests, ([key, value]) => ({ key, value }));
  }

  learn(manifest: Manifest): void {
    const key = keyOf(manifest);
    setNewest(this.#manifests, key, encodeManifest(manifest), maxManifests);
  }

  /**
   * Resolves when the manifest of a file is known, if need be after several periods.
   * @throws NodeError UNKNOWN_FILE, CLOSED, ABORTED
   */
  async find(name: string, version: string | undefined, signal: AbortSignal | undefined): Promise<void> {
    for (let refusals = 0; ; ) {
      const answer = await abortable(this.lookUp(name, version), signal, "fetching");
      if (answer === "known") return;
      if (answer === "unknown" && ++refusals === maxRefusals) throw unknownFile(name, version);
      // The file may have been published just now.
      const next =
        answer === "unknown" ? pause(this.#context.time, unknownMs, this.#context.closed) : this.#greetings.next();
      await abortable(next, signal, "fetching");
    }
  }

  /**
   * Asks for the manifest of a file, if it is not known or there may be a later one.
   * @param name "" for all files
   * @throws NodeError CLOSED
   */
  async lookUp(name: string, version: string | undefined): Promise<"known" | "unknown" | "silent"> {
    this.#requireOpen();
    const isKnown = () => this.#list(name).some((one) => (version ?? one.version) === one.version);
    if (version !== undefined && isKnown()) return "known";
    const question = `${name}\0${version ?? ""}`;
    if (!this.#greetings.hasContact || !this.#context.network.isOpen) return "silent";
    if (this.#lookedUp.get(question) !== this.#greetings.filesChecksum) {
      const manifests = await this.#ask(name, version ?? "");
      this.#requireOpen();
      if (manifests === undefined) {
        this.#greetings.retry();
        return "silent";
      }
      for (const manifest of manifests) this.learn(manifest);
      if (name !== "" && !isKnown()) return "unknown";
      if (this.#lookedUp.size >= maxManifests) this.#lookedUp.clear();
      this.#lookedUp.set(question, this.#greetings.filesChecksum);
    }
    return "known";
  }

  async #ask(name: string, version: string): Promise<Manifest[] | undefined> {
    const { book, network, time } = this.#context;
    const others = [...book.gateways(), ...book.awake(time.now())].map(({ endpoint }) => endpoint);
    for (const endpoint of [this.#greetings.answeredBy ?? [], ...others].flat().slice(0, maxAsked)) {
      const body = await network.request(endpoint, { kind: "files", name, version }, greetingMs);
      const reply = body && decodeFilesReply(body);
      const manifests = reply?.manifests.flatMap((bytes) => decodeManifest(bytes) ?? []);
      const isGateway = book.isGateway(formatEndpoint(endpoint));
      if (manifests && isGateway && version === "") this.#forgetWithdrawn(name, manifests);
      // Another device may not know yet what is published.
      if (manifests && (manifests.length > 0 || isGateway)) return manifests;
    }
    return undefined;
  }

  /** @param published the manifests in a gateway's reply, the latest files first */
  #forgetWithdrawn(name: string, published: readonly Manifest[]): void {
    const keys = new Set(published.map(keyOf));
    // The reply has the latest version of a name, and of all files as many as fit.
    const since = published.at(-1)?.publishedAt ?? 0;
    for (const known of this.#list(name === "" ? undefined : name)) {
      if (known.publishedAt >= since && !keys.has(keyOf(known))) this.#manifests.delete(keyOf(known));
    }
  }

  #requireOpen(): void {
    if (this.#context.closed.aborted) throw closedError();
  }
}
