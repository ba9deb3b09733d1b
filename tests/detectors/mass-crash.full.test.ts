/** The crash of a quarter of a large pool: its traffic, and how members of each kind learn of it. */
import { ExtendedPool } from "@hearsay/sim/pools/extended-pool";
import { describe, expect, it } from "vitest";

const size = 64;
const crashes = size / 4;
const pairs = crashes * (size - crashes);
const nameOf = (i: number) => `worker-of-the-web-shop-${i}`;

const settings = { seed: 1, nameOf, extensions: () => ({ isWhole: true }) };

function crashQuarter(pool = new ExtendedPool(settings)) {
  const { world } = pool;
  pool.addConverged(size);
  world.run(3000);
  for (const node of pool.nodes.slice(-crashes)) world.crash(node);
  const survivors = pool.nodes.slice(0, -crashes).map(({ machine }) => machine);
  const unaware = () => survivors.filter(({ swim }) => swim.aliveCount !== survivors.length).map(({ name }) => name);
  return { world, survivors, unaware };
}

it("a survivor gets less than 900 bytes for each crashed member, and knows two of its observers", () => {
  const { world, survivors, unaware } = crashQuarter();
  let bytes = 0;
  world.onPacket = (_from, to, _packet, length) => {
    if (world.find(to)?.alive) bytes += length;
  };
  world.run(500);
  expect(unaware()).toEqual([]);
  world.run(2000);
  expect(bytes / pairs).toBeLessThan(900);
  const observers = expect.stringMatching(/^worker\S+, worker/);
  for (const { serf } of survivors)
    expect(serf.why(nameOf(size - 1))).toContainEqual(expect.objectContaining({ type: "refused", observers }));
});

it("a single Serf agent suspects all crashed members within two seconds", () => {
  const extensions = (name: string) => (name === nameOf(0) ? undefined : { isWhole: true });
  const { world, survivors } = crashQuarter(new ExtendedPool({ ...settings, extensions }));
  world.run(2000);
  expect(survivors[0]!.swim.members().filter(({ state }) => state !== "alive")).toHaveLength(crashes);
});

it("a member that has missed all reports learns of the crashes from member lists", () => {
  const { world, unaware } = crashQuarter();
  const lossEnds = world.now + 500;
  world.network.filter = (_from, to) => to.index !== 0 || world.now > lossEnds;
  world.run(500);
  expect(unaware()).toEqual([nameOf(0)]);
  world.run(15_000);
  expect(unaware()).toEqual([]);
});

describe("a crash of 36 among 80 members", () => {
  /** `walled` members live behind a firewall that rejects connections. */
  function crash(seed: number, { crashed = 36, walled = 0 }) {
    const pool = new ExtendedPool({ ...settings, seed });
    const { world, nodes } = pool;
    pool.addConverged(80);
    world.run(1000);
    const [dead, inside] = [nodes.slice(0, crashed), nodes.slice(crashed, crashed + walled)];
    const failed = new Set<string>();
    world.onEvent = (_node, event) => void (event.type === "member-failed" && failed.add(event.member.name));
    for (const node of dead) world.crash(node);
    for (const node of inside) world.resetStreams(node, "into");
    const expectRightVerdicts = () => {
      expect(failed).toEqual(new Set(dead.map(({ machine }) => machine.name)));
      // Reports pass a reported member by, so it learns of the crashes later.
      for (const { machine } of nodes.slice(crashed + walled)) expect(machine.swim.aliveCount).toBe(80 - crashed);
    };
    return { world, isInside: (place: object) => inside.some((node) => node === place), expectRightVerdicts };
  }

  it("costs a survivor fewer than four packets for each crashed member", () => {
    const { world, expectRightVerdicts } = crash(1, {});
    let packets = 0;
    world.onPacket = () => void packets++;
    world.run(1000);
    expectRightVerdicts();
    expect(packets / (36 * 44)).toBeLessThan(4);
  });

  it.each([{ walled: 2 }, { walled: 36, crashed: 0 }])(
    "is told apart from $walled members whose firewall rejects all traffic for 150 ms",
    (counts) => {
      const { world, isInside, expectRightVerdicts } = crash(2, counts);
      world.network.filter = (from, to) => isInside(from) === isInside(to);
      world.run(150);
      world.heal();
      world.network.filter = undefined;
      world.run(1500);
      expectRightVerdicts();
    },
  );

  it.each([{ walled: 2 }, { walled: 36, crashed: 0 }])(
    "is told apart from $walled members whose firewall rejects connections, if the pings of some peers are lost",
    (counts) => {
      const { world, isInside, expectRightVerdicts } = crash(3, counts);
      world.network.filter = (from, to) => !isInside(to) || from.index < 75;
      // The watchers' next dials begin single cases, in which each judge needs an answer of its own.
      world.run(700);
      world.network.filter = undefined;
      world.run(1000);
      expectRightVerdicts();
    },
  );
});
