/** The crash of a quarter of a large pool: its traffic, and how members of each kind learn of it. */
import { ExtendedPool } from "@hearsay/sim/pools/extended-pool";
import { expect, it } from "vitest";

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
