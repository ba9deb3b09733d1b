import { expect, test } from "vitest";
import { defaultSettings, type LabSettings, swimChanges } from "./settings.ts";

test.each<[Partial<LabSettings>, object]>([
  [{}, {}],
  [
    { fanout: 2, intervalMs: 500 },
    { gossipNodes: 2, gossipIntervalMs: 500 },
  ],
  [{ indirectPings: 0 }, { indirectChecks: 0, streamPings: false }],
  [
    { lifeguard: false },
    { awarenessMaxMult: 1, suspicionMaxTimeoutMult: 1, buddy: false, nacks: false, plainVerdicts: true },
  ],
])("%j changes only what differs from a LAN's settings", (changes, expected) => {
  expect(swimChanges({ ...defaultSettings, ...changes })).toEqual(expected);
});
