// @ts-check
/**
 * Measures the dashboard in Chromium with a large pool whose members fail and return all the time:
 *
 *   node bench/dashboard.mjs [--members 10000] [--changes 100] [--seconds 10]
 *
 * Prints the time from the arrival of the member list to the first picture, and the frames of each second.
 */
import { parseArgs } from "node:util";
import { chromium } from "playwright-core";
import { findPeers } from "../scripts/peers.mjs";
import { startSimulatedAgent } from "./simulated-agent.mjs";

const { values } = parseArgs({
  options: {
    members: { type: "string", default: "10000" },
    changes: { type: "string", default: "100" },
    seconds: { type: "string", default: "10" },
  },
});
const { chromium: executablePath } = await findPeers();
if (executablePath === undefined) throw new Error("Chromium is missing: apt-get install chromium");
const agent = await startSimulatedAgent({ members: Number(values.members), changesPerSecond: Number(values.changes) });
const browser = await chromium.launch({ executablePath });
try {
  const page = await browser.newPage({ viewport: { width: 1200, height: 860 } });
  await page.goto(agent.url);
  await page.waitForFunction(() => performance.getEntriesByName("map-drawn").length > 0);
  const { arrived, drawn } = await page.evaluate(() => {
    const list = performance.getEntriesByType("resource").find(({ name }) => name.endsWith("/v1/members"));
    const end = /** @type {PerformanceResourceTiming} */ (list).responseEnd;
    return { arrived: end, drawn: performance.getEntriesByName("map-drawn")[0]?.startTime ?? 0 };
  });
  const frames = await page.evaluate(async (seconds) => {
    /** @type {number[]} */
    const times = [];
    const end = performance.now() + 1000 * seconds;
    while (performance.now() < end) times.push(await new Promise(requestAnimationFrame));
    return times;
  }, Number(values.seconds));
  const gaps = frames.slice(1).map((time, i) => time - /** @type {number} */ (frames[i]));
  gaps.sort((a, b) => a - b);
  const rate = (1000 * gaps.length) / gaps.reduce((sum, gap) => sum + gap, 0);
  console.log("| first picture after the member list, ms | frames a second | longest time between frames, ms |");
  console.log(
    `| ---: | ---: | ---: |\n| ${(drawn - arrived).toFixed(0)} | ${rate.toFixed(1)} | ${gaps.at(-1)?.toFixed(0)} |`,
  );
} finally {
  await browser.close();
  agent.close();
}
