/** In a large pool a few members judge a crash, as fast and as safely as all would. */
import { angleOf } from "@hearsay/mesh/peers/ring";
import { expect, it } from "vitest";
import { ExtendedPool } from "../facade.ts";
import { fullOnly } from "../tiers.ts";

const size = 64;

/** The members in the order of the ring, and their failures by places on the ring. A round trip takes 30 ms. */
function largePool() {
  const pool = new ExtendedPool({ seed: 1, extensions: () => ({ isWhole: true }) });
  const { world } = pool;
  pool.addConverged(size);
  const ring = [...pool.nodes].sort((a, b) => angleOf(a.machine.name) - angleOf(b.machine.name));
  world.run(3000);
  world.network.set({ latency: { kind: "uniform", minMs: 12, maxMs: 18 } });
  const failures: { readonly by: number; readonly of: number }[] = [];
  world.onEvent = (node, event) => {
    if (event.type !== "member-failed") return;
    failures.push({ by: ring.indexOf(node), of: ring.findIndex(({ machine }) => machine.name === event.member.name) });
  };
  return { world, ring, failures };
}

it("few members ping a crashed one, and all know the cause of its death", () => {
  const { world, ring, failures } = largePool();
  const victim = ring[20]!;
  const senders = new Set<number>();
  world.network.filter = (from, to) => {
    if (to.index === victim.index) senders.add(from.index);
    return true;
  };
  world.crash(victim);
  world.run(250);
  expect(senders.size).toBeLessThan(16);
  world.run(130);
  expect(failures).toHaveLength(size - 1);
  for (const { machine } of ring.filter((node) => node !== victim))
    expect(machine.serf.why(victim.machine.name).map(({ type }) => type)).toContain("refused");
});

it.each([
  { what: "four members far apart", places: [5, 20, 35, 50], ms: 400 },
  { what: "a member and one of its judges", places: [14, 20], ms: 450 },
  { what: "a member and all its judges", places: [12, 13, 14, 15, 16, 17, 18, 19, 20], ms: 800 },
])("all know within $ms ms of the crash of $what", ({ places, ms }) => {
  const { world, ring, failures } = largePool();
  for (const place of places) world.crash(ring[place]!);
  world.run(ms);
  expect(new Set(failures.map(({ of }) => of))).toEqual(new Set(places));
  expect(failures).toHaveLength(places.length * (size - places.length));
});

it("a member that refuses connections and answers pings stays alive", () => {
  const { world, ring, failures } = largePool();
  world.resetStreams(ring[20]!, "into");
  world.run(6000);
  expect(failures).toEqual([]);
});

it.each([...fullOnly(2), 8])(
  "if %i neighbours reject all traffic for a moment, no other member fails a third",
  (count) => {
    const { world, ring, failures } = largePool();
    const inside = ring.slice(0, count);
    for (const node of inside) for (const way of ["into", "from"] as const) world.resetStreams(node, way);
    // A partition would swallow the resets of the open connections.
    world.run(20);
    world.partition(inside);
    world.run(600);
    expect(failures.some(({ by }) => by < count)).toBe(true);
    world.heal();
    world.run(8000);
    expect(failures.filter(({ by, of }) => by >= count && of >= count)).toEqual([]);
  },
);
