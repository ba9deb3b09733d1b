/** Power cuts and late networks for pools of sixteen: `npm test -- --project long power-cut`. Prints the times. */
import { describe, expect, it } from "vitest";
import { released } from "../../scripts/released.mjs";
import { canNetns, hasSerf } from "../harness.ts";
import { oneWithinMs, type PowerCutOptions, powerCuts, type Round } from "../joining/power-cut.ts";

describe.skipIf(!hasSerf || !canNetns)("sixteen members without seeds are one pool within 30 s", () => {
  it("eight and eight, after twenty power cuts and five late networks", () =>
    measure({ hearsay: 8, serf: 8, cuts: 20, lateNetworks: 5, withoutNetworkMs: 20_000 }));

  it("with members of the last release, after five power cuts", async () => {
    const older = { count: 5, checkout: await released() };
    await measure({ hearsay: 6, serf: 5, older, cuts: 5, lateNetworks: 0, withoutNetworkMs: 0 });
  });
});

async function measure(pool: PowerCutOptions): Promise<void> {
  const onRound = (round: Round) =>
    console.log(`${round.kind}: one pool after ${(round.oneAfterMs / 1000).toFixed(1)} s`);
  const rounds = await powerCuts({ ...pool, onRound });
  for (const { kind, oneAfterMs } of rounds) expect(oneAfterMs, kind).toBeLessThan(oneWithinMs);
}
