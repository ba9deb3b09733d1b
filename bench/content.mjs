#!/usr/bin/env node
// @ts-check
/**
 * Time until all members of a pool have a file, while three processes are killed and started again, compared with downloads from one
 * HTTP server. Each process, and the server, sends at most the same number of bytes a second.
 *
 *   node bench/content.mjs [--megabytes 100] [--members 20] [--rate 5] [--kills 3] [--http 2] [--folder DIR]
 *
 * `--rate`: MB a second. `--http`: size of the file for the server in MB; its time is proportional to the size, because the limit of the
 * server decides. 0 leaves the server out. Needs twenty times the size of the file on the disk.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, get } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { build } from "../scripts/build.mjs";
import { digestOf, distribute, writeRandom } from "./content/swarm.mjs";

const { values } = parseArgs({
  options: {
    megabytes: { type: "string", default: "100" },
    members: { type: "string", default: "20" },
    rate: { type: "string", default: "5" },
    kills: { type: "string", default: "3" },
    http: { type: "string", default: "2" },
    folder: { type: "string", default: tmpdir() },
  },
});
const [megabytes, members, kills, httpMegabytes] = [values.megabytes, values.members, values.kills, values.http].map(
  Number,
);
const uploadRate = 1e6 * Number(values.rate);
const host = "127.0.0.1";

/** Seconds until all clients have a file of `bytes`, from a server that sends `uploadRate`. @param {number} bytes */
async function fromOneServer(bytes) {
  const part = Buffer.alloc(64 * 1024);
  let allowance = 0;
  let at = performance.now();
  const server = createServer(async (_request, response) => {
    for (let left = bytes; left > 0; left -= part.length) {
      // One allowance for all clients, with at most 50 ms of it at once.
      while (allowance <= 0) {
        const now = performance.now();
        allowance = Math.min(uploadRate / 20, allowance + ((now - at) / 1000) * uploadRate);
        at = now;
        if (allowance <= 0) await sleep(5);
      }
      allowance -= part.length;
      if (!response.write(part.subarray(0, left))) await new Promise((resolve) => response.once("drain", resolve));
    }
    response.end();
  });
  await new Promise((resolve) => server.listen(0, host, () => resolve(undefined)));
  const address = /** @type {import("node:net").AddressInfo} */ (server.address());
  const began = performance.now();
  await Promise.all(
    Array.from({ length: /** @type {number} */ (members) }, async () => {
      await new Promise((resolve) =>
        get({ host, port: address.port, agent: false }, (response) =>
          response.resume().on("end", () => resolve(undefined)),
        ),
      );
    }),
  );
  server.close();
  return (performance.now() - began) / 1000;
}

await build();
const folder = mkdtempSync(join(values.folder, "hearsay-bench-content-"));
try {
  const source = join(folder, "image");
  await writeRandom(source, /** @type {number} */ (megabytes));
  const onProgress = (/** @type {string} */ text) => console.error(text);
  const options = { folder, source, members: Number(members), kills: Number(kills), uploadRate, host, onProgress };
  const { seconds, copiesSentBySource, paths, wrongDeaths } = await distribute(options);
  const wanted = await digestOf(source);
  // Each member has checked its own copy. A few are checked again, because reading all takes longer than the measurement.
  for (const path of paths.slice(0, 4)) if ((await digestOf(path)) !== wanted) throw new Error(`${path} is wrong`);
  const [half, all] = [seconds[Math.floor(seconds.length / 2)], seconds.at(-1)];
  console.log(
    `| ${megabytes} MB to ${members} members, ${values.rate} MB/s each | until half have it | until all have it | copies sent by the source |`,
  );
  console.log("| --- | ---: | ---: | ---: |");
  console.log(
    `| Hearsay, ${kills} processes killed | ${half?.toFixed(0)} s | ${all?.toFixed(0)} s | ${copiesSentBySource.toFixed(1)} |`,
  );
  if (httpMegabytes) {
    const measured = await fromOneServer(1e6 * httpMegabytes);
    const whole = (measured * /** @type {number} */ (megabytes)) / httpMegabytes;
    console.log(`| One HTTP server (extrapolated from ${httpMegabytes} MB) | | ${whole.toFixed(0)} s | ${members} |`);
  }
  console.log(`\nliving members declared dead: ${wrongDeaths}`);
} finally {
  rmSync(folder, { recursive: true, force: true });
}
