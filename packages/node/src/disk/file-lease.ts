/**
 * A lease that decides which process may write a file. The holder has a file `PATH.lock-N` with its member name, and a later process takes the
 * lease by removing that file. So a start never waits, and the holder learns of its loss by one system call.
 *
 * A killed holder leaves its lock behind. Node.js has no file locks, and neither process ids nor sockets reach across containers
 * and hosts. So a waiting process asks by creating `PATH.ask`, and a running holder answers by removing that file. A paused
 * holder counts as ended: it finds its lock removed, and waits in turn.
 */

import { basename, dirname, join } from "node:path";
import { systemCode } from "../api/errors.ts";
import { pause } from "../time/pause.ts";
import type { TimeSource } from "../time/scheduler.ts";
import { type Disk, exists } from "./disk.ts";

/** Time between two calls of `answer`: ms. Each call costs a system call, also on an idle node. */
export const answerEveryMs = 1000;
/** A holder that leaves a question unanswered for three such intervals has ended: ms. */
export const silenceMs = 3000;
/** Time between two checks for the answer: ms. The answer is noticed late by up to this time. */
const LOOK_EVERY_MS = 100;

export interface LeaseHolder {
  /** The name of the lock file, without its folder. */
  readonly lock: string;
  /** Empty if the lock has no name: its disk was full, or a release up to 0.14.0 has left the lock. */
  readonly member: string;
}

/** Its methods throw the system's errors. */
export class FileLease {
  /** The name for this process's locks. */
  member = "";
  readonly #path: string;
  readonly #questionPath: string;
  readonly #disk: Disk;
  readonly #time: TimeSource;
  #lockPath: string | undefined;

  constructor(path: string, disk: Disk, time: TimeSource) {
    this.#path = path;
    this.#questionPath = `${path}.ask`;
    this.#disk = disk;
    this.#time = time;
  }

  /** The `LeaseHolder.lock` of this process's latest lock. */
  get lock(): string | undefined {
    return this.#lockPath && basename(this.#lockPath);
  }

  /** The other process with the latest lock. Never rejects. */
  async holder(): Promise<LeaseHolder | undefined> {
    try {
      const path = (await this.#otherLocks()).sort().at(-1);
      return path === undefined ? undefined : { lock: basename(path), member: String(await this.#disk.readFile(path)) };
    } catch {
      return undefined;
    }
  }

  async isHeld(): Promise<boolean> {
    return this.#lockPath !== undefined && (await exists(this.#lockPath, this.#disk));
  }

  /** Whether this process has held the lease, and holds it no longer. */
  async isLost(): Promise<boolean> {
    return this.#lockPath !== undefined && !(await this.isHeld());
  }

  /** Takes the lease, also from a running process. */
  async take(): Promise<void> {
    if (!(await this.isHeld())) this.#lockPath = await this.#createLock();
    // Listed after the creation: of two processes that take the lease at once, at most one keeps it.
    for (const path of [...(await this.#otherLocks()), this.#questionPath]) await this.#disk.rm(path, { force: true });
  }

  /** Never rejects: other processes treat a remaining lock like the lock of a silent holder. */
  async release(): Promise<void> {
    if (this.#lockPath !== undefined) await this.#disk.rm(this.#lockPath, { force: true }).catch(() => {});
  }

  /** If this process holds the lease, tells the waiting processes that it runs. */
  async answer(): Promise<void> {
    if ((await exists(this.#questionPath, this.#disk)) && (await this.isHeld()))
      await this.#disk.rm(this.#questionPath, { force: true });
  }

  /** Whether no other process has a lock. */
  async isFree(): Promise<boolean> {
    return (await this.#otherLocks()).length === 0;
  }

  /** Asks the holder. Resolves to whether it has released the lease or is silent, and to false when the signal fires. */
  async hasHolderEnded(signal: AbortSignal): Promise<boolean> {
    if (await this.isFree()) return true;
    await this.#create(this.#questionPath, "a");
    const question = await this.#question();
    // Counts the looks, so that a pause of this process is no silence of the holder.
    for (let looks = 0; looks < silenceMs / LOOK_EVERY_MS; looks++) {
      await pause(this.#time, LOOK_EVERY_MS, signal);
      if (signal.aborted || question === undefined || (await this.#question()) !== question) return false;
      if (await this.isFree()) return true;
    }
    return true;
  }

  /** Identifies the open question, because another waiting process can ask again right after the answer. */
  async #question(): Promise<string | undefined> {
    const stats = await this.#disk.stat(this.#questionPath).catch(() => undefined);
    return stats && `${stats.ino} ${stats.mtimeNs}`;
  }

  /** The time in the name keeps a former holder from taking a later lock for its own. */
  async #createLock(): Promise<string> {
    for (let number = Math.floor(this.#time.wallNow()); ; number++) {
      const path = `${this.#path}.lock-${number}`;
      try {
        await this.#create(path, "wx", Buffer.from(this.member));
        return path;
      } catch (error) {
        if (systemCode(error) !== "EEXIST") throw error;
      }
    }
  }

  async #create(path: string, flags: "a" | "wx", content?: Uint8Array): Promise<void> {
    const file = await this.#disk.open(path, flags, 0o600);
    // The lease also works on a full disk.
    if (content?.length) await file.write(content, 0, content.length, null).catch(() => {});
    await file.close();
  }

  async #otherLocks(): Promise<string[]> {
    const folder = dirname(this.#path);
    const prefix = `${basename(this.#path)}.lock-`;
    const names = await this.#disk.readdir(folder);
    const locks = names.filter((name) => name.startsWith(prefix) && /^\d+$/.test(name.slice(prefix.length)));
    return locks.map((name) => join(folder, name)).filter((path) => path !== this.#lockPath);
  }
}
