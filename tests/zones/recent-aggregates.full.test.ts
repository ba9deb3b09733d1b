/** A reading of an aggregate is near the truth at its stated age, or states its error: in deploys, and beside idle members. */
import { expect, test } from "vitest";
import { createTestPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";
import { fullOnly } from "../tiers.ts";

const [eu, us] = [
  [0, 1, 2, 3],
  [4, 5, 6, 7],
];

/** Two zones of four members. The aggregate "clock" has the time at which each value was taken, so its minimum shows the true age. */
async function twoZones(isIdle: (member: number) => boolean = () => false) {
  const nodes = [...eu, ...us].map((i) => ({ tags: { zone: eu.includes(i) ? "eu" : "us" }, levels: {} }));
  const pool = await createTestPool({ nodes });
  const open = (i: number) => {
    const over = (name: string, value: () => number) =>
      pool.nodes[i]!.aggregate(name, () => (isIdle(i) ? undefined : value()), { scope: "all" });
    return { load: over("load", () => (eu.includes(i) ? 10 : 90)), clock: over("clock", () => pool.now()) };
  };
  const members = new Map(nodes.map((_, i) => [i, open(i)]));
  const restart = async (i: number, stop: "leave" | "crash") => {
    members.delete(i);
    if (stop === "crash") pool.crash(i);
    else await pool.nodes[i]!.leave().then(() => pool.nodes[i]!.close());
    await pool.restart(i);
    members.set(i, open(i));
  };
  // Until the start no longer counts as a change of the bridges.
  await pool.advance("130s");
  return { pool, members, restart };
}

test.each([
  ...fullOnly(["one zone is deployed", us, 15, "leave"], ["one zone is deployed within an epoch", us, 4, "leave"]),
  ["the members of one zone crash and restart", us, 2, "crash"],
  ["both zones are deployed", [0, 4, 1, 5, 2, 6, 3, 7], 3, "leave"],
] as const)("%s", async (_, order, everySeconds, stop) => {
  const { pool, members, restart } = await twoZones();
  const restarts: Promise<void>[] = [];
  for (let second = 0; second < 150; second++) {
    const next = order[second / everySeconds];
    if (next !== undefined) restarts.push(restart(next, stop));
    await pool.advance("1s");
    for (const [i, member] of members) {
      const [load, clock] = [member.load.read(), member.clock.read()];
      const where = `member ${i} after ${second} s`;
      const mayLackZone = order.some((restarted) => restarted === i) && (load?.meanError ?? 1) > 0.5;
      if (!mayLackZone) expect(load, where).toMatchObject({ min: 10, max: 90 });
      if (clock) expect(clock.age, where).toBeGreaterThan(pool.now() - clock.min - 10_000);
    }
  }
  await Promise.all(restarts);
  for (const { load } of members.values()) {
    expect(load.read()!.count).toBeCloseTo(8, 0);
    expect(load.read()!.countError).toBeLessThan(0.05);
  }
});

test("idle members, bridges among them, read and report the values of the other members, also if their whole zone is idle", async () => {
  let idle: number[] = [];
  const { pool, members } = await twoZones((i) => idle.includes(i));
  for (idle of [us.slice(0, 2), us.slice(2), us]) {
    await pool.advance("120s");
    for (const i of members.keys()) {
      const { count, min } = members.get(i)!.clock.read()!;
      expect(count).toBeCloseTo(8 - idle.length, 0);
      expect(pool.now() - min).toBeLessThan(110_000);
    }
  }
});
