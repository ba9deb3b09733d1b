// @ts-check
/**
 * Measures the simulator of the lab: virtual seconds per second of CPU time, at rest and in the two seconds after a rumour.
 * `node bench/lab.mjs`. Prints Markdown.
 */
import { defaultSettings, Session } from "../packages/experiments/dist/lab/index.js";

const seconds = 2;

console.log("| members | start, s | at rest | with a rumour |\n| ---: | ---: | ---: | ---: |");
for (const members of [100, 1000, 5000]) {
  /** @type {Session | undefined} */
  let session;
  const start = cpuSeconds(() => (session = new Session({ ...defaultSettings, members })));
  const rates = [undefined, /** @type {const} */ ({ type: "infect", member: 0 })].map((action) => {
    const spent = cpuSeconds(() => {
      if (action) session?.act(action);
      session?.run(1000 * seconds);
    });
    return (seconds / spent).toFixed(1);
  });
  console.log(`| ${members} | ${start.toFixed(1)} | ${rates.join(" | ")} |`);
}

/** @param {() => void} work */
function cpuSeconds(work) {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1e6;
}
