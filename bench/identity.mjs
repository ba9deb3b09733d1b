#!/usr/bin/env node
// @ts-check
/**
 * Measures the cost of signed claims: CPU time of an idle node with `signedClaims` `off` and `enforce`, bytes in the tags, and the
 * work of one node while many members join.
 *
 *   node bench/identity.mjs [--nodes 50] [--seconds 10] [--settle 8] [--rounds 1] [--members 1000]
 *
 * The idle nodes are those of `rest.mjs`. CPU times differ between runs, so the benchmark also counts the branches that the
 * protocol code runs in a simulated pool. The joining members are small programs in one other process: each has a socket, answers
 * pings, and proves its claim with a signature if the node asks. The node is in a process of its own. Prints Markdown.
 */
import { fork, spawnSync } from "node:child_process";
import crypto from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { addressBytes } from "../packages/core/dist/index.js";
import { createSigner, newKeyPair } from "../packages/features/dist/identity/node/ed25519.js";
import { decodeClaimMessage, encodeClaimMessage } from "../packages/features/dist/identity/protocol/messages.js";
import { encodeClaim, signedBytes } from "../packages/features/dist/identity/protocol/signed-claim.js";
import { createNode } from "../packages/hearsay/dist/index.js";
import { withCapabilities } from "../packages/mesh/dist/capabilities.js";
import { openEnvelope, Sealer } from "../packages/mesh/dist/envelope.js";
import { encodeTags } from "../packages/serf/dist/index.js";
import { createCodec } from "../packages/wire/dist/index.js";
import { bundle } from "../tests/fuzz/instrument.mjs";
import { median } from "./compare.mjs";

const { values: flags } = parseArgs({
  options: {
    nodes: { type: "string", default: "50" },
    seconds: { type: "string", default: "10" },
    settle: { type: "string", default: "8" },
    rounds: { type: "string", default: "1" },
    members: { type: "string", default: "1000" },
    /** Commands with which the benchmark starts itself. */
    node: { type: "string" },
    crowd: { type: "string" },
  },
});
const members = Number(flags.members);
const self = fileURLToPath(import.meta.url);
/** Members join over this time: ms. */
const joinMs = 1000;
/** Time after which they announce themselves again: ms. */
const repeatMs = 5000;

if (flags.node) await serveNode(flags.node);
else if (flags.crowd) await serveCrowd(flags.crowd);
else await bench();

/** @param {"off" | "enforce"} signedClaims */
async function tagBytes(signedClaims) {
  const node = await createNode({ bind: "127.0.0.1:0", signedClaims });
  const { length } = encodeTags(node.members()[0]?.reservedTags ?? {});
  await node.close();
  return length;
}

async function bench() {
  console.log("| measure | `off` | `enforce` |\n| --- | ---: | ---: |");
  console.log(`| bytes of the reserved tags | ${await tagBytes("off")} | ${await tagBytes("enforce")} |`);
  const rounds = Number(flags.rounds);
  /** @type {Record<"off" | "enforce", number[]>} */
  const ms = { off: [], enforce: [] };
  // The modes alternate, so that a drift of the machine's speed affects both.
  for (let i = 0; i < 2 * rounds; i++) {
    const mode = i % 4 === 0 || i % 4 === 3 ? "off" : "enforce";
    ms[mode].push(cpuAtRest(mode));
  }
  const name = `at rest, ${flags.nodes} nodes: CPU ms per node and second`;
  if (rounds > 0) console.log(`| ${name} | ${median(ms.off).toFixed(4)} | ${median(ms.enforce).toFixed(4)} |`);
  const work = await restWork();
  console.log(
    `| at rest, simulated: branches of the code per node and second | ${work("off").toFixed(0)} | ${work("enforce").toFixed(0)} |`,
  );
  const [off, enforced] = [await rush("off"), await rush("enforce")];
  const row = (/** @type {string} */ name, /** @type {(joined: Joined) => string} */ text) =>
    console.log(`| ${members} members join within ${joinMs / 1000} s: ${name} | ${text(off)} | ${text(enforced)} |`);
  row("time until the node lists all, s", ({ ms }) => (ms / 1000).toFixed(2));
  row("CPU time of the node, s", ({ cpuMs }) => (cpuMs / 1000).toFixed(2));
  row("signatures verified", ({ verified }) => String(verified));
  row("verified per second of CPU time for that", ({ verified, verifyMs }) =>
    verified === 0 ? "–" : ((1000 * verified) / verifyMs).toFixed(0),
  );
}

/** @param {string} mode */
function cpuAtRest(mode) {
  const { nodes, seconds, settle } = flags;
  const state = mode === "off" ? "on" : "signed";
  const options = ["--turn", "--n", nodes, "--state", state, "--seconds", seconds, "--settle", settle];
  const bench = fileURLToPath(new URL("./rest.mjs", import.meta.url));
  const { status, stdout, stderr } = spawnSync(process.execPath, [bench, ...options], { encoding: "utf8" });
  if (status !== 0) throw new Error(`the idle nodes failed: ${stderr}`);
  return /** @type {number} */ (JSON.parse(stdout).cpuMs);
}

/** See `tests/fuzz/rest-work.ts`. */
async function restWork() {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-bench-"));
  const file = join(folder, "rest-work.mjs");
  await bundle("./rest-work.ts", file);
  /** @type {typeof import("../tests/fuzz/rest-work.ts")} */
  const module = await import(pathToFileURL(file).href);
  rmSync(folder, { recursive: true });
  return module.restWork;
}

/** @typedef {{ ms: number, cpuMs: number, verified: number, verifyMs: number }} Joined */

/** @param {string} mode @returns {Promise<Joined>} */
async function rush(mode) {
  const node = fork(self, ["--node", mode, "--members", flags.members]);
  const crowd = fork(self, ["--crowd", mode, "--members", flags.members]);
  const ended = once(node, "exit").then(() => Promise.reject(new Error("the node has ended")));
  ended.catch(() => {});
  const [[port]] = await Promise.race([Promise.all([once(node, "message"), once(crowd, "message")]), ended]);
  node.send("start");
  crowd.send(port);
  try {
    const [joined] = await Promise.race([once(node, "message"), ended]);
    return joined;
  } finally {
    if (node.connected) node.disconnect();
    crowd.disconnect();
  }
}

/** The measured node. @param {string} mode */
async function serveNode(mode) {
  process.on("disconnect", () => process.exit());
  const calls = { createPublicKey: 0, verify: 0 };
  let verifyMs = 0;
  // A verification first makes an object of the key.
  for (const name of /** @type {const} */ (["createPublicKey", "verify"])) {
    const call = /** @type {(...args: unknown[]) => unknown} */ (crypto[name]);
    const timed = (/** @type {unknown[]} */ ...args) => {
      const before = process.cpuUsage();
      const result = call(...args);
      const { user, system } = process.cpuUsage(before);
      calls[name]++;
      verifyMs += (user + system) / 1000;
      return result;
    };
    Object.assign(crypto, { [name]: timed });
  }
  syncBuiltinESMExports();
  const node = await createNode({
    name: "measured",
    bind: "127.62.0.1:0",
    signedClaims: /** @type {"off" | "enforce"} */ (mode),
  });
  /** A busy machine may lose members again. @type {Set<string>} */
  const joined = new Set();
  node.on("member-join", ({ name }) => joined.add(name));
  process.send?.(node.port);
  await once(process, "message");
  const cpu = process.cpuUsage();
  const began = performance.now();
  while (joined.size < members) {
    if (performance.now() - began > 60_000) throw new Error(`only ${joined.size} of ${members} have joined`);
    await sleep(10);
  }
  const ms = performance.now() - began;
  const { user, system } = process.cpuUsage(cpu);
  process.send?.({ ms, cpuMs: (user + system) / 1000, verified: calls.verify, verifyMs });
}

/** The members that join. @param {string} mode */
async function serveCrowd(mode) {
  process.on("disconnect", () => process.exit());
  const crowd = await Promise.all(Array.from({ length: members }, (_, i) => createMember(i, mode !== "off")));
  process.send?.("ready");
  const [port] = /** @type {[number]} */ (await once(process, "message"));
  const steps = 100;
  for (let step = 0; step < steps; step++) {
    for (let i = step; i < members; i += steps) crowd[i]?.(port);
    await sleep(joinMs / steps);
  }
  // Packets may be lost, and a pool repeats its news.
  for (;;) {
    await sleep(repeatMs);
    for (const announce of crowd) announce(port);
  }
}

/** Returns a function that sends the member's alive message to the node at a port.
 *  @param {number} i @param {boolean} signs @returns {Promise<(port: number) => void>} */
async function createMember(i, signs) {
  const codec = createCodec({ compression: false });
  const name = `member-${i}`;
  const address = `127.62.${1 + (i >> 8)}.${i & 255 || 1}`;
  const socket = createSocket("udp4");
  socket.bind(0, address);
  await once(socket, "listening");
  const keys = newKeyPair();
  const signer = createSigner(keys, 1);
  const sealer = new Sealer(name);
  // Without watch streams, which would need a TCP server for each member.
  const tags = signs ? withCapabilities({ hk: keys.publicKey }, "scaipdwqht") : withCapabilities({}, "scadwqht");
  /** @type {import("../packages/features/dist/identity/protocol/signed-claim.js").Claim} */
  const claim = {
    kind: "alive",
    name,
    start: 1,
    incarnation: 1,
    addr: addressBytes(address) ?? new Uint8Array(4),
    port: socket.address().port,
    vsn: Uint8Array.of(1, 5, 2, 2, 5, 5),
    meta: encodeTags(tags),
  };
  const { incarnation, addr, port, meta, vsn } = claim;
  const alive = codec.encode({ type: 4, node: name, incarnation, addr, port, meta, vsn });
  const ignore = () => {};
  socket.on("message", (packet, { port, address: from }) => {
    const send = (/** @type {import("../packages/core/dist/index.js").PacketMessage} */ message) =>
      socket.send(codec.encode(message), port, from);
    codec.openPacket(packet, {
      onPing: ({ seqNo }) => send({ type: 2, seqNo, payload: null }),
      onUser({ payload }) {
        const body = openEnvelope(payload)?.body;
        const message = body?.[0] === 0xed ? decodeClaimMessage(body) : undefined;
        if (message?.type !== "challenge") return;
        const { nonce } = message;
        const encoded = encodeClaim(claim);
        const signature = signer.sign(signedBytes("", nonce, encoded));
        const answer = { ...claim, body: encoded, signature };
        const bytes = encodeClaimMessage({ type: "answer", nonce, claim: answer, ticket: new Uint8Array(0) });
        send({ type: 8, payload: sealer.seal(bytes) });
      },
      onIndirectPing: ignore,
      onAck: ignore,
      onNack: ignore,
      onSuspect: ignore,
      onDead: ignore,
      onAlive: ignore,
      onDrop: ignore,
    });
  });
  return (to) => socket.send(alive, to, "127.62.0.1");
}
