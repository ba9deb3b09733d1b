/** Members with the tag `zone` in the simulator: pools with Serf nodes, one-way loss between zones, and a move to another zone. */
import { checkPlaceName } from "@hearsay/fleet/levels/protocol/place-name";
import { describe, expect, it } from "vitest";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";

const zoneOf = (index: number) => index % 2;
const latency = {
  kind: "zones",
  medianMs: [
    [0.5, 40],
    [40, 0.5],
  ],
  sigma: 0.1,
} as const;

class ZonedPool {
  /** Packets sent from one zone to the other. */
  between = 0;
  readonly pool: ExtendedPool;

  /** @param isTagged whether a member has the tag `zone` */
  constructor(
    size: number,
    isSerf: (index: number) => boolean = () => false,
    isTagged = (index: number) => !isSerf(index),
  ) {
    const add = (_at: number, from: number, to: number) => {
      if (to >= 0 && zoneOf(from) !== zoneOf(to)) this.between++;
    };
    this.pool = new ExtendedPool({
      seed: 5,
      fidelity: "objects",
      size,
      zoneOf,
      network: { latency },
      traffic: { packet: add, stream: add },
      extensions: (name) => (isSerf(Number(name.slice("node-".length))) ? undefined : {}),
    });
    const options = Array.from({ length: size }, (_, i) =>
      isTagged(i) ? { tags: { zone: `zone-${zoneOf(i)}` } } : {},
    );
    for (const _ of this.pool.converge(options)) {
      // `converge` starts the nodes.
    }
  }

  get nodes(): readonly ExtendedNode[] {
    return this.pool.nodes;
  }

  /** Packets between the zones within a time at rest. */
  restFor(ms: number): number {
    const before = this.between;
    this.pool.world.run(ms);
    return this.between - before;
  }
}

it("members that have moved to another zone get all queries after others have failed", () => {
  const names = ["a", "b", "c", "d", "e"];
  const pool = new ExtendedPool({ seed: 7, size: 40, fidelity: "objects" });
  const { world, nodes } = pool;
  for (const _ of pool.converge(Array.from({ length: 40 }, (_, i) => ({ tags: { zone: names[i % 5]! } })))) {
    // `converge` starts the nodes.
  }
  world.run(500);
  // The first broadcast creates the links of the tree.
  world.act(nodes[0]!, (machine, now) => machine.userEvent("first", null, false, now));
  world.run(1000);
  for (let i = 0; i < 40; i += 2) {
    pool.setTags(nodes[i]!, { zone: names[(i + 1 + (i >> 3)) % 5]! });
    world.run(200);
  }
  for (const i of [1, 8, 17, 22, 31, 36]) world.crash(nodes[i]!);
  world.run(18_000);
  const living = pool.living();
  const received = new Map(living.map((node) => [node.index, 0]));
  world.onEvent = ({ index }, event) => {
    if (event.type === "query") received.set(index, received.get(index)! + 1);
  };
  for (let i = 0; i < 8; i++) {
    world.act(living[i * 3]!, (machine, now) => machine.query({ name: `q${i}`, payload: null }, now));
    world.run(2000);
  }
  expect([...received.values()]).toEqual(living.map(() => 8));
});

/** The members that get an event from node 0, within 5 s. */
function reached({ world, nodes }: ExtendedPool, name: string): number {
  const seen = new Set<number>();
  world.onEvent = (node, event) => {
    if (event.type === "user-event" && event.name === name) seen.add(node.index);
  };
  world.act(nodes[0]!, (machine, now) => machine.userEvent(name, null, false, now));
  world.run(5000);
  return seen.size;
}

it("a pool with Serf nodes spreads events to all members, and detects failures in both zones", () => {
  const { pool } = new ZonedPool(24, (index) => index % 4 === 1);
  expect(reached(pool, "deploy")).toBe(24);
  for (const index of [4, 5]) pool.world.crash(pool.nodes[index]!, { host: true });
  pool.world.run(30_000);
  expect(pool.agreed()).toBe(true);
});

it("no member is removed if half of the packets in one direction between the zones are lost", () => {
  const { pool } = new ZonedPool(24);
  const removed: string[] = [];
  for (const from of pool.nodes) {
    for (const to of pool.nodes) {
      if (zoneOf(from.index) === 0 && zoneOf(to.index) === 1) pool.world.network.setLinkLoss(from, to, 0.5);
    }
  }
  pool.world.onEvent = (_node, event) => {
    if (event.type === "member-failed") removed.push(event.member.name);
  };
  pool.world.run(120_000);
  expect(removed).toEqual([]);
  expect(reached(pool, "deploy")).toBe(24);
});

it("zones that were cut in one direction find each other again", () => {
  const { pool } = new ZonedPool(24);
  for (const from of pool.nodes) {
    for (const to of pool.nodes)
      if (zoneOf(from.index) === 0 && zoneOf(to.index) === 1) pool.world.network.cut(from, to);
  }
  pool.world.run(60_000);
  expect(pool.agreed()).toBe(false);
  pool.world.heal();
  expect(pool.world.runUntil(() => pool.agreed(), 60_000, 500)).toBeDefined();
});

it("members that move to one zone talk to each other as in a pool without zones", () => {
  const zoned = new ZonedPool(40);
  zoned.pool.world.run(10_000);
  const apart = zoned.restFor(30_000);
  for (const node of zoned.nodes) zoned.pool.setTags(node, { zone: "zone-0" });
  zoned.pool.world.run(10_000);
  expect(zoned.restFor(30_000)).toBeGreaterThan(3 * apart);
});

it("replicated data sends less to other zones, and still reaches all members", () => {
  const [zoned, flat] = [true, false].map((isTagged) => {
    const one = new ZonedPool(60, undefined, () => isTagged);
    const { world, nodes } = one.pool;
    const idle = one.restFor(20_000);
    for (const node of nodes) world.act(node, (machine, now) => machine.addTo("visits", 1, now));
    world.act(nodes[0]!, (machine, now) => machine.setShared("key", new Uint8Array(9), now));
    world.run(10_000);
    for (const { machine } of nodes) {
      expect(machine.counterInstances.value("visits")).toBe(60n);
      expect(machine.state.getShared("key")).toBeDefined();
    }
    return { idle, added: one.restFor(20_000) - idle };
  });
  // packages/core/README.md: a zone of any size opens 2 rounds a second for keys, and 8 for counters.
  const expected = 2 * 20 * (2 + 8);
  // Standard deviation of the difference of two Poisson counts. Idle packets come in pairs of ping and ack.
  const deviation = Math.sqrt(expected + 4 * zoned!.idle);
  expect(zoned!.added).toBeLessThan(expected + 4 * deviation);
  expect(flat!.added).toBeGreaterThan(expected + 4 * deviation);
});

it("an aggregate has the mean of all zones", () => {
  const { world, nodes } = new ZonedPool(40).pool;
  for (const node of nodes) {
    const value = 100 * zoneOf(node.index);
    world.act(node, (machine, now) => machine.openAggregate("load", () => value, now, { epochRounds: 30 }));
  }
  world.run(90_000);
  for (const { machine } of nodes) {
    const { mean, count } = machine.estimate("load", world.now)!;
    expect([mean, count].map(Math.round)).toEqual([50, 40]);
  }
});

it.each([
  // Once to the other zone. To it and back, if one of the members has no zone. A repair would take longer.
  ["with zones", () => true, 75],
  ["if one of them has none", (index: number) => index !== 5, 110],
])("a channel message reaches all subscribers at once %s", (_, isTagged, ms) => {
  const zoned = new ZonedPool(40, undefined, isTagged);
  const { world, nodes } = zoned.pool;
  for (const node of nodes) world.act(node, (machine, now) => machine.subscribe("news", new Map(), 0, now));
  // Until the comparisons after the subscriptions have ended.
  world.run(120_000);
  // The first message opens the connections.
  world.act(nodes[2]!, (machine, now) => machine.publish("news", new Uint8Array(9), now));
  world.run(5000);
  const received = new Set<number>();
  world.onEvent = (node, event) => {
    if (event.type === "channel-message") received.add(node.index);
  };
  world.act(nodes[2]!, (machine, now) => machine.publish("news", new Uint8Array(9), now));
  world.run(ms);
  expect(received.size).toBe(40);
});

describe("members with the tag zone=auto", () => {
  const site = (index: number) => index % 3;
  const medianMs = [0, 1, 2].map((a) => [0, 1, 2].map((b) => (a === b ? 0.5 : 40)));

  function sites(seed: number) {
    const network = { latency: { kind: "zones", medianMs, sigma: 0.4 }, loss: 0.02 } as const;
    return new ExtendedPool({ seed, fidelity: "objects", size: 30, zoneOf: site, network });
  }
  const start = (pool: ExtendedPool, count: number, zone = "auto") => {
    for (let i = 0; i < count; i++) {
      const node = pool.add({ tags: { zone } });
      if (node.index > 0) pool.join(node, pool.nodes[0]!);
    }
  };
  const zoneAt = (node: ExtendedNode) => node.machine.serf.local().tags.zone!;
  const zonesOf = (pool: ExtendedPool) =>
    [0, 1, 2].map((one) => [...new Set(pool.nodes.filter(({ index }) => site(index) === one).map(zoneAt))]);

  it("agree on one zone for each place, also if they start together, and keep it", () => {
    const pool = sites(3);
    start(pool, 15);
    pool.world.run(120_000);
    const zones = zonesOf(pool);
    expect(zones.map((names) => names.length)).toEqual([1, 1, 1]);
    expect(new Set(zones.flat()).size).toBe(3);
    expect(zones.flat().every((name) => name.startsWith("auto-node-"))).toBe(true);
    start(pool, 6);
    pool.world.run(120_000);
    expect(zonesOf(pool)).toEqual(zones);
  });

  it("cannot connect their zone with others", () => {
    expect(() => checkPlaceName("zone", "auto")).toThrow("must be a fixed name");
    expect(() => checkPlaceName("zone", "eu-west")).not.toThrow();
  });

  it("take the name that members near them were given, and stop to learn with another tag", () => {
    const pool = sites(4);
    start(pool, 1, "eu-west");
    start(pool, 8);
    pool.world.run(120_000);
    expect(zonesOf(pool)[0]).toEqual(["eu-west"]);
    const node = pool.nodes[3]!;
    pool.world.act(node, (machine, now) => machine.setTags({ zone: "own" }, now));
    pool.world.run(60_000);
    expect(zoneAt(node)).toBe("own");
  });
});
