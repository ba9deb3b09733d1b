// @ts-check
/**
 * Runs the build of a release, 0.4.0 or later, and keeps the files that it writes as samples for `stored-release.test.ts`:
 *
 *   node tests/compatibility/write-samples.mjs COMMIT tests/compatibility/stored-X.Y.Z.tar.gz
 *
 * The keys in the samples protect nothing.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { released, releasedLibrary } from "../../scripts/released.mjs";

const [commit, target] = process.argv.slice(2);
if (!commit || !target) throw new Error("usage: write-samples.mjs COMMIT ARCHIVE");
const archive = resolve(target);
const bin = join(await released(commit), "dist/bin.js");
const { createNode, createDevice } = await releasedLibrary(commit);
const folder = mkdtempSync(join(tmpdir(), "hearsay-samples-"));
process.chdir(folder);

/** @param {string[]} words */
const hearsay = (...words) => execFileSync(process.execPath, [bin, ...words], { encoding: "utf8" }).trim();
/** @param {() => unknown} condition */
async function until(condition) {
  for (const end = Date.now() + 120_000; !(await condition()); await sleep(100))
    if (Date.now() > end) throw new Error(`not within 120 s: ${condition}`);
}

const [authorityKey = "", publicKey = "", lostKey = ""] = ["authority", "identity", "lost"].map((file) =>
  hearsay("identity", "init", file),
);
const revocation = hearsay("identity", "revoke", "-print", "-authority=authority", "--", lostKey);
const keys = [Buffer.alloc(32, 1).toString("base64")];
writeFileSync("keyring", JSON.stringify(keys));
writeFileSync("source", "image 2\n");
const bind = "127.0.0.1:0";
const node = await createNode({
  name: "stored",
  bind,
  tags: { zone: "west" },
  levels: { bind, region: "eu" },
  keyringFile: "keyring",
  snapshotPath: "snapshot",
  stateFile: "state",
  signedClaims: "observe",
  identityFile: "identity",
  authorityKey,
  files: { folder: "files" },
  devices: true,
  rolloutOperators: [publicKey],
});
await node.keys.install(Buffer.alloc(16, 2));
await node.identity.revoke(revocation);
await node.userEvent("deploy");
await node.shared.set("config/deleted", 1);
await node.shared.delete("config/deleted");
for (const scope of /** @type {const} */ (["zone", "region", "all"])) {
  await node.shared.set("config/a", { scope, text: "é" }, { scope });
  await node.counter("visits", { scope }).add(7);
}
await node.counter("errors").add(-1);
await node.publishFile("source", { name: "app", version: "2" });

const app = { version: "1", apply() {} };
await node.rollout("app", app);
const device = await createDevice({
  name: "meter",
  bind,
  keys,
  seeds: [`127.0.0.1:${node.port}`],
  periodMs: 2000,
  files: { folder: "device" },
  rollouts: { app },
  rolloutOperators: [publicKey],
});
await until(async () => (await node.devices()).rollouts.length > 0);
await node.rollouts.start("app", "2", { stages: [1], forMs: 0 });
await until(async () => (await node.rollouts.status("app"))?.phase === "complete");
await device.close();
await node.close();

// Only an agent writes a tags file.
const server = createServer().listen(0, "127.0.0.1");
await once(server, "listening");
const rpc = `-rpc-addr=127.0.0.1:${/** @type {import("node:net").AddressInfo} */ (server.address()).port}`;
await once(server.close(), "close");
const agent = spawn(process.execPath, [bin, "agent", "-node=tagged", `-bind=${bind}`, rpc, "-tags-file=tags"]);
try {
  let output = "";
  agent.stdout.on("data", (text) => (output += text));
  await until(() => output.includes("Log data will now stream in"));
  hearsay("tags", rpc, "-set", "role=web", "-set", 'note=a "quoted" é');
} finally {
  if (agent.kill()) await once(agent, "exit");
}

for (const file of ["source", "lost", "authority"]) rmSync(file);
writeFileSync("public-keys.json", JSON.stringify({ authorityKey, publicKey, lostKey }));
execFileSync("tar", ["--numeric-owner", "-czf", archive, "."]);
rmSync(folder, { recursive: true });
