// @ts-check
/**
 * HTTP requests that fail after one of three servers was killed with SIGKILL, for a client that sends each request to a random
 * server of `node.alive()`: with the detection of crashed processes, and without (`crashGraceMs: 0`).
 *
 *   node bench/routing.mjs [--rate 200] [--repeat 3]
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { createServer, request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { build } from "../scripts/build.mjs";

const self = fileURLToPath(import.meta.url);
const { values } = parseArgs({
  options: {
    rate: { type: "string", default: "200" },
    repeat: { type: "string", default: "3" },
    server: { type: "string" },
    seed: { type: "string" },
    grace: { type: "string", default: "250" },
  },
});
const crashGraceMs = Number(values.grace);

/** One server: answers requests, and announces its port as a tag. */
async function serve(/** @type {string} */ name, /** @type {string} */ seed) {
  const { createNode } = await import("../packages/hearsay/dist/index.js");
  const server = createServer((_, response) => response.end("ok")).listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = /** @type {import("node:net").AddressInfo} */ (server.address());
  await createNode({ name, bind: "127.0.0.1:0", seeds: [seed], tags: { http: String(address.port) }, crashGraceMs });
  process.send?.("ready");
}

/** @returns {Promise<boolean>} whether the request was answered */
function ask(/** @type {string | undefined} */ port) {
  return new Promise((resolve) => {
    if (port === undefined) return resolve(false);
    request({ host: "127.0.0.1", port, timeout: 2000 }, (response) => {
      response.resume().on("end", () => resolve(true));
    })
      .on("error", () => resolve(false))
      .end();
  });
}

/** Failed requests in the 8 s after the end of one server, with this grace time. */
async function measure(/** @type {number} */ grace) {
  const { createNode } = await import("../packages/hearsay/dist/index.js");
  const node = await createNode({ name: "client", bind: "127.0.0.1:0", crashGraceMs: grace });
  const servers = [];
  for (const name of ["a", "b", "c"]) {
    const server = fork(self, ["--server", name, "--seed", `127.0.0.1:${node.port}`, "--grace", String(grace)]);
    await once(server, "message");
    servers.push(server);
  }
  await sleep(2000);
  let failed = 0;
  let sent = 0;
  const timer = setInterval(async () => {
    const alive = node.alive();
    sent++;
    if (!(await ask(alive[Math.floor(Math.random() * alive.length)]?.tags.http))) failed++;
  }, 1000 / Number(values.rate));
  await sleep(1000);
  servers[0]?.kill("SIGKILL");
  await sleep(8000);
  clearInterval(timer);
  if (node.alive().length > 2) throw new Error("the killed server still counts as alive");
  for (const server of servers) server.kill("SIGKILL");
  await node.close();
  return { failed, sent };
}

if (values.server !== undefined) await serve(values.server, values.seed ?? "");
else {
  await build();
  console.log("| `crashGraceMs` | failed requests, median | worst | of |\n| --- | --- | --- | --- |");
  for (const grace of [250, 0]) {
    const results = [];
    for (let i = 0; i < Number(values.repeat); i++) results.push(await measure(grace));
    const failed = results.map((result) => result.failed).sort((a, b) => a - b);
    console.log(`| ${grace} | ${failed[failed.length >> 1]} | ${failed.at(-1)} | ${results[0]?.sent} |`);
  }
}
