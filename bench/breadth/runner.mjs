// @ts-check
/** Measures the rows of one part with one build, for `../breadth.mjs`. Each message of the parent names one of `commands`, and gets its result. */
import { parts } from "./parts.mjs";
import { ownCpuUs } from "./processes.mjs";

/** @import { Row, Sizes } from "./parts.mjs" */
/** @typedef {{ checkout: string, part: string, sizes: Sizes, rows: string, ms: number }} Plan */
/** @typedef {keyof typeof commands} Command */

/** The warm-up lasts as long as this many runs. An asynchronous call runs far more code, which V8 must optimise. */
const WARM_RUNS = { sync: 3, async: 8 };

/** @type {Plan} */
const { checkout, part, sizes, rows: pattern, ms } = JSON.parse(process.argv[2] ?? "");
const rows = parts[/** @type {keyof typeof parts} */ (part)](checkout, sizes);
/** @type {Row} */
let row;
/** The number of calls so far, which each call receives. */
let calls = 0;

/** Repeats the call until it has used this CPU time, so that a busy machine does not shorten the warm-up.
 *  @param {number} cpuMs
 *  @returns {Promise<number>} the CPU time of one call: µs */
async function repeat(cpuMs) {
  const { call, callers, cpuUs = ownCpuUs } = row;
  const [first, began] = [calls, cpuUs()];
  for (let count = callers ?? 1; cpuUs() - began < cpuMs * 1000; count += Math.ceil(count / 2)) {
    const end = calls + count;
    const caller = async () => {
      while (calls < end) await call(calls++);
    };
    if (callers) await Promise.all(Array.from({ length: callers }, caller));
    // A result that is stored cannot be optimised away.
    else while (calls < end) Reflect.set(globalThis, "result", call(calls++));
  }
  return (cpuUs() - began) / (calls - first);
}

const commands = {
  /** Prepares the next row, and returns its title. An empty title ends the table. */
  async next() {
    for (let next = await rows.next(); !next.done; next = await rows.next()) {
      row = next.value;
      if (!new RegExp(pattern).test(row.title)) continue;
      await repeat(ms * (row.callers ? WARM_RUNS.async : WARM_RUNS.sync));
      return row.title;
    }
    return "";
  },
  measure: () => repeat(ms),
};

process.on("message", async (/** @type {Command} */ command) => process.send?.(await commands[command]()));
process.on("disconnect", () => process.exit());
process.send?.("ready");
