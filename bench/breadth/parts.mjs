// @ts-check
/** The rows of `../breadth.mjs`. Each part prepares its nodes, and yields the calls to measure. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { GUEST } from "../crowd/crowd.mjs";
import {
  endChildren,
  endedCpuUs,
  entryOf,
  httpClient,
  ownCpuUs,
  startAgent,
  startNode,
  startPeer,
} from "./processes.mjs";

/**
 * @typedef {object} Row
 * @property {string} title
 * @property {(i: number) => unknown} call
 * @property {number} [callers] the number of calls under way. Undefined: the call is synchronous
 * @property {() => number} [cpuUs] the CPU time that counts. Default: this process
 */
/** @typedef {Record<"members" | "keys" | "counters" | "bytes", number[]>} Sizes */
/** @typedef {(checkout: string, sizes: Sizes) => AsyncGenerator<Row>} Part */

/** Each part of the library runs in both ways. The text ends the titles of the rows. */
const threads = /** @type {const} */ ([
  [false, ""],
  [true, ", `isolate`"],
]);
/** Time for a node's work after its set-up, such as the first exchanges with its peers: ms. */
const SETTLE_MS = 1000;

/** An object whose JSON has about this size. @param {number} bytes */
function objectOf(bytes) {
  const rowOf = (/** @type {number} */ id) => ({
    id,
    name: `user ${id}`,
    mail: `user${id}@example.org`,
    roles: ["read", "write"],
  });
  return { rows: Array.from({ length: Math.ceil(bytes / 85) }, (_, id) => rowOf(id)) };
}

const small = objectOf(1);
const counted = (/** @type {number} */ count) => count.toLocaleString("en");
/** Visits all keys in a scattered order. @param {number} i @param {number} count */
const keyOf = (i, count) => `user/${String((i * 7919) % count).padStart(5, "0")}`;
/** The prefix of ten keys. */
const TEN_KEYS = "user/0001";

/** A row with one caller, and a row with 16.
 *  @param {string} name
 *  @param {string} where
 *  @param {Omit<Row, "title">} row */
function* aloneAndTogether(name, where, row) {
  yield { title: `${name}, ${where}`, callers: 1, ...row };
  yield { title: `${name} × 16, ${where}`, callers: 16, ...row };
}

/** Whole processes, from their start to their end. @type {Part} */
async function* start(checkout) {
  const { rpcFlags } = await startAgent(checkout, []);
  const script = (/** @type {string} */ code) => ["--input-type=module", "-e", code];
  const library = `import { createNode } from "${entryOf(checkout, "index")}";`;
  const programs = {
    "empty Node.js": script(""),
    import: script(library),
    ...Object.fromEntries(
      threads.map(([isolate, thread]) => [
        `import, \`createNode\`, \`close\`${thread}`,
        script(`${library} await (await createNode({ bind: "127.0.0.1:0", isolate: ${isolate} })).close()`),
      ]),
    ),
    "`hearsay members`": [join(checkout, "dist/bin.js"), "members", ...rpcFlags],
  };
  for (const [title, args] of Object.entries(programs))
    yield { title, call: () => execFileSync(process.execPath, args), cpuUs: endedCpuUs };
}

/** One node among played members. @type {Part} */
async function* members(checkout, sizes) {
  const guest = { name: GUEST, keys: [], insecure: true };
  for (const size of sizes.members) {
    for (const [isolate, thread] of threads) {
      const { address } = await startPeer({ role: "crowd", checkout, size });
      const node = await startNode(checkout, { ...guest, seeds: [address], isolate });
      await sleep(SETTLE_MS);
      const names = node.members().map(({ name }) => name);
      if (names.length <= size) throw new Error(`the node lists ${names.length} of ${size + 1} members`);
      const where = `${counted(size)} members${thread}`;
      yield { title: `\`members()\`, ${where}`, call: () => node.members() };
      yield { title: `\`member(name)\`, ${where}`, call: (i) => node.member(`${names[i % size]}`) };
      yield { title: `\`alive(tags)\`, ${where}`, call: () => node.alive({ role: "web" }) };
      yield { title: `\`owner(key)\`, ${where}`, call: (i) => node.owner(`user:${i}`) };
      yield { title: `\`health()\`, ${where}`, call: () => node.health() };
      yield { title: `\`metrics()\`, ${where}`, call: () => node.metrics() };
      await node.close();
      endChildren();
    }
  }
}

/** The shared keys of a lone node. @type {Part} */
async function* keys(checkout, sizes) {
  for (const [isolate, thread] of threads) {
    for (const size of sizes.keys) {
      const node = await startNode(checkout, { isolate });
      const { shared } = node;
      const set = (/** @type {number} */ i) => shared.set(keyOf(i, size), { ...small, i });
      await Promise.all(Array.from({ length: size }, (_, i) => set(i)));
      const where = `${counted(size)} keys${thread}`;
      yield { title: `\`get\`, ${where}`, call: (i) => shared.get(keyOf(i, size)) };
      yield { title: `\`count()\`, ${where}`, call: () => shared.count() };
      yield { title: `ten keys by prefix, ${where}`, call: () => shared.entries(TEN_KEYS) };
      yield { title: `first key of \`scan()\`, ${where}`, call: () => shared.scan().next() };
      yield { title: `\`entries()\`, ${where}`, call: () => shared.entries() };
      yield* aloneAndTogether("`set`", where, { call: set });
      await node.close();
    }
    const node = await startNode(checkout, { isolate });
    for (const bytes of sizes.bytes) {
      const value = objectOf(bytes);
      await node.shared.set("key", value);
      const where = `${counted(bytes)} bytes${thread}`;
      yield { title: `\`get\`, ${where}`, call: () => node.shared.get("key") };
      yield { title: `\`set\`, ${where}`, call: (i) => node.shared.set("key", { ...value, i }), callers: 1 };
    }
    await node.close();
  }
}

/** The counters of a lone node. @type {Part} */
async function* counters(checkout, sizes) {
  for (const size of sizes.counters) {
    for (const [isolate, thread] of threads) {
      const node = await startNode(checkout, { isolate });
      const counter = (/** @type {number} */ i) => node.counter(keyOf(i, size));
      await Promise.all(Array.from({ length: size }, (_, i) => counter(i).add()));
      const where = `${counted(size)} counters${thread}`;
      yield* aloneAndTogether("`add`", where, { call: (i) => counter(i).add() });
      yield { title: `\`value()\`, ${where}`, call: (i) => counter(i).value() };
      yield { title: `\`counters()\`, ${where}`, call: () => node.counters() };
      await node.close();
    }
  }
}

/** Calls to a member in another process. The CPU time of both counts. @type {Part} */
async function* messages(checkout, sizes) {
  /** @type {typeof import("hearsay/cache")} */
  const { createCache } = await import(entryOf(checkout, "cache"));
  /** @type {typeof import("hearsay/rate-limit")} */
  const { expressStore } = await import(entryOf(checkout, "rate-limit"));
  for (const [isolate, thread] of threads) {
    const peer = await startPeer({ role: "member", checkout });
    const node = await startNode(checkout, { name: "caller", seeds: [peer.address], isolate });
    const cache = createCache(node, { name: "bench", maxBytes: 0 });
    const limit = expressStore(node);
    limit.init({ windowMs: 60_000 });
    await sleep(SETTLE_MS);
    const both = { cpuUs: () => ownCpuUs() + peer.cpuUs(), callers: 16 };
    for (const bytes of sizes.bytes) {
      const value = objectOf(bytes);
      await cache.set("read", value);
      const where = `${counted(bytes)} bytes${thread}`;
      yield { title: `\`request\` × 16, ${where}`, call: () => node.request("peer", "echo", value), ...both };
      yield { title: `\`publish\` × 16, ${where}`, call: () => node.channel("news").publish(value), ...both };
      yield { title: `\`cache.set\` × 16, ${where}`, call: (i) => cache.set(`key${i % 64}`, value), ...both };
      yield { title: `\`cache.get\` × 16, ${where}`, call: () => cache.get("read"), ...both };
    }
    yield { title: `hit of a rate limit × 16${thread}`, call: (i) => limit.increment(`client${i % 1000}`), ...both };
    yield { title: `\`userEvent\` × 16${thread}`, call: (i) => node.userEvent("deploy", `v${i}`), ...both };
    const ask = async () => {
      for await (const _ of node.query("load", "", { filterNodes: ["peer"], endEarly: true }));
    };
    yield { title: `\`query\` of one member × 16${thread}`, call: ask, ...both };
    await node.close();
    endChildren();
  }
}

/** The agent's CPU time, without its client's. @type {Part} */
async function* agent(checkout, sizes) {
  const bare = await startPeer({ role: "http", checkout });
  const askBare = httpClient(bare.address);
  yield { title: "bare `node:http` × 16", call: () => askBare("GET", "/"), callers: 16, cpuUs: bare.cpuUs };
  for (const size of sizes.keys) {
    const { rpc, http, cpuUs } = await startAgent(checkout, []);
    const set = (/** @type {number} */ i) =>
      rpc("state-set", { Shared: true, Key: keyOf(i, size), Json: JSON.stringify({ ...small, i }) }, false);
    for (let i = 0; i < size; i += 100) await Promise.all(Array.from({ length: 100 }, (_, j) => set(i + j)));
    yield* served(`${counted(size)} keys`, cpuUs, {
      "RPC `state-set`": set,
      "RPC `state-get`": (i) => rpc("state-get", { Shared: true, Key: keyOf(i, size) }),
      "RPC `counter-add`": () => rpc("counter-add", { Name: "visits" }),
      "`PUT /v1/shared/KEY`": (i) => http("PUT", `/v1/shared/${keyOf(i, size)}`, { value: small }),
      "`GET /v1/shared/KEY`": (i) => http("GET", `/v1/shared/${keyOf(i, size)}`),
      "`GET /readyz`": () => http("GET", "/readyz"),
      "`GET /metrics`": () => http("GET", "/metrics"),
    });
    endChildren();
  }
  const guest = [`-node=${GUEST}`, "-insecure"];
  for (const size of sizes.members) {
    const { address } = await startPeer({ role: "crowd", checkout, size });
    const { rpc, http, cpuUs } = await startAgent(checkout, [...guest, `-join=${address}`]);
    await sleep(SETTLE_MS);
    yield* served(`${counted(size)} members`, cpuUs, {
      "RPC `members`": () => rpc("members"),
      "`GET /v1/members`": () => http("GET", "/v1/members"),
      "`GET /v1/alive`": () => http("GET", "/v1/alive?tag=role=web"),
      "`GET /v1/owner/KEY`": (i) => http("GET", `/v1/owner/user:${i}`),
    });
    endChildren();
  }
}

/** @param {string} where
 *  @param {() => number} cpuUs
 *  @param {Record<string, Row["call"]>} calls */
function served(where, cpuUs, calls) {
  return Object.entries(calls).map(([name, call]) => ({ title: `${name} × 16, ${where}`, call, callers: 16, cpuUs }));
}

export const parts = { start, members, keys, counters, messages, agent };
