#!/usr/bin/env node
// @ts-check
/**
 * The CPU time of a lasting member for one visitor, which joins, writes a key and leaves. A young pool and an old one take turns
 * in one process, so that both run the same compiled code. The network and the clock are simulated.
 *
 *   node bench/visitors.mjs [--visitors 2000]
 */
import { parseArgs } from "node:util";
import { createTestPool } from "../packages/hearsay/dist/test-pool/test-pool.js";

const visitors = Number(parseArgs({ options: { visitors: { type: "string", default: "2000" } } }).values.visitors);
const samples = 100;

const visitOld = await startPool();
for (let i = 0; i < visitors; i++) await visitOld();
const visitYoung = await startPool();
const pairs = [];
for (let i = 0; i < samples; i++) pairs.push({ young: await visitYoung(), old: await visitOld() });

console.log(`| CPU time of a lasting member, median, ms | first ${samples} visitors | after ${visitors} | ratio |`);
console.log("| --- | ---: | ---: | ---: |");
for (const [i, title] of ["a join, until the visitor is ready", "a whole visit and 4 s of rest"].entries()) {
  const first = median(pairs.map(({ young }) => Number(young[i])));
  const late = median(pairs.map(({ old }) => Number(old[i])));
  console.log(`| ${title} | ${first.toFixed(2)} | ${late.toFixed(2)} | ${(late / first).toFixed(2)} |`);
}

/** Starts three lasting members with a ring. Returns a function that runs one visit, and resolves to its costs. */
async function startPool() {
  const pool = /** @type {import("../packages/hearsay/dist/test-pool/test-pool.js").MemoryPool} */ (
    await createTestPool(3)
  );
  for (const node of pool.nodes) node.ring({}).on("change", () => node.alive());
  const meter = { ms: 0, depth: 0 };
  for (const place of pool.world.nodes) {
    const methods = Object.getOwnPropertyNames(Object.getPrototypeOf(place.machine));
    for (const name of methods) if (/^(handle|poll|stream|run)/.test(name)) measure(place.machine, name, meter);
    measure(place, "onDrained", meter);
  }
  return async () => {
    meter.ms = 0;
    const visitor = await pool.add();
    await pool.until(visitor.ready());
    const joinMs = meter.ms;
    await visitor.state.set("load", 1);
    await pool.advance("1s");
    await pool.until(visitor.leave());
    await pool.advance("4s");
    return [joinMs / 3, meter.ms / 3];
  };
}

/** Adds the time in a method, which never waits, to the meter.
 *  @param {object} target @param {string} name @param {{ ms: number, depth: number }} meter */
function measure(target, name, meter) {
  const method = Reflect.get(target, name);
  if (typeof method !== "function") return;
  Reflect.set(target, name, (/** @type {unknown[]} */ ...args) => {
    const began = performance.now();
    meter.depth++;
    const result = method.apply(target, args);
    if (--meter.depth === 0) meter.ms += performance.now() - began;
    return result;
  });
}

/** @param {number[]} values */
function median(values) {
  return Number(values.sort((a, b) => a - b)[values.length >> 1]);
}
