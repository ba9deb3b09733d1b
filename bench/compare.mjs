// @ts-check
/** What several benchmarks share: medians, closed-loop load, a free port, and the Go program with memberlist. */
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { root, run, SetupError } from "../scripts/bootstrap.mjs";

export const median = (/** @type {number[]} */ values) => values.toSorted((a, b) => a - b)[values.length >> 1] ?? NaN;

/** The two figures of the run with the median ratio, and their quotient.
 *  @param {[own: number, other: number][]} runs Hearsay's figure and the other program's, for each run */
export function medianRun(runs) {
  const sorted = runs.toSorted(([a, b], [c, d]) => a / b - c / d);
  const [own = NaN, other = NaN] = sorted[runs.length >> 1]?.map(Math.round) ?? [];
  return { own, other, ratio: (own / other).toFixed(2) };
}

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

/** Opens an HTTP server on a free loopback port. */
export async function listening() {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { server, port: /** @type {import("node:net").AddressInfo} */ (server.address()).port };
}

/** Builds `peers/memberlist`, and returns the path of the program. */
export async function memberlistProgram() {
  const cwd = join(root, "bench/peers/memberlist");
  const { code, output } = await run("go", ["build", "-o", "memberlist-bench", "."], { cwd });
  if (code !== 0) throw new SetupError(`the comparison with memberlist needs Go, and \`go build\` failed:\n${output}`);
  return join(cwd, "memberlist-bench");
}
