import { expect, it } from "vitest";
import { SwimPool } from "./swim-pool.ts";

it.each(["converged", "joined"])(
  "members have the pool's metadata and evidence, unless they have their own: %s",
  (how) => {
    const pool = new SwimPool({ seed: 1, size: 4, metaBytes: 40, evidencePerMember: 0 });
    if (how === "converged") pool.addConverged(3);
    else for (let i = 0; i < 3; i++) pool.add();
    const own = pool.add({ meta: Uint8Array.of(7), evidencePerMember: 64 });
    for (const node of pool.nodes.slice(1)) pool.join(node, pool.nodes[0]!);
    pool.world.run(5000);
    for (const node of pool.nodes)
      expect([0, 1, 2, 3].map((index) => pool.view(node, index)!.meta.length)).toEqual([40, 40, 40, 1]);
    pool.world.crash(pool.nodes[1]!);
    pool.world.run(15_000);
    const evidence = pool.living().map(({ machine }) => machine.why(pool.nameOf(1)).length > 0);
    expect(evidence).toEqual([false, false, true]);
    expect(own.machine.aliveCount).toBe(3);
  },
);
