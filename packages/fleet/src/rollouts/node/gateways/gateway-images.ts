/**
 * Prefetches the images of roll-outs with devices: the new version, and each version to which a device would roll back. Devices fetch
 * from gateways, so a rollback then works without the publisher.
 */

import type { Scheduler, TimerHandle } from "@hearsay/node/time/scheduler";
import type { Records } from "../model/records.ts";

/** Time between two looks at the images: ms. The shorter one applies during a download. */
const LOOK_MS = 5000;
const BUSY_LOOK_MS = 500;
/** Time without a new chunk after which devices no longer wait for an image: ms. */
const STALLED_MS = 30_000;

/** The gateway's copy of an image. */
interface Copy {
  readonly isComplete: boolean;
  readonly bytes: number;
}

export interface GatewayImagesContext {
  readonly records: Records;
  readonly scheduler: Scheduler;
  /** See `FileService.prefetch`. */
  readonly prefetch: (name: string, version: string) => Promise<Copy | undefined>;
}

export class GatewayImages {
  readonly #context: GatewayImagesContext;
  readonly #timer: TimerHandle;
  /** The versions by the name of the roll-out. */
  #wanted: ReadonlyMap<string, readonly string[]> = new Map();
  /** The incomplete images by `keyOf`, each with the time of its last progress. */
  #downloads = new Map<string, { readonly bytes: number; readonly at: number }>();
  /** The complete images by `keyOf`. */
  #held = new Set<string>();
  #published = "[]";
  #isLooking = false;
  #isClosed = false;

  constructor(context: GatewayImagesContext) {
    this.#context = context;
    this.#timer = context.scheduler.add(() => void this.#look());
  }

  /** Sets the images to hold: the versions by the name of the roll-out, the most important first. */
  want(images: ReadonlyMap<string, readonly string[]>): void {
    if (JSON.stringify([...images]) === JSON.stringify([...this.#wanted])) return;
    this.#wanted = images;
    if (!this.#isLooking) this.#timer.set(this.#now);
  }

  holds(name: string, version: string): boolean {
    return this.#held.has(keyOf(name, version));
  }

  /** Whether the download of this image makes progress. */
  isArriving(name: string, version: string): boolean {
    const download = this.#downloads.get(keyOf(name, version));
    return download !== undefined && this.#now - download.at < STALLED_MS;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.close();
  }

  get #now(): number {
    return this.#context.scheduler.time.now();
  }

  async #look(): Promise<void> {
    this.#isLooking = true;
    const wanted = this.#wanted;
    const downloads = new Map<string, { readonly bytes: number; readonly at: number }>();
    const held: [string, string][] = [];
    for (const [name, versions] of wanted) {
      for (const version of versions) {
        // After an error of the folder, the status names the missing image.
        const copy = await this.#context.prefetch(name, version).catch(() => undefined);
        const key = keyOf(name, version);
        const last = this.#downloads.get(key);
        if (copy?.isComplete) held.push([name, version]);
        else if (copy && copy.bytes > (last?.bytes ?? -1)) downloads.set(key, { bytes: copy.bytes, at: this.#now });
        else if (last) downloads.set(key, last);
      }
    }
    this.#isLooking = false;
    if (this.#isClosed) return;
    this.#downloads = downloads;
    this.#held = new Set(held.map(([name, version]) => keyOf(name, version)));
    this.#publish(held);
    const isBusy = [...downloads.values()].some(({ at }) => this.#now - at < STALLED_MS);
    if (wanted !== this.#wanted) this.#timer.set(this.#now);
    else if (wanted.size > 0) this.#timer.set(this.#now + (isBusy ? BUSY_LOOK_MS : LOOK_MS));
  }

  /** After an error, such as a full map, the next look tries again. */
  #publish(held: readonly (readonly [string, string])[]): void {
    const text = JSON.stringify(held);
    if (text === this.#published) return;
    this.#published = text;
    this.#context.records.reportImages(held).catch(() => {
      this.#published = "?";
    });
  }
}

const keyOf = (name: string, version: string): string => `${name}/${version}`;
