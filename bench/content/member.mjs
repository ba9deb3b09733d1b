// @ts-check
/**
 * A member of the pool of `swarm.mjs`, in a process of its own. Publishes a file, or fetches one as soon as it has started, so that a
 * member that was killed continues after its next start. Reports to the parent process.
 *
 * @typedef {{
 *   name: string, bind: string, advertise?: string, seeds: string[], folder: string, uploadRate?: number, publish?: string,
 *   fetch?: string, blockUntil?: string,
 * }} MemberOptions `blockUntil`: after its first chunk, the member blocks until this file exists
 * @typedef {{ type: "started", address: string } | { type: "log", line: string } | { type: "progress", bytes: number }
 *   | { type: "member-failed", name: string } | { type: "complete", path: string } | { type: "failed", code: string, message: string }} Report
 */
import { existsSync } from "node:fs";
import { createNode } from "../../packages/hearsay/dist/index.js";

const { publish, fetch, folder, uploadRate, blockUntil, ...options } = /** @type {MemberOptions} */ (
  JSON.parse(process.argv[2] ?? "{}")
);
const report = (/** @type {Report} */ message) => void (process.connected && process.send?.(message));
const log = (/** @type {object} */ _fields, /** @type {string} */ line) => report({ type: "log", line });
const logger = { trace() {}, debug() {}, info() {}, warn: log, error: log };

process.on("disconnect", () => process.exit());
const files = { folder, ...(uploadRate === undefined ? {} : { uploadRate }) };
const node = await createNode({ ...options, insecure: true, files, logger });
node.on("file-progress", ({ bytes }) => {
  report({ type: "progress", bytes });
  while (blockUntil && bytes > 0 && !existsSync(blockUntil))
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
});
node.on("member-failed", ({ name }) => report({ type: "member-failed", name }));
process.on("message", () => void reportEnd(fetched("image")));
report({ type: "started", address: `${node.address}:${node.port}` });
if (publish) await reportEnd(node.publishFile(publish, { name: "image", version: "1" }));
if (fetch) await reportEnd(fetched(fetch));

/** Fetches a file, also if this member does not know yet that it is published. @param {string} name */
async function fetched(name) {
  for (;;) {
    const file = await node.fetchFile(name).catch((error) => {
      if (error.code !== "UNKNOWN_FILE") throw error;
    });
    if (file) return file;
  }
}

/** @param {Promise<import("../../packages/hearsay/dist/index.js").PoolFile>} call */
async function reportEnd(call) {
  await call.then(
    ({ path = "" }) => report({ type: "complete", path }),
    ({ code, message }) => report({ type: "failed", code, message }),
  );
}
