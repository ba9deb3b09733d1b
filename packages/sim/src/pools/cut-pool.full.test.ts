/** The cut detector in pools of complete nodes: which members it removes, together, and which return. */
import { localConfig, wanConfig } from "@hearsay/core";
import { describe, expect, it } from "vitest";
import { type ExtendedNode, ExtendedPool } from "../../../../tests/facade.ts";
import type { ExtendedPoolOptions } from "./extended-pool.ts";

const size = 16;

interface Failure {
  readonly by: string;
  readonly name: string;
  readonly at: number;
}

/** A pool at rest, and the failures that its members report from then on, with the suspicions that precede a verdict. */
function started(options: Partial<ExtendedPoolOptions> = {}, nodes = size) {
  const pool = new ExtendedPool({
    seed: 3,
    size: nodes,
    fidelity: "objects",
    extensions: () => ({ detector: "cut" }),
    ...options,
  });
  pool.addConverged(nodes);
  pool.world.run(3000);
  const failures: Failure[] = [];
  const suspected: string[] = [];
  pool.world.onEvent = ({ machine }, event, at) => {
    if (event.type === "member-failed") failures.push({ by: machine.name, name: event.member.name, at });
    // A node that has heard no ping or ack lately gossips its verdict as a suspicion, which can overtake the other verdicts.
    if (event.type === "member-suspect" && !failures.some(({ name }) => name === event.member.name))
      suspected.push(event.member.name);
  };
  const node = (index: number) => pool.nodes[index]! as ExtendedNode;
  return { pool, world: pool.world, node, failures, suspected, startedAt: pool.world.now };
}

const namesOf = (failures: readonly Failure[]) => [...new Set(failures.map(({ name }) => name))].sort();

describe("with the cut detector", () => {
  it("a pool at rest sends as many packets as with SWIM", () => {
    const [cut, swim] = (["cut", "swim"] as const).map((detector) => {
      const { pool, world } = started({ extensions: () => ({ detector }) });
      world.run(10_000);
      return pool.nodes.reduce((sum, { traffic }) => sum + traffic.packetsSent, 0);
    });
    expect(cut).toBe(swim);
  });

  it("members that crash together are removed together, by all others", () => {
    const { pool, world, node, failures, suspected, startedAt } = started();
    for (const index of [2, 7, 11]) world.crash(node(index), { host: true });
    world.run(15_000);
    expect(pool.agreed()).toBe(true);
    expect(suspected).toEqual([]);
    expect(failures).toHaveLength(3 * (size - 3));
    const times = failures.map(({ at }) => at - startedAt);
    expect(Math.max(...times) - Math.min(...times)).toBeLessThan(200);
    expect(
      node(0)
        .machine.serf.why("node-07")
        .map(({ type }) => type),
    ).toContain("unreachable");
  });

  it.each([
    ["wan", wanConfig, 100_000],
    ["local", localConfig, 10_000],
  ])("a crashed member is removed in the profile %s", (_profile, config, withinMs) => {
    const { world, node, failures, suspected } = started({ config });
    world.crash(node(5), { host: true });
    world.run(withinMs);
    expect(failures.map(({ name }) => name)).toEqual(new Array(size - 1).fill("node-05"));
    expect(suspected).toEqual([]);
  });

  it("a member that receives nothing is removed, and removes no other", () => {
    const { world, node, failures, suspected } = started();
    node(5).ingressLoss = 1;
    world.network.uneven();
    // After half a minute it suspects all others, and later declares them dead.
    world.run(75_000);
    const byOthers = failures.filter(({ by }) => by !== "node-05");
    expect(namesOf(byOthers)).toEqual(["node-05"]);
    expect(byOthers).toHaveLength(size - 1);
    expect(suspected.filter((name) => name === "node-05")).toEqual([]);
  });

  it.each([
    [5, 1],
    [11, 3],
  ])("in a pool of %i, %i members that receive nothing are removed together, and no others", (nodes, deaf) => {
    const { world, node, failures } = started({}, nodes);
    for (let index = 0; index < deaf; index++) node(index).ingressLoss = 1;
    world.network.uneven();
    world.run(20_000);
    const names = Array.from({ length: deaf }, (_, index) => node(index).machine.name);
    const byOthers = failures.filter(({ by }) => !names.includes(by));
    expect(namesOf(byOthers)).toEqual(names);
    expect(byOthers).toHaveLength(deaf * (nodes - deaf));
  });

  it("a member that some others do not reach stays", () => {
    const { world, node, failures } = started();
    for (let other = 0; other < 6; other++) {
      world.network.cut(node(other), node(12));
      world.network.cut(node(12), node(other));
    }
    world.run(30_000);
    expect(failures).toEqual([]);
  });

  it("a member that loses most packets stays out until the loss ends", () => {
    const { pool, world, node, failures } = started();
    node(5).ingressLoss = 0.8;
    node(5).egressLoss = 0.8;
    world.network.uneven();
    world.run(30_000);
    const byOthers = failures.filter(({ by }) => by !== "node-05");
    expect(namesOf(byOthers)).toEqual(["node-05"]);
    expect(byOthers).toHaveLength(size - 1);
    world.heal();
    world.run(30_000);
    expect(pool.agreed()).toBe(true);
  });

  it("a host that starts again returns at once", () => {
    const { pool, world, node } = started();
    world.crash(node(5), { host: true });
    world.run(15_000);
    expect(node(0).machine.serf.member("node-05")?.status).toBe("failed");
    pool.restart(node(5), node(1));
    world.run(4000);
    expect(pool.agreed()).toBe(true);
  });

  it("both sides of a partition remove the other one, and unite again", () => {
    const { pool, world, failures } = started();
    for (const node of pool.nodes) node.partition = node.index % 2;
    world.network.uneven();
    world.run(30_000);
    expect(failures).toHaveLength(size * (size / 2));
    world.heal();
    world.run(40_000);
    expect(pool.agreed()).toBe(true);
  });

  it("SWIM decides about members that do not use it, and in pools with few members that do", () => {
    const { pool, world, node, failures } = started({
      extensions: (name) => ({ detector: name < "node-03" ? "cut" : "swim" }),
    });
    world.crash(node(1), { host: true });
    world.crash(node(9), { host: true });
    world.run(30_000);
    expect(namesOf(failures)).toEqual(["node-01", "node-09"]);
    expect(pool.agreed()).toBe(true);
  });
});
