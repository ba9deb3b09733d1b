// @ts-check
/**
 * A worker of `deploy.full.alone.test.ts`. From its readiness to its signal it sends ring requests and rate limit hits, as a web server would.
 * The folder `DEPLOY` has the file `build`, which names the library to load, and the log that all workers share.
 */
import { randomUUID } from "node:crypto";
import { appendFileSync, existsSync, openSync, readFileSync } from "node:fs";
import { setPriority } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

/** The hits with which the workers block a steady client. */
const LIMIT = 1000;
const { DEPLOY = "", SEEDS = "" } = process.env;
const build = readFileSync(join(DEPLOY, "build"), "utf8");
// Opened once, so that a late line does not create the file again while the test removes the folder.
const logFile = openSync(join(DEPLOY, "log"), "a");
const log = (/** @type {unknown[]} */ ...words) => appendFileSync(logFile, `${words.join(" ")}\n`);
/** @type {typeof import("hearsay")} */
const { createNode } = await import(join(build, "index.js"));
/** @type {typeof import("hearsay/rate-limit")} */
const { expressStore } = await import(join(build, "rate-limit.js"));

// Two hosts share this machine's cores. The members go ahead of PM2, of workers that still load, and of Node.js's compiler threads.
setPriority(-20);
const node = await createNode({ bind: "0.0.0.0:7946-7961", seeds: SEEDS.split(","), keys: [Buffer.alloc(32, 1)] });
// A busy machine must not cause local counts.
const store = expressStore(node, { timeoutMs: 10_000 });
store.init({ windowMs: 3_600_000 });
node.handle("work", async (id) => {
  log("ran", id);
  await sleep(5);
});

/** Sends one hit for each client of a group, and returns their counts. */
const hitAll = (/** @type {string} */ group, /** @type {number} */ length) =>
  Promise.all(Array.from({ length }, async (_, i) => (await store.increment(`${group}-${i}`)).totalHits));

/** This worker's open requests, and their errors by code, for the report of a failed test. */
const problems = () =>
  node
    .metrics()
    .filter(({ name }) => /request_errors|requests_open|rate_limit_(fallbacks|keys_left)/.test(name))
    .flatMap(({ name, samples }) => samples.map(({ labels, value }) => `${labels.code ?? name}=${value}`));

const stopping = new AbortController();

async function serve() {
  const { signal } = stopping;
  while (!signal.aborted) {
    const id = randomUUID();
    const areBlocked = existsSync(join(DEPLOY, "blocked"));
    const request = node
      .ring()
      .request(id, "work", id)
      .catch((error) => log("failed", error.code, error.message));
    const [counts] = await Promise.all([areBlocked ? hitAll("steady", 20) : [], request]);
    if (areBlocked) log("hits", counts.length);
    if (counts.some((count) => count <= LIMIT)) log("passed", node.name, counts, problems());
    await sleep(100, undefined, { signal }).catch(() => {});
  }
}

// The steady clients get `LIMIT` hits. The quiet ones get one for each signal, so only a move can keep their counts.
process.on("SIGUSR2", async () => {
  await Promise.all(Array.from({ length: LIMIT }, () => hitAll("steady", 20)));
  log("quiet", ...new Set(await hitAll("quiet", 300)));
});

await node.ready();
const serving = serve();
process.on("SIGINT", async () => {
  stopping.abort();
  const began = performance.now();
  const elapsed = () => `${Math.round(performance.now() - began)} ms`;
  let step = "serving";
  const report = () => {
    const members = node.members().map(({ name, status }) => `${name}:${status}`);
    log("stopping", process.pid, node.name, elapsed(), step, ...problems(), ...members);
  };
  // The reports take CPU time from the leave, so only a late worker writes them.
  setTimeout(() => setInterval(report, 200), 1000);
  await serving;
  step = "leave";
  await node.leave();
  log("left", process.pid, elapsed(), ...problems());
  process.exit();
});
node.on("member-failed", ({ name }) => log("member-failed", name));
log("ready", process.pid);
setInterval(() => log("others", process.pid, node.alive().length), 500);
process.send?.("ready");
