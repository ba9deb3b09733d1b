// @ts-check
/**
 * Counts the work of one built checkout's nodes in virtual time, for `../work-counts.mjs`. Prints its rows as JSON.
 *
 *   node bench/work-counts/count.mjs CHECKOUT SIZE
 */
import { Session } from "node:inspector/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

/** @typedef {{ calls: number, packets: number, streams: number }} Work */
/** @typedef {Work & { title: string }} Row */

/** Covers the periodic work of an idle member, such as push/pull. */
const IDLE_S = 60;
/** Time for the pool to settle after its start, and after its first key. */
const SETTLE_S = 30;
/** The number of changes of each kind, and the time for each. */
const CHANGES = 4;
const CHANGE_S = 5;

const [checkout = ".", sizeText] = process.argv.slice(2);
const size = Number(sizeText);
const dist = pathToFileURL(join(checkout, "dist/")).href;

// V8 counts the calls only of functions that it compiles after this.
const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true });

/** @type {typeof import("hearsay/testing")} */
const { createTestPool } = await import(`${dist}testing.js`);
const pool = await createTestPool({ nodes: 1, seed: 1 });

/** Calls of the product's functions since the last use, without the simulator's and the test pool's. */
async function takeCalls() {
  const { result } = await session.post("Profiler.takePreciseCoverage");
  return result
    .filter(({ url }) => url.startsWith(dist) && !/\/(testing|sim[\w-]*)\.js$/.test(url))
    .flatMap(({ functions }) => functions)
    .reduce((sum, { ranges }) => sum + (ranges[0]?.count ?? 0), 0);
}

/** Nodes that have stopped keep their counts. @param {"packetsSent" | "streamsSent"} key */
const sent = (key) => pool.nodes.reduce((sum, node) => sum + node.stats()[key], 0);

/** The whole pool's work in the time after a cause.
 *  @param {number} seconds
 *  @param {() => unknown} [cause]
 *  @returns {Promise<Work>} */
async function workOf(seconds, cause) {
  const [packets, streams, end] = [sent("packetsSent"), sent("streamsSent"), pool.now() + seconds * 1000];
  await takeCalls();
  await cause?.();
  await pool.advance(end - pool.now());
  const calls = await takeCalls();
  return { calls, packets: sent("packetsSent") - packets, streams: sent("streamsSent") - streams };
}

/** @param {(key: keyof Work) => number} count
 *  @returns {Work} */
const workBy = (count) => ({ calls: count("calls"), packets: count("packets"), streams: count("streams") });

/** The nodes that have left or crashed. */
const gone = new Set();
const living = () => pool.nodes.filter((node) => !gone.has(node));

/** A member's share of the pool's work, without its idle calls and packets. Idle streams come too irregularly to be subtracted.
 *  @param {Work} work
 *  @param {Work} idle of one member and second
 *  @param {number} seconds */
function shareOf(work, idle, seconds) {
  return workBy((key) => work[key] / living().length - (key === "streams" ? 0 : seconds * idle[key]));
}

/** The newest living member, which is no seed. */
function newest() {
  const node = living().at(-1);
  if (!node) throw new Error("the pool is empty");
  return node;
}

/** Fewer counts would be no saving if the news did not arrive.
 *  @param {string} title
 *  @param {(node: ReturnType<typeof newest>) => boolean} knows */
function requireKnown(title, knows) {
  const count = living().length;
  if (!living().every((node) => node.stats().alive === count && knows(node)))
    throw new Error(`${title}: a member has missed the news`);
}

/** @param {string} title
 *  @returns {Promise<Row>} */
async function idleSecond(title) {
  const work = await workOf(IDLE_S);
  return { title, ...workBy((key) => work[key] / IDLE_S / living().length) };
}

/** The mean of several changes of one kind.
 *  @param {string} title
 *  @param {Work} idle
 *  @param {(value: string) => unknown} cause
 *  @param {(node: ReturnType<typeof newest>, value: string) => boolean} [knows] default: only the member lists are checked
 *  @returns {Promise<Row>} */
async function change(title, idle, cause, knows = () => true) {
  /** @type {Work[]} */
  const shares = [];
  for (let i = 0; i < CHANGES; i++) {
    const work = await workOf(CHANGE_S, () => cause(String(i)));
    requireKnown(title, (node) => knows(node, String(i)));
    shares.push(shareOf(work, idle, CHANGE_S));
  }
  return { title, ...workBy((key) => shares.reduce((sum, share) => sum + share[key], 0) / CHANGES) };
}

function takeNewest() {
  const node = newest();
  gone.add(node);
  return node;
}

const start = await workOf(SETTLE_S, () => Promise.all(Array.from({ length: size - 1 }, () => pool.add())));
requireKnown("Common start", (node) => node.health().ready);
const idle = await idleSecond("An idle second");
const rows = [idle, { title: "Common start", ...shareOf(start, idle, SETTLE_S) }];

const setTag = (/** @type {string} */ version) => void newest().setTags({ version });
rows.push(
  await change("A tag change", idle, setTag, (node, version) => node.member(newest().name)?.tags.version === version),
  await change("A join", idle, () => pool.add()),
  await change("A leave", idle, () => void takeNewest().leave()),
);
await Promise.all(Array.from({ length: CHANGES }, () => pool.add()));
await pool.advance(SETTLE_S * 1000);
rows.push(await change("A crash", idle, () => pool.crash(pool.nodes.indexOf(takeNewest()))));

const write = (/** @type {string} */ value) => void newest().shared.set("key", value);
const firstKey = await workOf(SETTLE_S, () => write("first"));
requireKnown("The first key", (node) => node.shared.get("key") === "first");
const withKey = await idleSecond("An idle second with a shared key");
rows.push(
  { title: "The first key", ...shareOf(firstKey, withKey, SETTLE_S) },
  withKey,
  await change("A write", withKey, write, (node, value) => node.shared.get("key") === value),
);

console.log(JSON.stringify(rows));
await pool.close();
