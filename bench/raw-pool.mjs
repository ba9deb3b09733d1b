#!/usr/bin/env node
// @ts-check
/**
 * Reliable messages and named broadcasts in a raw memberlist pool, on loopback sockets with the LAN profile.
 *
 *   node bench/raw-pool.mjs [CHECKOUT]     another built checkout, such as a release from scripts/released.mjs
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { root } from "../scripts/bootstrap.mjs";

/** @typedef {import("hearsay").Memberlist} Memberlist */

const library = pathToFileURL(resolve(process.argv[2] ?? root, "dist/index.js")).href;
/** @type {typeof import("hearsay")} */
const { createMemberlist } = await import(library);
const bind = "127.0.0.1:0";
const keys = [Buffer.alloc(32, 1).toString("base64")];
const ROUND_TRIP_MS = 100;
const LONGEST_WAIT_MS = 40_000;

await sendAndLeave();
await distantPeer();
await frozenMember();
await changingKeys();

async function sendAndLeave() {
  const { sender, arrivals, close } = await startPair();
  send(sender, "receiver", 2000);
  await sender.leave();
  console.log(`2,000 reliable sends, then leave(): ${arrivals.length} arrive`);
  await close();
}

/** A proxy supplies the delays: the handshake and the message take one and a half round trips, and the close takes a half. */
async function distantPeer() {
  const proxy = createServer({ allowHalfOpen: true }, async (socket) => {
    socket.on("error", () => {});
    await sleep(1.5 * ROUND_TRIP_MS);
    const onward = connect(port, "127.0.0.2").on("error", () => {});
    socket.pipe(onward).resume();
    onward.on("close", () => setTimeout(() => socket.end(), 0.5 * ROUND_TRIP_MS));
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const { port } = /** @type {import("node:net").AddressInfo} */ (proxy.address());
  const { sender, arrivals, close } = await startPair({ bind: `127.0.0.2:${port}`, advertise: `127.0.0.1:${port}` });
  send(sender, "receiver", 2000);
  const ms = await until(() => arrivals.length === 2000);
  console.log(
    `One peer at a round trip of ${ROUND_TRIP_MS} ms: ${Math.round((1000 * arrivals.length) / ms)} messages a second`,
  );
  await close();
  proxy.close();
}

async function frozenMember() {
  const { sender, receiver, arrivals, close } = await startPair();
  const options = JSON.stringify({ name: "third", bind, keys, seeds: [addressOf(sender)] });
  const third = spawn(process.execPath, ["-e", `import("${library}").then((all) => all.createMemberlist(${options}))`]);
  process.on("exit", () => third.kill("SIGKILL"));
  await until(() => sender.alive().length === 2);
  for (const state of ["calm", "frozen"]) {
    if (state === "frozen") third.kill("SIGSTOP");
    arrivals.length = 0;
    for (let round = 0; round < 300; round++) {
      send(sender, "third", 2);
      send(sender, "receiver", 1);
      await sleep(10);
    }
    const { contacted } = await sender.join([addressOf(receiver)]);
    await until(() => arrivals.length === 300);
    const [median, worst] = [150, 299].map((rank) => arrivals.toSorted((a, b) => a - b)[rank]?.toFixed(1));
    console.log(
      `Beside a ${state} member: median ${median} ms, worst ${worst} ms; a join ${contacted ? "works" : "fails"}`,
    );
  }
  third.kill("SIGKILL");
  await close();
}

/** Ten members change 20 keys 200 times a second, for 10 s. No push/pull carries state, so only broadcasts bring agreement. */
async function changingKeys() {
  const first = await startReplica("replica-0", []);
  const replicas = [first];
  for (let i = 1; i < 10; i++) replicas.push(await startReplica(`replica-${i}`, [addressOf(first.node)]));
  await until(() => replicas.every(({ node }) => node.alive().length === 9));
  const began = performance.now();
  for (let version = 1; version <= 2000; version++) {
    const waitMs = began + 5 * version - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    replicas[Math.floor(Math.random() * 10)]?.write(version);
  }
  const agree = () => replicas.every(({ versions }) => versions.every((version) => version > 1980));
  const ms = await until(agree);
  console.log(`Changing keys: ${agree() ? "agreement" : "no agreement"} ${Math.round(ms)} ms after the last write`);
  await Promise.all(replicas.map(({ node }) => node.close()));
}

/** @param {string} name @param {string[]} seeds */
async function startReplica(name, seeds) {
  const versions = Array(20).fill(0);
  /** @param {number} version */
  function write(version) {
    const key = version % versions.length;
    if (version <= versions[key]) return;
    versions[key] = version;
    node.broadcast(encode(version), { name: String(key) });
  }
  const node = await createMemberlist({
    name,
    bind,
    keys,
    seeds,
    delegate: { onMessage: (bytes) => write(decode(bytes)) },
  });
  return { node, versions, write };
}

/** Two members whose probes are so rare that no verdict ends a measurement. `arrivals` has the delay of each message: ms. */
async function startPair(receiverOptions = {}) {
  /** @type {number[]} */
  const arrivals = [];
  const common = { bind, keys, config: { probeIntervalMs: 600_000 } };
  const sender = await createMemberlist({ ...common, name: "sender" });
  const receiver = await createMemberlist({
    ...common,
    ...receiverOptions,
    name: "receiver",
    seeds: [addressOf(sender)],
    delegate: { onMessage: (bytes) => arrivals.push(performance.now() - decode(bytes)) },
  });
  return { sender, receiver, arrivals, close: () => Promise.all([sender.close(), receiver.close()]) };
}

/** @param {Memberlist} node @param {string} to @param {number} count */
function send(node, to, count) {
  for (let i = 0; i < count; i++) node.send(to, encode(performance.now()), { reliable: true });
}

/** A message of 100 bytes. @param {number} number */
function encode(number) {
  return Buffer.from(String(number).padEnd(100));
}

/** @param {Uint8Array} bytes */
function decode(bytes) {
  return Number(Buffer.from(bytes).toString());
}

/** @param {Memberlist} node */
function addressOf(node) {
  return `127.0.0.1:${node.port}`;
}

/** Resolves to the time waited: ms. @param {() => boolean} holds */
async function until(holds) {
  const began = performance.now();
  while (!holds() && performance.now() - began < LONGEST_WAIT_MS) await sleep(10);
  return performance.now() - began;
}
