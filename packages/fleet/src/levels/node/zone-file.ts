/**
 * Saves the names of the other zones, so that a zone remembers them although all of its members restart. The file lies beside the node's
 * state file, snapshot or keyring file. A time says when the zone was lost, in ms since 1970:
 *
 *     {"version":1,"zone":"eu","others":[{"zone":"asia"},{"zone":"us","lostAt":1790000000000}]}
 */

import { resolve } from "node:path";
import { namePattern } from "@hearsay/mesh/peers/scope-names";
import type { Logger } from "@hearsay/node/api/api";
import { systemCode } from "@hearsay/node/api/errors";
import { fileProblem } from "@hearsay/node/disk/file-problem";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import type { Platform } from "@hearsay/node/platform/platform";
import type { Notice } from "../protocol/messages.ts";
import type { RememberedZone } from "../protocol/types.ts";
import type { LevelsNodeSettings } from "./upper-pool.ts";

const VERSION = 1;

interface SavedZone {
  readonly zone: string;
  /** Undefined: the zone was reachable. */
  readonly lostAt?: number | undefined;
}

export class ZoneFile {
  /** The zones of the previous run. */
  remembered: readonly RememberedZone[] = [];
  /** Resolves when the latest write has ended. */
  written: Promise<void> = Promise.resolve();
  readonly #path: string;
  readonly #zone: string;
  readonly #platform: Platform;
  readonly #report: (problem: string) => void;
  #notice: Notice | undefined;
  /** The names in the file, as JSON. Undefined: the next notice is written in any case. */
  #names: string | undefined;
  #hasFailed = false;

  private constructor(path: string, zone: string, platform: Platform, report: (problem: string) => void) {
    this.#path = path;
    this.#zone = zone;
    this.#platform = platform;
    this.#report = report;
  }

  /** Undefined for a node without files, or outside a federation. An unreadable file is reported, and counts as empty. */
  static async open(
    settings: LevelsNodeSettings,
    platform: Platform,
    logger: Logger | undefined,
  ): Promise<ZoneFile | undefined> {
    const dataFile = settings.state?.file ?? settings.snapshotPath;
    const beside = dataFile ?? settings.keyringFile;
    if (settings.place === undefined || beside === undefined) return undefined;
    const path = resolve(`${beside}.zones`);
    // A keyring file may lie in a read-only folder on purpose.
    const level = dataFile === undefined ? "debug" : "warn";
    const report = (problem: string) =>
      logger?.[level]({ file: path }, `levels: ${path} ${problem}; a restart of the whole zone may forget lost zones`);
    const file = new ZoneFile(path, settings.place.zone, platform, report);
    await file.#read().catch((error: unknown) => {
      if (systemCode(error) !== "ENOENT") report(`cannot be read: ${fileProblem(error)}`);
    });
    return file;
  }

  /** Saves the zones of the latest notice, if they have changed. */
  update(notice: Notice | undefined): void {
    if (notice === undefined || notice === this.#notice) return;
    this.#notice = notice;
    const reachable = notice.sizes.flatMap(({ zone }) => (zone === this.#zone ? [] : zone));
    const names = JSON.stringify([reachable, notice.lost]);
    if (names === this.#names) return;
    this.#names = names;
    const { time } = this.#platform.scheduler;
    const wallAt = (at = time.now()) => Math.round(time.wallNow() - time.now() + at);
    const lost = notice.lost.map((zone, i) => ({ zone, lostAt: wallAt(notice.lostSince?.[i]) }));
    this.written = this.written.then(() => this.#write([...reachable.map((zone) => ({ zone })), ...lost]));
  }

  async #read(): Promise<void> {
    const { disk, scheduler } = this.#platform;
    const { version, zone, others } = JSON.parse(Buffer.from(await disk.readFile(this.#path)).toString());
    if (version !== VERSION || !Array.isArray(others)) throw new Error("its format is unknown");
    // The node has moved to another zone.
    if (zone !== this.#zone) return;
    this.remembered = others.map(({ zone, lostAt }: SavedZone) => {
      if (typeof zone !== "string" || !namePattern.test(zone)) throw new Error("the name of a zone is malformed");
      const ageMs = typeof lostAt === "number" ? Math.max(0, scheduler.time.wallNow() - lostAt) : 0;
      return { zone, since: scheduler.time.now() - ageMs };
    });
  }

  async #write(others: readonly SavedZone[]): Promise<void> {
    const text = `${JSON.stringify({ version: VERSION, zone: this.#zone, others })}\n`;
    try {
      await replaceFile(this.#path, [text], { disk: this.#platform.disk });
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed) this.#report(`cannot be written: ${fileProblem(error)}`);
      this.#hasFailed = true;
      this.#names = undefined;
    }
  }
}
