// @ts-check
/** What the benchmarks of requests and of the rate limit share: closed-loop load, medians, and the file of results. */
import { writeFileSync } from "node:fs";
import { cpus } from "node:os";

export const median = (/** @type {number[]} */ values) => values.toSorted((a, b) => a - b)[values.length >> 1] ?? NaN;

/** Each caller makes its next call when the last one has ended. Returns the calls a second, and their median time in µs.
 *  @param {(i: number) => Promise<unknown>} call
 *  @param {number} callers
 *  @param {number} ms */
export async function load(call, callers, ms) {
  /** @type {number[]} */
  const times = [];
  const began = performance.now();
  const caller = async () => {
    for (let at = performance.now(); at < began + ms; ) {
      await call(times.length);
      const now = performance.now();
      times.push(now - at);
      at = now;
    }
  };
  await Promise.all(Array.from({ length: callers }, caller));
  return {
    rate: Math.round((times.length * 1000) / (performance.now() - began)),
    us: Math.round(median(times) * 1000),
  };
}

/** @param {string} name
 *  @param {object} result */
export function save(name, result) {
  const time = new Date().toISOString().slice(0, 19).replaceAll(":", "-");
  const machine = { node: process.version, cpu: cpus()[0]?.model, cores: cpus().length };
  writeFileSync(
    new URL(`results/${name}-${time}.json`, import.meta.url),
    `${JSON.stringify({ machine, ...result }, null, 2)}\n`,
  );
}
