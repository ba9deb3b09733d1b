#!/usr/bin/env node
// @ts-check
/**
 * A distant member gets 2 MB of shared keys from two others: when it joins, and after a partition. Plain TCP carries the same bytes
 * over the same link. Needs root, `ip`, `nft`, and Debian's `vde-switch` and `vde-wirefilter`.
 *
 *   node bench/distance.mjs [--runs 3] [--serial]
 *
 * Each run has its own network and processes. Runs mostly wait for their links, so they overlap, except with `--serial`.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { runMain, SetupError } from "../scripts/bootstrap.mjs";
import { median } from "./compare.mjs";
import { RemoteMember } from "./distance/remote-member.mjs";
import { createNetwork } from "./hosts/processes.mjs";

/** @typedef {import("../interop/network.ts").LinkSettings} LinkSettings */

const { values: flags } = parseArgs({
  options: { runs: { type: "string", default: "3" }, serial: { type: "boolean" } },
});
/** @type {Record<string, LinkSettings>} */
const links = {
  "150 ms, 100 Mbit/s": { roundTripMs: 150, bytesPerSecond: 12_500_000, queueMs: 100 },
  "600 ms, 5 Mbit/s": { roundTripMs: 600, bytesPerSecond: [625_000, 125_000], queueMs: 1000 },
};
const keys = 400;
const valueBytes = 5000;
const partitionMs = 15_000;
/** Time between the starts of overlapping runs, so that their bursts of CPU time rarely meet. */
const staggerMs = 3000;
const limitMs = 180_000;

await runMain(async () => {
  const sites = [];
  for (const [title, settings] of Object.entries(links))
    for (let run = 0; run < Number(flags.runs); run++) sites.push(await prepare(title, settings));
  const runs = [];
  // The slowest link starts first.
  for (const site of sites.toReversed()) {
    runs.push(measure(site));
    await (flags.serial ? runs.at(-1) : sleep(staggerMs));
  }
  const results = await Promise.all(runs);
  await Promise.all(sites.map(({ network }) => network[Symbol.asyncDispose]()));

  console.log("| transfer and link | plain TCP, s | Hearsay, s | ratio | Hearsay, worst, s |");
  console.log("| --- | ---: | ---: | ---: | ---: |");
  for (const title of Object.keys(links)) {
    const ofLink = results.filter((result) => result.title === title);
    const plain = median(ofLink.map((result) => result.plain));
    for (const story of /** @type {const} */ (["join", "repair"])) {
      const times = ofLink.map((result) => result[story]);
      const cells = [plain, median(times), median(times) / plain, Math.max(...times)];
      console.log(`| ${story}: ${title} | ${cells.map((cell) => cell.toFixed(1)).join(" | ")} |`);
    }
  }
  return 0;
});

/** Starts the processes and gives the near members their keys, so that this work disturbs no measurement.
 *  @param {string} title
 *  @param {LinkSettings} settings */
async function prepare(title, settings) {
  const network = await createNetwork(3);
  const members = network.hosts.map((host) => new RemoteMember(host));
  const [writer, near, far] = /** @type {[RemoteMember, RemoteMember, RemoteMember]} */ (members);
  await network.link([writer.host, near.host], [far.host], settings);
  await writer.start();
  await writer.call("write", "join", keys, valueBytes);
  await writer.call("servePlain", writer.host.address, keys * valueBytes);
  await near.start(writer);
  await untilHolds(near, keys);
  await far.call("ping");
  return { title, network, writer, near, far };
}

/** @param {Awaited<ReturnType<typeof prepare>>} site */
async function measure({ title, network, writer, near, far }) {
  const plain = await secondsOf(() => far.call("fetchPlain", writer.host.address));
  const join = await secondsOf(async () => {
    await far.start(writer, near);
    await untilHolds(far, keys);
  });
  network.partition([writer.host, near.host], [far.host]);
  await writer.call("write", "repair", keys, valueBytes);
  await sleep(partitionMs);
  network.heal();
  const repair = await secondsOf(() => untilHolds(far, 2 * keys));
  await Promise.all([writer, near, far].map((member) => member.kill()));
  return { title, plain, join, repair };
}

/** @param {RemoteMember} member
 *  @param {number} count */
async function untilHolds(member, count) {
  for (const began = performance.now(); (await member.call("count")) < count; await sleep(50))
    if (performance.now() - began > limitMs) throw new SetupError(`a member lacks keys after ${limitMs} ms`);
}

async function secondsOf(/** @type {() => Promise<void>} */ step) {
  const began = performance.now();
  await step();
  return (performance.now() - began) / 1000;
}
