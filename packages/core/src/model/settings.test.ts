/** The values that nodes, flags and scenarios accept for each setting. */
import { expect, it } from "vitest";
import { profiles } from "./config.ts";
import { settingWord, swimSettings } from "./settings.ts";

const none = Number.MAX_SAFE_INTEGER;

it("ranges, by the name in flags", () => {
  const ranges = Object.entries(swimSettings).map(([key, { kind, min, max }]) => [settingWord(key), [kind, min, max]]);
  expect(Object.fromEntries(ranges)).toEqual({
    "probe-interval": ["ms", 0, 3_600_000],
    "probe-timeout": ["ms", 1, 3_600_000],
    "indirect-checks": ["integer", 0, 64],
    "gossip-nodes": ["integer", 1, 1000],
    "gossip-interval": ["ms", 0, 3_600_000],
    "gossip-to-the-dead": ["ms", 0, none],
    "retransmit-mult": ["integer", 1, 100],
    "suspicion-mult": ["integer", 1, 1000],
    "suspicion-max-timeout-mult": ["integer", 1, 1000],
    "awareness-max-mult": ["integer", 1, 1000],
    buddy: ["switch", 0, 1],
    nacks: ["switch", 0, 1],
    "push-pull-interval": ["ms", 0, 86_400_000],
    "settle-interval": ["ms", 0, 3_600_000],
    "stream-pings": ["switch", 0, 1],
    "stream-timeout": ["ms", 1, 3_600_000],
    "max-packet-bytes": ["integer", 512, 65_000],
    "user-share": ["share", 0, 0.5],
    "max-members": ["integer", 1, 10_000_000],
    "dead-node-reclaim": ["ms", 0, none],
    "reconnect-interval": ["ms", 0, 86_400_000],
    "reconnect-timeout": ["ms", 0, none],
  });
});

it("include the values of the profiles", () => {
  for (const profile of Object.values(profiles)) {
    for (const [key, value] of Object.entries(profile)) {
      const { min, max } = swimSettings[key as keyof typeof profile];
      expect(Number(value), key).toBeGreaterThanOrEqual(min);
      expect(Number(value), key).toBeLessThanOrEqual(max);
    }
  }
});
