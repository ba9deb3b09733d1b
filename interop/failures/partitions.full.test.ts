/** Network failures. A partition heals. While four links are cut in one direction for 40 s, no agent reports a member event. */
import { describe, it } from "vitest";
import { all, canNetns, hasSerf, Pool, untilAllSee } from "../harness.ts";
import { Network } from "../network.ts";
import { oneDirectionCut } from "../stories.ts";

describe.skipIf(!hasSerf || !canNetns).concurrent("cut networks", () => {
  it("a partition of three and three, long enough for both sides to declare the other failed, heals", async () => {
    await using network = new Network(6);
    await using pool = new Pool("split");
    const agents = await pool.mixed(3, "serf", (i) => ({ host: network.hosts[i]! }));
    await untilAllSee(agents, all(agents));

    // Both kinds on both sides.
    const one = [agents[0]!, agents[1]!, agents[3]!];
    const other = [agents[2]!, agents[4]!, agents[5]!];
    network.partition(
      one.map((agent) => agent.host!),
      other.map((agent) => agent.host!),
    );
    await Promise.all([
      untilAllSee(one, { ...all(one), ...all(other, "failed") }),
      untilAllSee(other, { ...all(other), ...all(one, "failed") }),
    ]);
    network.heal();
    await untilAllSee(agents, all(agents));
  });

  it("with one direction of a link cut, indirect probes keep both ends alive", () => oneDirectionCut(40_000));
});
