// @ts-check
/**
 * Runs the build of a release, and keeps its files as samples for the tests `stored-*`:
 *
 *   node tests/compatibility/write-samples.mjs COMMIT tests/compatibility/stored-X.Y.Z.tar.gz
 *
 * Add the printed row to `samples.ts`. The keys in the samples protect nothing.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { released, releasedLibrary } from "../../scripts/released.mjs";
import { sampleValues } from "./sample-values.mjs";

const [commit, target] = process.argv.slice(2);
if (!commit || !target) throw new Error("usage: write-samples.mjs COMMIT ARCHIVE");
const archive = resolve(target);
const checkout = await released(commit);
const dist = join(checkout, "dist");
const bin = join(dist, "bin.js");
/** @type {typeof import("hearsay/testing")} */
const { createTestPool } = await import(join(dist, "testing.js"));
/** @type {typeof import("hearsay/app")} */
const { schedule } = await import(join(dist, "app.js"));
/** @type {typeof import("@hearsay/node/keys/account-secret")} */
const { accountSecret } = await import(join(checkout, "packages/node/dist/keys/account-secret.js"));
const { createNode, createDevice } = await releasedLibrary(commit);
const folder = mkdtempSync(join(tmpdir(), "hearsay-samples-"));
process.chdir(folder);
process.env.HOME = join(folder, "home");
const derived = { gossip: accountSecret("gossip"), rpc: accountSecret("rpc"), http: accountSecret("http") };
writeFileSync("derived-secrets.json", JSON.stringify(derived));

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
await node.rollouts.start("app", "2", { stages: [1], forMs: 8000, requireFiles: false });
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

// A member ages in virtual time and is killed. Only then does its counter history stay in a file of its own.
const pool = await createTestPool({ disk: "memory", nodes: [{ name: "stored", stateFile: "/state" }] });
const aged = /** @type {import("hearsay").HearsayNode} */ (pool.nodes[0]);
/** @param {string} name */
const keep = (name, as = name) =>
  writeFileSync(join("aged", as), /** @type {Uint8Array} */ (pool.disk(0).read(`/${name}`)));
mkdirSync("aged");
await pool.until(Promise.all([aged.shared.set("kept", 1), aged.shared.set("deleted", true)]));
await pool.until(aged.saveState());
keep("state", "stale");
await pool.until(aged.shared.delete("deleted"));
for (let i = 0; i < 300; i++) {
  const former = await pool.add({ name: `web-${i}` });
  await pool.until(former.counter("orders").add(1));
  // The history needs more than 1 MB.
  for (let j = 0; j < 30; j++) await pool.until(former.counter(String(j).padEnd(120, "-")).add(1));
  await pool.until(former.leave());
}
schedule(aged, "report", { everyMs: 86_400_000 }, () => {});
// A member without peers keeps its tombstones.
await pool.add();
await pool.advance("26h");
await pool.until(aged.saveState());
await pool.until(aged.counter("orders").add(7));
pool.crash(0);
for (const name of ["state", "state.log", "state.history"]) keep(name);
await pool.close();
if (readFileSync("aged/state").includes("deleted")) throw new Error("the tombstone is not in the record of deletions");

// Three jobs succeed once. In the second tick one job throws, and the member is killed during one or two runs of the others.
const lone = await createTestPool({ disk: "memory", nodes: [{ name: "stored", stateFile: "/state" }] });
const hang = () => new Promise(() => {});
const secondRuns = {
  throws: () => Promise.reject(new Error("no database")),
  "killed-once": hang,
  "killed-twice": hang,
};
for (const [names, time] of /** @type {const} */ ([
  [["throws", "killed-once", "killed-twice"], "25m"],
  [["killed-twice"], "1m"],
])) {
  const owner = await lone.restart(0);
  for (const name of names)
    schedule(owner, name, { everyMs: 600_000 }, (tick) => tick.time.getUTCMinutes() > 10 && secondRuns[name]());
  await lone.advance(time);
  await lone.until(owner.saveState());
  lone.crash(0);
}
writeFileSync("jobs.state", /** @type {Uint8Array} */ (lone.disk(0).read("/state")));
await lone.close();

// A gateway is saved when the canaries among five devices are healthy with an image, and have not woken again.
const fleet = await createTestPool({
  disk: "memory",
  nodes: [{ name: "gateway", devices: true, stateFile: "/state" }],
});
const gateway = /** @type {import("hearsay").HearsayNode} */ (fleet.nodes[0]);
/** @type {string[]} */
const canaries = [];
for (const name of "abcde") {
  const firmware = { version: "1", apply: () => void canaries.push(name) };
  await fleet.addDevice({ name, periodMs: 60_000, awakeMs: 5000, power: "battery", rollouts: { firmware } });
}
await fleet.advance("3m");
await fleet.until(gateway.rollouts.start("firmware", "2", { stages: [0.4, 1], forMs: 240_000, atLeast: 2 }));
while (canaries.length < 2) await fleet.advance("1s");
await fleet.advance("5s");
await fleet.until(gateway.saveState());
writeFileSync("canaries.state", /** @type {Uint8Array} */ (fleet.disk(0).read("/state")));
writeFileSync("canaries.json", JSON.stringify(canaries));
await fleet.close();
if (!readFileSync("canaries.state").includes("/roster/")) throw new Error("the gateway has no roster");

// A gateway is saved in the second of three stages of a roll-out to twenty devices, when a part of that stage has installed.
const plant = await createTestPool({
  disk: "memory",
  nodes: [{ name: "gateway", devices: true, stateFile: "/state" }],
});
const hub = /** @type {import("hearsay").HearsayNode} */ (plant.nodes[0]);
/** @type {Record<string, string>} */
const versions = {};
for (let i = 0; i < 20; i++) {
  const name = `meter-${i}`;
  versions[name] = "1";
  const firmware = { version: "1", apply: (/** @type {string} */ version) => void (versions[name] = version) };
  await plant.addDevice({ name, periodMs: 60_000, awakeMs: 5000, power: "battery", rollouts: { firmware } });
}
const countUpdated = () => Object.values(versions).filter((version) => version === "2").length;
await plant.advance("3m");
await plant.until(hub.rollouts.start("firmware", "2", { stages: [0.1, 0.6, 1], forMs: 240_000, atLeast: 2 }));
while ((await hub.rollouts.status("firmware"))?.stage !== 2) await plant.advance("1s");
const inFirstStage = countUpdated();
while (countUpdated() < inFirstStage + 3) await plant.advance("1s");
await plant.advance("1s");
await plant.until(hub.saveState());
mkdirSync("mid-course");
writeFileSync("mid-course/state", /** @type {Uint8Array} */ (plant.disk(0).read("/state")));
writeFileSync("mid-course/versions.json", JSON.stringify(versions));
writeFileSync("mid-course/status.json", JSON.stringify(await hub.rollouts.status("firmware")));
await plant.close();

// Eight servers with clocks up to 2 s apart take 100 orders, each with a counter that is deleted soon.
// One key and one counter expire after an hour.
const shop = await createTestPool({ disk: "memory", nodes: Array(8).fill({ stateFile: "/state" }) });
/** @param {number} order */
const serverOf = (order) => /** @type {import("hearsay").HearsayNode} */ (shop.nodes[order % 8]);
for (const i of shop.nodes.keys()) shop.setClock(i, Math.round((2000 * i) / 7) - 1000);
await shop.advance("1m");
await shop.until(serverOf(0).shared.set("expiring", true, { ttl: 3_600_000 }));
await shop.until(serverOf(0).counter("expiring").add(2, { ttl: 3_600_000 }));
for (let order = 0; order < 100; order++) {
  await shop.until(serverOf(order).counter("orders").add());
  await shop.until(serverOf(order).counter(`parts/${order}`).add());
  await shop.advance(200);
  if (order >= 2)
    await shop.until(
      serverOf(order - 2)
        .counter(`parts/${order - 2}`)
        .delete(),
    );
}
await shop.advance("10s");
mkdirSync("shop");
const orders = [];
for (const [i, server] of shop.nodes.entries()) {
  await shop.until(server.saveState());
  writeFileSync(`shop/${i}.state`, /** @type {Uint8Array} */ (shop.disk(i).read("/state")));
  orders.push(Number(server.counter("orders").value()));
}
writeFileSync("shop/orders.json", JSON.stringify(orders));
await shop.close();

// A member makes the same changes before and after its last save, and is killed. The later changes are only in its logs.
const logging = await createTestPool({ disk: "memory", nodes: [{ name: "stored", stateFile: "/state" }] });
const writer = /** @type {import("hearsay").HearsayNode} */ (logging.nodes[0]);
/** @param {string} prefix */
async function change(prefix) {
  for (const [kind, value] of Object.entries(sampleValues)) await writer.shared.set(`${prefix}/${kind}`, value);
  await writer.shared.set(`${prefix}/expiring`, true, { ttl: 3_600_000 });
  await writer.shared.set(`${prefix}/deleted`, true);
  await writer.shared.delete(`${prefix}/deleted`);
  for (const name of ["deleted", "reset"]) {
    await writer.counter(`${prefix}/${name}`).add(5);
    await writer.counter(`${prefix}/${name}`).delete();
  }
  await writer.counter(`${prefix}/reset`).add(2);
}
await logging.until(change("saved"));
await logging.until(writer.saveState());
await logging.until(change("logged"));
logging.crash(0);
mkdirSync("killed");
for (const name of ["state", "state.keys", "state.log"])
  writeFileSync(join("killed", name), /** @type {Uint8Array} */ (logging.disk(0).read(`/${name}`)));
await logging.close();

for (const file of ["source", "lost", "authority"]) rmSync(file);
writeFileSync("public-keys.json", JSON.stringify({ authorityKey, publicKey, lostKey }));
execFileSync("tar", ["--numeric-owner", "-czf", archive, "."]);
const devicePort = JSON.parse(readFileSync("device/device.json", "utf8")).port;
console.log({ writtenAt: new Date().toISOString(), port: node.port, devicePort });
rmSync(folder, { recursive: true });
