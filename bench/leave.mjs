#!/usr/bin/env node
// @ts-check
/**
 * Replicated data in pools of five library nodes in one process: bulk writes into a map that has keys already, the writes of a
 * node that leaves immediately afterwards, and nodes that leave at the same time.
 *
 *   node bench/leave.mjs
 */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode } from "../packages/hearsay/dist/index.js";

/** @typedef {import("hearsay").HearsayNode} Node */

/** Time limit of each measurement: ms. */
const longestMs = 120_000;

console.log("| | s | arrived |\n| --- | ---: | ---: |");
await bulk();
await writeAndLeave();
await leaveTogether(5, 5);
await leaveTogether(5, 8);

/** @param {number} size @returns {Promise<Node[]>} */
async function start(size) {
  /** @type {Node[]} */
  const nodes = [];
  for (let i = 0; i < size; i++) {
    const seeds = nodes.slice(0, 2).map(({ port }) => `127.0.0.1:${port}`);
    nodes.push(/** @type {Node} */ (await createNode({ name: `n${i}`, bind: "127.0.0.1:0", seeds, insecure: true })));
  }
  await until(() => nodes.every((node) => node.members().length === size));
  return nodes;
}

async function bulk() {
  const nodes = await start(5);
  const count = () => Math.min(...nodes.map((node) => node.shared.count()));
  for (let i = 0; i < 1000; i++) await writer(nodes).shared.set(`old/${i}`, i);
  await until(() => count() === 1000);
  await sleep(5000);
  const began = performance.now();
  for (let i = 0; i < 5000; i++) await writer(nodes).shared.set(`new/${i}`, i);
  await until(() => count() === 6000);
  report("5,000 shared writes into a map of 1,000 keys, until all have them", began, `${count() - 1000} of 5,000`);
  await Promise.all(nodes.map((node) => node.close()));
}

async function writeAndLeave() {
  const nodes = await start(5);
  const [leaver, ...others] = nodes;
  if (!leaver) return;
  await sleep(2000);
  const began = performance.now();
  for (let i = 0; i < 500; i++) await leaver.shared.set(`k/${i}`, i);
  for (let i = 0; i < 8; i++) await leaver.counter("jobs").add();
  await leaver.leave();
  report("500 shared writes, 8 counts and `leave()`, until it resolves", began, "");
  const count = () => Math.min(...others.map((node) => node.shared.count()));
  const jobs = () => Math.min(...others.map((node) => Number(node.counter("jobs").value())));
  await until(() => count() === 500 && jobs() === 8, 30_000);
  report("the same, until the other four have all", began, `${count()} of 500, ${jobs()} of 8`);
  await Promise.all(others.map((node) => node.close()));
}

/** @param {number} leaving @param {number} size */
async function leaveTogether(leaving, size) {
  const nodes = await start(size);
  await sleep(2000);
  const began = performance.now();
  await Promise.all(nodes.slice(0, leaving).map((node) => node.leave()));
  report(`${leaving} of ${size} members leave together, until the last has left`, began, "");
  await Promise.all(nodes.map((node) => node.close()));
}

/** @param {Node[]} nodes */
function writer([node]) {
  if (!node) throw new Error("no node");
  return node;
}

/** @param {() => boolean} holds @param {number} [mostMs] */
async function until(holds, mostMs = longestMs) {
  for (const began = performance.now(); !holds() && performance.now() - began < mostMs; ) await sleep(20);
}

/** @param {string} what @param {number} began @param {string} arrived */
function report(what, began, arrived) {
  console.log(`| ${what} | ${((performance.now() - began) / 1000).toFixed(1)} | ${arrived} |`);
}
