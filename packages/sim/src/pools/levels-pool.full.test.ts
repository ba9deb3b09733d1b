import { AggregatesExtension } from "@hearsay/fleet/aggregates/protocol/extension";
import { expect, test } from "vitest";
import { runIn } from "./extended-pool.ts";
import { type LevelsMember, LevelsPool, type LevelsPoolOptions } from "./levels-pool.ts";

/** A pool whose bridges have found each other, and the events that its members get: by zone and name. */
class Run {
  readonly pool: LevelsPool;
  readonly userEvents = new Map<string, LevelsMember[]>();
  readonly levelsEvents: string[] = [];

  constructor(options: Partial<LevelsPoolOptions> = {}) {
    this.pool = new LevelsPool({ seed: 1, zones: 2, members: 10, fidelity: "objects", ...options });
    this.pool.onUserEvent = (member, { name }) => {
      const got = this.userEvents.get(name) ?? [];
      this.userEvents.set(name, got);
      got.push(member);
    };
    this.pool.onLevels = (member, event) => {
      if (!("zone" in event)) return;
      const name = event.type === "remote-failed" ? ` ${event.name}` : "";
      this.levelsEvents.push(`${member.zone}/${member.index}: ${event.type} ${event.zone}${name}`);
    };
    this.pool.world.run(20_000);
  }

  send(name: string, zone: number, index: number): void {
    this.pool.zones[zone]![index]!.levels!.userEvent(name, Uint8Array.of(1), false);
  }

  /** Number of members that got the event, and of its copies. */
  got(name: string): readonly [members: number, copies: number] {
    const got = this.userEvents.get(name) ?? [];
    return [new Set(got).size, got.length];
  }
}

test("an event crosses from one zone to the other, once for each member", () => {
  const run = new Run();
  // Three chosen members of each zone, and its seed.
  expect([run.pool.bridges(0).length, run.pool.bridges(1).length]).toEqual([4, 4]);
  run.send("deploy", 0, 7);
  run.pool.world.run(10_000);
  expect(run.got("deploy")).toEqual([20, 20]);
});

test("the zones of a connected pool know each other from the start, and keep their bridges", () => {
  const { pool } = new Run({ zones: 5, isConnected: true });
  const uppers = [...pool.members()].flatMap(({ upper }) => upper ?? []);
  // Three of each zone, and the seeds of three zones unless these are among them.
  expect(uppers.length).toBeGreaterThanOrEqual(15);
  const fresh = new LevelsPool({ seed: 1, zones: 5, members: 10, fidelity: "objects", isConnected: true });
  fresh.world.run(100);
  for (const { levels, upper } of fresh.members()) {
    expect(levels!.isBridge).toBe(upper !== undefined);
    if (upper) expect(upper.machine.swim.aliveCount).toBe(uppers.length);
  }
  for (const { levels } of pool.members()) expect(levels!.overview()?.members).toBe(50);
  // No bridge was replaced, and none has joined later.
  expect(uppers.every(({ alive, generation }) => alive && generation === 0)).toBe(true);
});

test("another bridge relays an event a second later if the bridge of its sender has just failed", () => {
  const run = new Run({ isConnected: true });
  const sender = run.pool.zones[0]!.find(({ levels }) => !levels!.isBridge)!;
  run.pool.crash([run.pool.relayOf(sender)!]);
  run.send("late", 0, sender.index);
  run.pool.world.run(900);
  expect(run.got("late")).toEqual([9, 9]);
  run.pool.world.run(1100);
  expect(run.got("late")).toEqual([19, 19]);
});

test("members learn the size of the whole pool, and of failures in other zones", () => {
  const run = new Run({ zones: 3 });
  const sizes = () =>
    [...run.pool.members()].filter(({ node }) => node.alive).map(({ levels }) => levels!.overview()?.members);
  expect(new Set(sizes())).toEqual(new Set([30]));
  run.pool.crash([run.pool.zones[1]![5]!]);
  run.pool.world.run(30_000);
  expect(new Set(sizes())).toEqual(new Set([29]));
  expect(run.levelsEvents.filter((event) => event.endsWith("remote-failed zone-1 node-005")).length).toBe(20);
  expect(run.levelsEvents.length).toBe(20);
});

test("new bridges relay an event that was sent when all bridges of the zone had just failed", () => {
  const run = new Run();
  const failed = run.pool.bridges(0);
  const sender = run.pool.zones[0]!.findIndex((member) => !failed.includes(member));
  run.pool.crash(failed);
  run.send("late", 0, sender);
  run.send("back", 1, 5);
  run.pool.world.run(40_000);
  expect(run.pool.bridges(0).length).toBe(3);
  expect(run.got("late")).toEqual([16, 16]);
  expect(run.got("back")).toEqual([16, 16]);
  expect(run.levelsEvents.filter((event) => event.includes("zone-lost"))).toEqual([]);
});

test("a zone behind a broken link is reported as lost, and gets the missed events when it returns", () => {
  const run = new Run();
  const { world } = run.pool;
  const cutOff = world.nodes.filter(({ zone }) => zone === 0);
  world.partition(cutOff);
  world.run(40_000);
  run.send("during", 1, 5);
  // Members learn of a lost zone after 40 to 60 s.
  world.run(20_000);
  expect(run.got("during")).toEqual([10, 10]);
  expect(run.levelsEvents.filter((event) => event.endsWith("zone-lost zone-0")).length).toBe(10);
  expect(run.levelsEvents.length).toBe(20);
  world.heal();
  world.run(60_000);
  expect(run.got("during")).toEqual([20, 20]);
  expect(run.levelsEvents.filter((event) => event.includes("zone-returned")).length).toBe(20);
});

test("Serf agents get events of other zones once, also if only one member of their zone can be a bridge", () => {
  const run = new Run({ zones: 3, isSerf: (zone, index) => zone === 1 && index !== 4 });
  expect(run.pool.bridges(1).length).toBe(1);
  run.send("news", 0, 5);
  run.pool.world.run(10_000);
  expect(run.got("news")).toEqual([30, 30]);
});

test("zones of one member each are connected, and combine an aggregate", () => {
  const run = new Run({ zones: 4, members: 1 });
  for (const { zone, node, levels } of run.pool.members()) {
    runIn(run.pool.world, node, AggregatesExtension, (aggregates, now) => aggregates.open("load", () => zone, now));
    levels!.addAggregate("load", {
      scope: "all",
      epochMs: 50_000,
      openedAt: 0,
      hasValue: () => true,
      estimate: (now) => node.machine.scope.get(AggregatesExtension).estimate("load", now),
    });
  }
  run.send("hello", 3, 0);
  run.pool.world.run(20_000);
  expect(run.got("hello")).toEqual([4, 4]);
  const load = { name: "load", count: 4, mean: 1.5, variance: expect.closeTo(1.25, 12), min: 0, max: 3 };
  for (const { levels } of run.pool.members()) expect(levels!.estimate("load")).toMatchObject(load);
});

test("a burst of events reaches the other zone completely", () => {
  const run = new Run();
  const names = Array.from({ length: 100 }, (_, i) => `event ${i}`);
  for (const name of names) run.send(name, 0, 5);
  run.pool.world.run(20_000);
  for (const name of names) expect(run.got(name)).toEqual([20, 20]);
});

test("a query reaches the members of all zones, and their responses come back", () => {
  const run = new Run({ zones: 3, members: 6 });
  const { world } = run.pool;
  const inner = world.onEvent!;
  const own: string[] = [];
  world.onEvent = (node, event, now) => {
    if (event.type === "query")
      world.act(node, (machine, at) => machine.respond(event.lTime, event.id, Uint8Array.of(1), at));
    if (event.type === "query-response" && node === asking.node) own.push(event.from);
    inner(node, event, now);
  };
  const asking = run.pool.zones[0]!.find(({ levels }) => !levels!.isBridge)!;
  const remote: string[] = [];
  run.pool.onLevels = (member, event) => {
    if (event.type === "remote-response" && member === asking) remote.push(event.from);
  };
  const request = { name: "uptime", payload: null, timeoutMs: 5000 };
  world.act(asking.node, (machine, now) => asking.levels!.query(request, machine.query(request, now), now));
  world.run(6000);
  expect(own.length).toBe(6);
  const expected = [1, 2].flatMap((zone) =>
    run.pool.zones[zone]!.map(({ node }) => `${node.machine.name}.zone-${zone}`),
  );
  expect(remote.sort()).toEqual(expected.sort());
});
