/**
 * Phi accrual as the failure detector in pools of complete nodes: which members it suspects, and that a node's own faults
 * make it suspect no other.
 */
import { describe, expect, it } from "vitest";
import { type ExtendedNode, ExtendedPool } from "../../../../tests/facade.ts";

interface Accusation {
  readonly by: number;
  readonly name: string;
  readonly at: number;
}

/** Twelve nodes with 2 % loss that have exchanged heartbeats for a while, and all suspicions from then on. */
function listening() {
  const pool = new ExtendedPool({
    seed: 5,
    size: 12,
    fidelity: "objects",
    network: { loss: 0.02 },
    extensions: () => ({ detector: "phi" }),
  });
  pool.addConverged(12);
  pool.world.run(30_000);
  const accusations: Accusation[] = [];
  const failed: Accusation[] = [];
  pool.world.onEvent = (node, event, at) => {
    if (event.type === "phi-suspect") accusations.push({ by: node.index, name: event.name, at });
    if (event.type === "member-failed") failed.push({ by: node.index, name: event.member.name, at });
  };
  return { pool, watcher: pool.nodes[3]! as ExtendedNode, accusations, failed };
}

describe("with phi as the failure detector", () => {
  it("a crashed node is suspected for its silence and declared dead, and no other node is", () => {
    const { pool, accusations, failed } = listening();
    pool.world.run(120_000);
    expect(accusations).toEqual([]);
    const began = pool.world.now;
    pool.world.crash(pool.nodes[7]!, { host: true });
    pool.world.run(30_000);
    expect(pool.agreed()).toBe(true);
    expect(new Set(accusations.map(({ name }) => name))).toEqual(new Set(["node-07"]));
    expect(failed.map(({ name }) => name)).toEqual(new Array(11).fill("node-07"));
    // 4.6 mean intervals of about 1.1 s, less the silence before the crash; then 4 log10 12 = 4.3 s.
    expect(accusations[0]!.at - began).toBeGreaterThan(1500);
    expect(accusations[0]!.at - began).toBeLessThan(7000);
    expect(failed.at(-1)!.at - began).toBeLessThan(14_000);
    const reasons = pool.living().flatMap(({ machine }) => machine.serf.why("node-07").map(({ type }) => type));
    expect(reasons).toContain("silent");
  });

  it.each([
    [
      "whose process stood still for 20 s",
      ({ pool, watcher }: ReturnType<typeof listening>) => pool.world.stall(watcher, 20_000),
    ],
    [
      "whose messages waited for 20 s",
      ({ pool, watcher }: ReturnType<typeof listening>) => pool.world.block(watcher, 20_000),
    ],
    [
      "whose clock leapt by a minute",
      ({ pool, watcher }: ReturnType<typeof listening>) => pool.world.shiftClock(watcher, 60_000),
    ],
  ])("a node %s suspects no other node", (_what, trouble) => {
    const pooled = listening();
    const { pool, watcher, accusations } = pooled;
    trouble(pooled);
    pool.world.run(60_000);
    expect(accusations.filter(({ by }) => by === watcher.index)).toEqual([]);
    expect(pool.agreed()).toBe(true);
    // Afterwards it detects failures again: a crashed member is suspected by it too.
    pool.world.crash(pool.nodes[7]!, { host: true });
    pool.world.run(30_000);
    expect(pool.agreed()).toBe(true);
    expect(watcher.machine.serf.member("node-07")?.status).toBe("failed");
  });

  it("a node that hears from no other leaves detection to its probes, and does not keep dead members forever", () => {
    const { pool, watcher, accusations, failed } = listening();
    for (const node of pool.nodes) if (node !== watcher) pool.world.crash(node, { host: true });
    pool.world.run(180_000);
    expect(watcher.machine.swim.aliveCount).toBe(1);
    // The silence of the last two alone counts again: too few to mean that the node itself is cut off.
    expect(failed.length).toBe(11);
    expect(accusations.length).toBe(2);
    expect(accusations.every(({ at }) => at > failed[0]!.at)).toBe(true);
  });
});
