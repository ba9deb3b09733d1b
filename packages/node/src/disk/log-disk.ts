/**
 * The disk for the calls that a write waits for: the calls of the logs and the lease. Password hashes and compression can fill libuv's
 * thread pool for seconds. So the calls move to a thread of their own when the pool has delayed one of them. That thread needs about 9 MB,
 * so a slow disk or a blocked event loop does not start it. Without the thread, the calls use the pool.
 */

import { randomBytes } from "node:crypto";
import { promisify } from "node:util";
import type { TimeSource } from "../time/scheduler.ts";
import { type Disk, type DiskFile, realDisk } from "./disk.ts";
import { DiskThread, ThreadEnded } from "./disk-thread.ts";
import { threadDisk } from "./thread-disk.ts";

/**
 * A task of the pool is slow after this time: ms. Lower values start the thread on a machine that is only busy, and higher ones let each call
 * wait for longer.
 */
const SLOW_MS = 10;
/** Shortest time between two starts of a thread: ms. A start takes about 80 ms of CPU time, which a lasting failure would waste. */
const RESTART_MS = 60_000;

export interface LogDisk extends Disk {
  /** Ends the thread when its files are closed. Later calls use the pool. */
  endThread?(): void;
}

/** Nodes share no thread, so a stalled volume delays no other node. A disk of a test is returned unchanged. */
export function logDiskOf(disk: Disk, time: TimeSource): LogDisk {
  if (disk !== realDisk) return disk;
  const router = new Router(time);
  return {
    ...realDisk,
    open: (path, flags, mode) => router.run((disk) => disk.open(path, flags, mode)).then((file) => router.adopt(file)),
    stat: (path) => router.run((disk) => disk.stat(path)),
    rename: (from, to) => router.run((disk) => disk.rename(from, to)),
    rm: (path, options) => router.run((disk) => disk.rm(path, options)),
    realpath: (path) => router.run((disk) => disk.realpath(path)),
    readlink: (path) => router.run((disk) => disk.readlink(path)),
    readFile: (path) => router.run((disk) => disk.readFile(path)),
    readdir: (folder) => router.run((disk) => disk.readdir(folder)),
    truncate: (path, bytes) => router.run((disk) => disk.truncate(path, bytes)),
    endThread: () => router.close(),
  };
}

/** Chooses between the pool and the thread. */
class Router {
  readonly #time: TimeSource;
  #latest: { readonly thread: DiskThread; readonly disk: Disk } | undefined;
  /** The earliest time for the start of a thread: monotonic ms. */
  #mayStartAt = Number.NEGATIVE_INFINITY;

  constructor(time: TimeSource) {
    this.#time = time;
  }

  /** Repeats the call in the pool if the thread ends without a reply. */
  async run<T>(call: (disk: Disk) => Promise<T>): Promise<T> {
    const disk = this.#threadDisk;
    try {
      if (disk) return await call(disk);
    } catch (error) {
      if (!(error instanceof ThreadEnded)) throw error;
    }
    return this.#watch(call(realDisk));
  }

  /** Watches the writes of a file that the pool has opened. */
  adopt(file: DiskFile): DiskFile {
    if (file.shouldReopen) return file;
    const write = file.write.bind(file);
    file.write = (...place) => this.#watch(write(...place));
    file.shouldReopen = () => this.#threadDisk !== undefined;
    return file;
  }

  close(): void {
    this.#mayStartAt = Number.POSITIVE_INFINITY;
    this.#latest?.thread.close();
  }

  get #threadDisk(): Disk | undefined {
    return this.#latest?.thread.hasEnded ? undefined : this.#latest?.disk;
  }

  get #mayStart(): boolean {
    return this.#threadDisk === undefined && this.#time.now() >= this.#mayStartAt;
  }

  /** The cause of a slow call can be the disk. A random byte needs no disk, so only the pool can delay it. */
  #watch<T>(call: Promise<T>): Promise<T> {
    if (this.#mayStart) this.#ifSlow(call, () => this.#ifSlow(promisify(randomBytes)(1), () => this.#start()));
    return call;
  }

  #ifSlow(task: Promise<unknown>, act: () => void): void {
    let isDone = false;
    // After a blocked event loop, timers run before the results of finished tasks are read.
    const timer = this.#time.setTimer(() => this.#time.afterInput(() => isDone || act()), SLOW_MS);
    const onDone = () => {
      isDone = true;
      this.#time.clearTimer(timer);
    };
    task.then(onDone, onDone);
  }

  #start(): void {
    if (!this.#mayStart) return;
    this.#mayStartAt = this.#time.now() + RESTART_MS;
    try {
      const thread = new DiskThread();
      this.#latest = { thread, disk: threadDisk(thread) };
    } catch {
      // The process may start no thread, as under the permission model of Node.js. The calls stay in the pool.
    }
  }
}
