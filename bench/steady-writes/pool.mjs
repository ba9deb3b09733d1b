// @ts-check
/**
 * A pool of library nodes that write own keys in turn. It prints the costs of the measured time, and the delay of each write at each
 * other member, as JSON. Arguments: MEMBERS KEYS RATE BYTES WARM_SECONDS SECONDS. `bench/peers/chitchat` does the same work.
 */
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { createNode } from "hearsay";

const [members = 0, keys = 0, rate = 0, bytes = 0, warmSeconds = 0, seconds = 0] = process.argv.slice(2).map(Number);
const [first, end] = [warmSeconds * rate, (warmSeconds + seconds) * rate];
const writtenAt = new Float64Array(end);
/** @type {number[]} */
const delaysMs = [];
/** @type {import("hearsay").HearsayNode[]} */
const nodes = [];
let random = 7919;

for (let index = 0; index < members; index++) {
  const seeds = nodes.slice(0, 1).map(({ port }) => `127.0.0.1:${port}`);
  const node = await createNode({ name: `web-7d9f8c6b5-${text(5)}`, bind: "127.0.0.1:0", seeds, insecure: true });
  observe(node, index);
  nodes.push(node);
  await sleep(1000 / members);
}
await sleep(5000);

const began = performance.now();
let before = costs();
for (let write = 0; write < end; write++) {
  while (((performance.now() - began) / 1000) * rate < write) await sleep(20);
  if (write === first) before = costs();
  writtenAt[write] = performance.now();
  const key = write % keys;
  await nodes[key % members]?.state.set(`item/${key}`, `${String(write).padStart(6, "0")} ${text(bytes - 7)}`);
}
const after = costs();

const expected = (end - first) * (members - 1);
const ended = performance.now();
while (delaysMs.length < expected && performance.now() < ended + 30_000) await sleep(100);
console.log(JSON.stringify({ bytes: after.bytes - before.bytes, cpuMs: after.cpuMs - before.cpuMs, delaysMs }));
await Promise.all(nodes.map((node) => node.close()));

/** Records the delays of the other members' writes.
 *  @param {import("hearsay").HearsayNode} node
 *  @param {number} index */
function observe(node, index) {
  /** By key: the first write that has not arrived. A later write replaces the earlier ones. */
  const awaited = Array.from({ length: keys }, (_, key) => key);
  node.on("state-change", ({ after: value }) => {
    const write = Number.parseInt(String(value), 10);
    const key = write % keys;
    if (value === undefined || key % members === index) return;
    for (let arrived = awaited[key] ?? key; arrived <= write; arrived += keys) {
      if (arrived >= first) delaysMs.push(Math.floor(performance.now() - (writtenAt[arrived] ?? NaN)));
      awaited[key] = arrived + keys;
    }
  });
}

/** Random letters and digits, from a Lehmer generator. @param {number} length */
function text(length) {
  let result = "";
  while (result.length < length) {
    random = (random * 48271) % 2147483647;
    result += "0123456789abcdefghijklmnopqrstuvwxyz"[random % 36];
  }
  return result;
}

/** The bytes on the loopback interface, and the CPU time of this process. */
function costs() {
  const { user, system } = process.cpuUsage();
  const devices = readFileSync("/proc/self/net/dev", "utf8");
  return { bytes: Number(/lo:\s*(\d+)/.exec(devices)?.[1]), cpuMs: (user + system) / 1000 };
}
