import { expect, test } from "vitest";
import { fullOnly } from "../../../../tests/tiers.ts";
import { type ExtendedNode, ExtendedPool } from "../pools/extended-pool.ts";
import { planInputs } from "./inputs.ts";
import { largePoolGroup } from "./whole-nodes.ts";

test.each([40, ...fullOnly(120)])("%i whole nodes send the predicted packets, within a quarter", (size) => {
  const pool = new ExtendedPool({ seed: 1, extensions: () => ({ isWhole: true }) });
  const { world } = pool;
  pool.addConverged(size);
  world.run(8000);
  const sent = () => pool.nodes.reduce((sum, { traffic }) => sum + traffic.packetsSent, 0);
  const events: Record<string, (node: ExtendedNode) => unknown> = {
    changePackets: (node) => world.act(node, (machine, now) => machine.setTags({ role: "new" }, now)),
    leavePackets: (node) => world.act(node, (machine, now) => machine.leave(now)),
    crashPackets: (node) => world.crash(node),
  };
  const { figures } = largePoolGroup(planInputs(size));
  for (const [i, [key, cause]] of Object.entries(events).entries()) {
    const before = sent();
    cause(pool.nodes[i]!);
    world.run(2000);
    const probes = 4 * (size - i);
    const predicted = figures.find((figure) => figure.key === key)!.value!;
    expect(Math.abs((sent() - before - probes) / predicted - 1), key).toBeLessThan(0.25);
  }
});
