// @ts-check
/**
 * Runs a device of a release from 0.14.0 on against a gateway of the last release, and records their streams for `recorded-devices.slow.test.ts`:
 *
 *   node tests/compatibility/record-device.mjs COMMIT tests/compatibility/recorded-devices/X.Y.Z.json [--signed]
 *
 * The gateway has the files of `stored-0.13.0.tar.gz`, and so a complete roll-out. The device checks in, fetches the image, installs it, and
 * reports its health. With `--signed`, the device obeys only the operator.
 */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { releasedLibrary } from "../../scripts/released.mjs";

const [commit, target] = process.argv.slice(2);
if (!commit || !target) throw new Error("usage: record-device.mjs COMMIT FILE");
const { createNode } = await releasedLibrary();
const { createDevice } = await releasedLibrary(commit);
const folder = mkdtempSync(join(tmpdir(), "hearsay-device-"));
execFileSync("tar", ["-xzf", "-"], {
  cwd: folder,
  input: readFileSync(new URL("stored-0.13.0.tar.gz", import.meta.url)),
});
const { publicKey } = JSON.parse(readFileSync(join(folder, "public-keys.json"), "utf8"));

/** @type {{ request: Buffer[], reply: Buffer[] }[]} */
const streams = [];
const proxy = createServer((incoming) => {
  /** @type {(typeof streams)[number]} */
  const stream = { request: [], reply: [] };
  streams.push(stream);
  const outgoing = connect(gateway.port, "127.0.0.1");
  incoming.on("data", (bytes) => stream.request.push(bytes)).pipe(outgoing);
  outgoing.on("data", (bytes) => stream.reply.push(bytes)).pipe(incoming);
}).listen(0, "127.0.0.1");
await once(proxy, "listening");
const seed = `127.0.0.1:${/** @type {import("node:net").AddressInfo} */ (proxy.address()).port}`;

const gateway = await createNode({
  name: "stored",
  bind: "127.0.0.1:0",
  stateFile: join(folder, "state"),
  files: { folder: join(folder, "files") },
  devices: true,
  insecure: true,
  rolloutOperators: [publicKey],
});
await gateway.ready();

let image = "";
const device = await createDevice({
  name: "sensor",
  bind: "127.0.0.1:0",
  seeds: [seed],
  insecure: true,
  periodMs: 2000,
  power: "battery",
  files: { folder: join(folder, "sensor") },
  rollouts: { app: { version: "1", apply: (_, { file }) => void (image = readFileSync(String(file), "utf8")) } },
  rolloutOperators: process.argv.includes("--signed") ? [publicKey] : "any",
});
async function isHealthy() {
  const status = await gateway.rollouts.status("app");
  return status?.devices?.versions.some(({ version, healthy }) => version === "2" && healthy > 0);
}
for (const end = Date.now() + 120_000; !image || !(await isHealthy()); await sleep(100))
  if (Date.now() > end) throw new Error("the device has not installed the image within 120 s");
await device.close();
await gateway.close();
proxy.close();
rmSync(folder, { recursive: true });

/** @param {Buffer[]} parts */
const text = (parts) => Buffer.concat(parts).toString("base64");
const recorded = streams.map(({ request, reply }) => ({ request: text(request), reply: text(reply) }));
writeFileSync(target, `${JSON.stringify(recorded, undefined, 2)}\n`);
