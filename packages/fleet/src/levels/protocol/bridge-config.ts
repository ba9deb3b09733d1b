/** The SWIM settings of the WAN pool, for real bridges, the simulator and the planner. */
import { type SwimConfig, wanConfig } from "@hearsay/core";

/**
 * The options of the WAN pool's machine. With 5 % loss, a single last ping would fail one in ten bridges that are still suspected after
 * an outage.
 */
export const bridgeLinks = { hasLossyLinks: true, spansZones: true } as const;

/**
 * The profile `wan` with quicker verdicts, so that a lost zone is known sooner. `bench/bridge-timing.mjs` compares probe intervals.
 * @param zone the settings of the bridge in the pool of its zone
 */
export function bridgeConfig(zone: Pick<SwimConfig, "reconnectTimeoutMs">): SwimConfig {
  return {
    ...wanConfig,
    // The shortest suspicion, six intervals, outlasts an outage of 10 s.
    probeIntervalMs: 2000,
    // Enough for a round trip of 700 ms.
    probeTimeoutMs: 1000,
    // If one of two zones is lost, too few bridges remain for all confirmations.
    suspicionMaxTimeoutMult: 2,
    reconnectTimeoutMs: zone.reconnectTimeoutMs,
  };
}
