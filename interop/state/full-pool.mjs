// @ts-check
/** Fills libuv's thread pool as password hashes do, but without their CPU time: each task reads one byte from a named pipe. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, openSync, read, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** The default size of the pool. */
const THREADS = 4;

/**
 * Blocks all threads. Other tasks get one turn every `waitMs`. The returned function ends these turns.
 * @param {number} waitMs
 * @returns {() => void}
 */
export function fillPool(waitMs) {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-pipe-"));
  execFileSync("mkfifo", [join(folder, "pipe")]);
  const pipe = openSync(join(folder, "pipe"), "r+");
  rmSync(folder, { recursive: true });
  const block = () => {
    for (let i = 0; i < THREADS; i++) read(pipe, Buffer.alloc(1), 0, 1, null, () => {});
  };
  const release = () => void writeSync(pipe, Buffer.alloc(THREADS));
  block();
  // An exit waits for the threads of the pool.
  process.on("exit", release);
  const turns = setInterval(() => {
    block();
    release();
  }, waitMs);
  return () => clearInterval(turns);
}
