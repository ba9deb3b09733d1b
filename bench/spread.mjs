// @ts-check
/**
 * The effect of `gossipNodes` and `gossipIntervalMs`: the virtual time until all whole nodes of a test pool have a replicated key,
 * new tags or a user event.
 *
 *   node bench/spread.mjs
 */
import { createTestPool } from "hearsay/testing";

const members = 100;
const changesPerCell = 15;
const settings = [
  { gossipNodes: 1, gossipIntervalMs: 500 },
  { gossipNodes: 1, gossipIntervalMs: 200 },
  { gossipNodes: 3, gossipIntervalMs: 200 },
  { gossipNodes: 3, gossipIntervalMs: 100 },
  { gossipNodes: 6, gossipIntervalMs: 100 },
];

/** @type {Record<string, (node: import("hearsay").HearsayNode, value: string) => unknown>} */
const changes = {
  "Key, ms": (node, value) => node.state.set("key", value),
  "Tags, ms": (node, value) => node.setTags({ value }),
  "User event, ms": (node, value) => node.userEvent(value),
};

/** The median time of each kind of change.
 *  @param {(typeof settings)[number]} config */
async function measure(config) {
  const pool = await createTestPool({ nodes: Array(members).fill({ config }) });
  await pool.advance("10s");
  /** When each node learned of the present change.
   *  @type {Map<string, number>} */
  const informedAt = new Map();
  for (const node of pool.nodes) {
    const note = () => void informedAt.set(node.name, pool.now());
    node.on("state-change", note).on("member-update", note).on("user-event", note);
  }
  const medians = [];
  for (const change of Object.values(changes)) {
    const times = [];
    for (const node of pool.nodes.slice(0, changesPerCell)) {
      informedAt.clear();
      const began = pool.now();
      change(node, node.name);
      await pool.until(() => informedAt.size === members);
      times.push(Math.max(...informedAt.values()) - began);
      // All retransmissions end before the next change.
      await pool.advance("8s");
    }
    medians.push(Math.round(times.sort((a, b) => a - b)[changesPerCell >> 1] ?? Number.NaN));
  }
  await pool.close();
  return medians;
}

console.log(`| Fan-out | Interval, ms | ${Object.keys(changes).join(" | ")} |`);
console.log("| ---: | ---: | ---: | ---: | ---: |");
for (const config of settings)
  console.log(`| ${[config.gossipNodes, config.gossipIntervalMs, ...(await measure(config))].join(" | ")} |`);
