// @ts-check
/** Faults of the links between simulated zones, which decide the timing of bridges. */
import { LevelsPool } from "@hearsay/sim/pools/levels-pool";

/** @typedef {Pick<import("@hearsay/sim/pools/levels-pool").LevelsPoolOptions, "seed" | "zones" | "members" | "bridgesOf">} Federation */

const outageMs = 10_000;
/** Long enough for the health scores and suspicions that an outage leaves. */
const recoveryMs = 40_000;

/**
 * Cuts one zone after another off for 10 s, on links with round trips of 700 ms and 5 % loss. Returns the number of outages in or after
 * which a bridge was declared dead.
 * @param {Federation} federation
 * @param {number} outages
 */
export function outagesWithFailure(federation, outages) {
  const { world } = connect(federation, 700, 0.05);
  const failed = new Set();
  let outage = 0;
  const { onEvent } = world;
  world.onEvent = (node, event, now) => {
    if (event.type === "member-failed") failed.add(outage);
    onEvent?.(node, event, now);
  };
  world.run(recoveryMs);
  for (; outage < outages; outage++) {
    world.partition(world.nodes.filter(({ zone }) => zone === outage % federation.zones));
    world.run(outageMs);
    world.heal();
    world.run(recoveryMs);
  }
  return failed.size;
}

/**
 * Cuts a zone off. Returns the time until all members of the other zones report it as lost: ms. Infinity after ten minutes.
 * @param {Federation} federation
 */
export function lostZoneMs(federation) {
  const pool = connect(federation, 80, 0);
  const { world } = pool;
  world.run(10_000);
  const cutAt = world.now;
  world.partition(world.nodes.filter(({ zone }) => zone === 0));
  const others = pool.zones.slice(1).flat();
  const allKnow = () => others.every(({ levels }) => levels?.overview()?.lost.includes("zone-0"));
  world.runUntil(allKnow, 600_000, 250);
  return allKnow() ? world.now - cutAt : Number.POSITIVE_INFINITY;
}

/** @param {Federation} federation @param {number} roundTripMs @param {number} loss */
function connect(federation, roundTripMs, loss) {
  const zones = Array.from({ length: federation.zones }, (_, zone) => zone);
  const medianMs = zones.map((a) => zones.map((b) => (a === b ? 0.5 : roundTripMs / 2)));
  const network = /** @type {const} */ ({ latency: { kind: "zones", medianMs, sigma: 0.1 }, loss });
  return new LevelsPool({ ...federation, isConnected: true, fidelity: "objects", network });
}
