// @ts-check
/**
 * Compares probe intervals of bridges in the simulator: wrong failures in short outages of slow links, and the time for a lost zone.
 *
 *   node bench/bridge-timing.mjs [SEEDS] [INTERVAL_MS …]
 */
import { build } from "../scripts/build.mjs";

await build();
const { lanConfig } = await import("@hearsay/core");
const { bridgeConfig } = await import("@hearsay/fleet/levels/protocol/bridge-config");
const { lostZoneMs, outagesWithFailure } = await import("./bridge-faults.mjs");

const [seeds = 5, ...given] = process.argv.slice(2).map(Number);
const intervals = given.length > 0 ? given : [1500, 2000];
const outagesPerSeed = 4;
const sizes = [
  { zones: 2, members: 1 },
  { zones: 2, members: 2 },
  { zones: 4, members: 3 },
];

for (const probeIntervalMs of intervals)
  for (const size of sizes) {
    const config = { ...bridgeConfig(lanConfig), probeIntervalMs };
    const runs = Array.from({ length: seeds }, (_, i) => ({ ...size, seed: i + 1, bridgesOf: () => ({ config }) }));
    const failed = runs.reduce((sum, run) => sum + outagesWithFailure(run, outagesPerSeed), 0);
    const seconds = runs.map((run) => Math.round(lostZoneMs(run) / 1000)).sort((a, b) => a - b);
    console.log(
      `${probeIntervalMs} ms, ${size.zones} zones of ${size.members}:`,
      `${failed} of ${seeds * outagesPerSeed} outages fail a bridge; a lost zone is known after ${seconds.join(", ")} s`,
    );
  }
