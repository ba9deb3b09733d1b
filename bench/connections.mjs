#!/usr/bin/env node
/**
 * Counts the long-lived connections of the members of a simulated pool. Some members subscribe to a channel, and some publish one
 * message each, within ten seconds. Exits with 1 if a message does not arrive. Needs `npm run build`. Prints Markdown.
 *
 *   node bench/connections.mjs [--members 1000] [SUBSCRIBERS:PUBLISHERS ...]
 */
import { parseArgs } from "node:util";
import { ChannelsExtension } from "../packages/features/dist/channels/protocol/extension.js";
import { ExtendedPool, runIn } from "../packages/sim/dist/pools/extended-pool.js";

const options = { members: { type: "string", default: "1000" } };
const { values, positionals } = parseArgs({ options, allowPositionals: true });
const size = Number(values.members);

console.log("| Subscribers | Publishers | Connections of a member, median | Maximum |\n| ---: | ---: | ---: | ---: |");
for (const row of positionals.length > 0 ? positionals : ["10:10", "100:100", "3:600"]) {
  const [subscribers, publishers] = row.split(":").map(Number);
  const pool = new ExtendedPool({ seed: 1, size, fidelity: "objects" });
  pool.addConverged(size);
  const { world, nodes } = pool;
  const pick = (count) => Array.from({ length: count }, (_, i) => nodes[(i * 617 + count) % size]);
  let received = 0;
  world.onEvent = (_, { type }) => void (received += Number(type === "channel-message"));
  for (const node of pick(subscribers)) {
    runIn(world, node, ChannelsExtension, (channels, now) => channels.subscribe("x", now));
    world.run(1);
  }
  world.run(1000);
  const peaks = nodes.map(() => 0);
  const note = () => {
    for (const [i, { machine }] of nodes.entries()) peaks[i] = Math.max(peaks[i], machine.connections?.size ?? 0);
  };
  for (const node of pick(publishers)) {
    runIn(world, node, ChannelsExtension, (channels, now) => channels.publish("x", new Uint8Array(100), now));
    world.run(Math.min(100, 10_000 / publishers));
    note();
  }
  world.runUntil(() => received === subscribers * publishers, 30_000, 100);
  note();
  if (received !== subscribers * publishers) process.exitCode = 1;
  peaks.sort((a, b) => a - b);
  console.log(`| ${subscribers} | ${publishers} | ${peaks[size >> 1]} | ${peaks.at(-1)} |`);
}
