// @ts-check
/**
 * A node with a state file beside a full thread pool, for `log-thread.test.ts`. The arguments are the state file, a story, and the story's
 * variant. Each story makes awaited changes, and fails by an exception or by not ending.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import threads from "node:worker_threads";
import { fillPool } from "./full-pool.mjs";

const [stateFile = "", story = "", variant = ""] = process.argv.slice(2);

/** @type {threads.Worker[]} */
const workers = [];
process.on("worker", (worker) => workers.push(worker));

let diskDelayMs = 0;
const { stat } = fs.promises;
/** @param {Parameters<typeof stat>} args */
const slowStat = (...args) => (diskDelayMs ? sleep(diskDelayMs).then(() => stat(...args)) : stat(...args));
Object.assign(fs.promises, { stat: slowStat });
if (story === "no thread")
  threads.Worker = class extends threads.Worker {
    constructor() {
      if (variant === "refused") throw new Error("no permission");
      super("throw new Error('no memory')", { eval: true });
    }
  };
syncBuiltinESMExports();

const { createNode } = await import("hearsay");
const node = await createNode({
  name: "web",
  bind: "127.0.0.1:0",
  insecure: true,
  stateFile,
  isolate: variant === "isolate",
});

let changes = 0;
function change() {
  return Promise.all([node.counter("n").add(), node.shared.set(`key/${++changes}`, changes)]);
}

/** Makes three changes beside a full pool. Returns the function that blocks the pool for good. */
async function changeBesideFullPool() {
  const block = fillPool(100);
  for (let i = 0; i < 3; i++) await change();
  return block;
}

/** Ends without the writes of an exit. */
function crash() {
  process.kill(process.pid, "SIGKILL");
}

/** @type {Record<string, () => Promise<void>>} */
const stories = {
  async "blocked pool"() {
    const block = await changeBesideFullPool();
    block();
    // The checks of the lease and of the logs run once a second.
    await sleep(1200);
    await change();
    crash();
  },

  async exit() {
    await changeBesideFullPool();
    void change();
    setImmediate(() => process.exit(0));
  },

  async close() {
    await changeBesideFullPool();
    await change();
    const ended = once(/** @type {threads.Worker} */ (workers[0]), "exit");
    await Promise.all([node.close(), ended]);
    process.exit(0);
  },

  async "idle pool"() {
    for (let i = 0; i < 2; i++) {
      const changed = change();
      await new Promise(setImmediate);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
      await changed;
    }
    diskDelayMs = 50;
    for (let i = 0; i < 2; i++) await change();
    assert.equal(workers.length, 0);
    crash();
  },

  async "no thread"() {
    await changeBesideFullPool();
    await change();
    crash();
  },

  /** The thread ends without a reply to the call that the variant names. The call has taken effect. */
  async "ended thread"() {
    await changeBesideFullPool();
    const worker = /** @type {threads.Worker} */ (workers[0]);
    const post = worker.postMessage.bind(worker);
    worker.postMessage = (call) => {
      if (call.name === variant) worker.removeAllListeners("message").on("message", () => worker.terminate());
      post(call);
    };
    await change();
    assert.equal(worker.threadId, -1);
    assert.deepEqual(node.health().reasons, []);
    crash();
  },

  /** The test limits the size of files, because a mock of `node:fs` does not reach the thread. */
  async "full disk"() {
    await changeBesideFullPool();
    assert.equal(workers.length, 1);
    const error = await node.shared.set("large", "x".repeat(60_000)).catch((refusal) => refusal);
    const { code, errno, syscall, message } = error.cause;
    assert.equal(error.code, "STATE_FILE");
    assert.deepEqual([code, errno, syscall, message], ["EFBIG", -27, "write", "EFBIG: file too large, write"]);
    await node.shared.delete("large");
    await change();
    crash();
  },
};

await stories[story]?.();
