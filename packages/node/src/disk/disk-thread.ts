/**
 * A worker thread that runs the synchronous calls of `node:fs`, one at a time and in order. Its program is a string, so a bundled
 * application needs no further file.
 */

import { Worker } from "node:worker_threads";
import { withoutContext } from "../api/async-context.ts";

/** A structured clone omits the methods of a result, and the `code` of an error. So the replies are plain objects. */
const PROGRAM = `
const fs = require("node:fs");
const { parentPort } = require("node:worker_threads");

function plainStats(stats) {
  const { size, mode, uid, gid, dev, ino, nlink, mtimeMs, mtimeNs, ctimeNs } = stats;
  return { size, mode, uid, gid, dev, ino, nlink, mtimeMs, mtimeNs, ctimeNs, isFile: stats.isFile() };
}

const adapted = {
  stat: (path) => plainStats(fs.statSync(path, { bigint: true })),
  fstat: (fd) => plainStats(fs.fstatSync(fd, { bigint: true })),
  realpath: (path) => fs.realpathSync.native(path),
  read(fd, length, position) {
    const bytes = new Uint8Array(length);
    return bytes.subarray(0, fs.readSync(fd, bytes, 0, length, position));
  },
};

parentPort.on("message", ({ name, args }) => {
  try {
    parentPort.postMessage({ value: (adapted[name] ?? fs[name + "Sync"])(...args) });
  } catch (error) {
    parentPort.postMessage({ error: { ...error, code: error.code, message: error.message } });
  }
});
`;

type Reply = { readonly value: unknown } | { readonly error: { readonly message: string } };

/** The thread has ended without a reply. The call may have taken effect, and is no longer under way. */
export class ThreadEnded extends Error {
  constructor() {
    super("the thread that writes the logs has ended");
  }
}

export class DiskThread {
  hasEnded = false;
  readonly #worker: Worker;
  readonly #waiting: { resolve(value: unknown): void; reject(error: Error): void }[] = [];
  #openFiles = 0;
  #isClosing = false;

  /** @throws if the process may start no thread */
  constructor() {
    // Without the program's flags and variables, the thread loads none of the program's preloaded modules.
    const options = { eval: true, name: "hearsay-disk", execArgv: [], env: {} };
    this.#worker = withoutContext(() => new Worker(PROGRAM, options));
    this.#worker.on("message", (reply: Reply) => this.#onReply(reply));
    this.#worker.on("error", () => this.#onEnd());
    this.#worker.on("exit", () => this.#onEnd());
    this.#worker.unref();
  }

  /**
   * Runs a function of `node:fs`. Only a waiting call keeps the process alive.
   * @param name without the suffix `Sync`
   * @throws the system's error, or ThreadEnded
   */
  async call<T>(name: string, ...args: unknown[]): Promise<T> {
    if (this.hasEnded) throw new ThreadEnded();
    try {
      const value = await new Promise((resolve, reject) => {
        this.#worker.postMessage({ name, args });
        this.#worker.ref();
        this.#waiting.push({ resolve, reject });
      });
      if (name === "open") this.#openFiles++;
      return value as T;
    } finally {
      if (name === "close") this.#openFiles--;
      this.#releaseIfIdle();
    }
  }

  /** Ends the thread as soon as it has no call and no open file. */
  close(): void {
    this.#isClosing = true;
    this.#releaseIfIdle();
  }

  #onReply(reply: Reply): void {
    const call = this.#waiting.shift();
    if ("value" in reply) call?.resolve(reply.value);
    else call?.reject(Object.assign(new Error(reply.error.message), reply.error));
  }

  #releaseIfIdle(): void {
    if (this.hasEnded || this.#waiting.length > 0) return;
    this.#worker.unref();
    if (!this.#isClosing || this.#openFiles > 0) return;
    this.hasEnded = true;
    void this.#worker.terminate();
  }

  #onEnd(): void {
    this.hasEnded = true;
    for (const call of this.#waiting.splice(0)) call.reject(new ThreadEnded());
  }
}
