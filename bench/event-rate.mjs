#!/usr/bin/env node
// @ts-check
/**
 * User events a second that a pool carries, by its size and the length of events, in simulated time (LAN profile, latency 1 to
 * 2 ms, no loss): one member sends as fast as its queue takes the events, until all members have them all.
 *
 *   node bench/event-rate.mjs [--events 2000] [--members 5,30] [--bytes 10,400]
 *
 * Once with the broadcast tree, which Hearsay members use among themselves, and once with gossip, as in pools of Serf agents. The
 * protocol sets the pace here, not the machine. Prints Markdown.
 */
import { parseArgs } from "node:util";
import { SerfError } from "../packages/serf/dist/index.js";
import { ExtendedPool } from "../packages/sim/dist/pools/extended-pool.js";

const { values: flags } = parseArgs({
  options: {
    events: { type: "string", default: "2000" },
    members: { type: "string", default: "5,30" },
    bytes: { type: "string", default: "10,400" },
  },
});
const count = Number(flags.events);

console.log("| way | members | payload, bytes | events | all arrived, simulated s | events per simulated second |");
console.log("| --- | ---: | ---: | ---: | ---: | ---: |");
for (const way of ["tree", "gossip"]) {
  for (const members of flags.members.split(",")) {
    for (const bytes of flags.bytes.split(",")) measure(way, Number(members), Number(bytes));
  }
}

/** @param {string} way @param {number} members @param {number} bytes */
function measure(way, members, bytes) {
  const pool = new ExtendedPool({
    seed: 1,
    network: { latency: { kind: "uniform", minMs: 1, maxMs: 2 } },
    extensions: () => ({ usesTree: way === "tree" }),
  });
  const { world } = pool;
  pool.addConverged(members);
  let left = count * members;
  world.onEvent = (_node, event) => {
    if (event.type === "user-event") left--;
  };
  const [sender] = pool.nodes;
  if (!sender) return;
  world.run(1000);
  const begin = world.now;
  const payload = new Uint8Array(bytes);
  for (let sent = 0; left > 0 && world.now < begin + 300_000; world.run(10)) {
    try {
      for (; sent < count; sent++)
        world.act(sender, (serf, now) => serf.userEvent(`event ${sent}`, payload, false, now));
    } catch (error) {
      if (!(error instanceof SerfError && error.code === "event-queue-full")) throw error;
    }
  }
  const seconds = (world.now - begin) / 1000;
  const rate = left > 0 ? `${left} missing` : Math.round(count / seconds).toLocaleString("en");
  console.log(`| ${way} | ${members} | ${bytes} | ${count} | ${seconds.toFixed(1)} | ${rate} |`);
}
