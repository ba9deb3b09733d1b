/** Members without seeds form one pool again from their snapshots. For more rounds see `long/power-cut.ts`. */
import { describe, expect, it } from "vitest";
import { canNetns, hasSerf } from "../harness.ts";
import { powerCuts } from "./power-cut.ts";

describe.skipIf(!hasSerf || !canNetns)("a pool without seeds", () => {
  it("is complete again after a power cut, and after a start before the network is available", async () => {
    const rounds = await powerCuts({ hearsay: 3, serf: 3, cuts: 1, lateNetworks: 1, withoutNetworkMs: 5000 });
    expect(rounds.map(({ kind }) => kind)).toEqual(["power cut", "late network"]);
  });
});
