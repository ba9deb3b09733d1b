/** The broadcast tree in simulated pools: user events and queries reach all members, whatever happens on their way. */
import type { SerfError } from "@hearsay/serf";
import { describe, expect, it } from "vitest";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";

type Options = Partial<ConstructorParameters<typeof ExtendedPool>[0]>;

/** A converged pool that records the user events and queries of each member, by name, in the order of their arrival. */
class EventPool {
  readonly pool: ExtendedPool;
  readonly received = new Map<ExtendedNode, string[]>();
  responses = 0;

  constructor(size: number, options: Options = {}) {
    this.pool = new ExtendedPool({ seed: 7, size, fidelity: "objects", ...options });
    const { world } = this.pool;
    world.onEvent = (node, event, now) => {
      if (event.type === "query-response") this.responses++;
      if (event.type !== "user-event" && event.type !== "query") return;
      this.by(node).push(event.name);
      if (event.type === "query") {
        const { lTime, id } = event;
        world.at(now, () => world.act(node, (machine, at) => machine.respond(lTime, id, new Uint8Array(10), at)));
      }
    };
    this.pool.addConverged(size);
    world.run(500);
  }

  get nodes(): readonly ExtendedNode[] {
    return this.pool.nodes;
  }

  by(node: ExtendedNode): string[] {
    let names = this.received.get(node);
    if (names === undefined) this.received.set(node, (names = []));
    return names;
  }

  send(from: number, name: string, bytes = 0): void {
    this.pool.world.act(this.nodes[from]!, (machine, now) =>
      machine.userEvent(name, new Uint8Array(bytes), false, now),
    );
  }

  /** Sends the events 0 … count - 1 as fast as the node accepts them. */
  burst(from: number, count: number, meanwhile: (sent: number) => void = () => {}): void {
    for (let next = 0; next < count; ) {
      try {
        for (; next < count; next++) this.send(from, String(next));
      } catch (error) {
        expect((error as SerfError).code).toBe("event-queue-full");
      }
      this.pool.world.run(10);
      meanwhile(next);
    }
  }

  /** Living members that have not received an event exactly once. */
  lacking(name: string): number {
    return this.pool.living().filter((node) => this.by(node).filter((one) => one === name).length !== 1).length;
  }
}

const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i));

describe("events and queries reach all members once", () => {
  const isSerf = (of: (index: number) => boolean) => (name: string) =>
    of(Number(name.slice("node-".length))) ? undefined : {};

  it.each<[string, number, Options]>([
    ["without loss", 16, {}],
    ["in a pool of two", 2, {}],
    ["in a pool of three with a Serf agent", 3, { extensions: isSerf((i) => i === 1) }],
    ["in a pool of five", 5, { network: { loss: 0.05 } }],
    ["with 25 % loss", 16, { network: { loss: 0.25 }, config: { suspicionMult: 100 } }],
    ["if half of the members are Serf agents", 16, { extensions: isSerf((i) => i % 2 === 0) }],
    ["if one member is a Serf agent", 16, { extensions: isSerf((i) => i === 8) }],
  ])("%s", (_, size, options) => {
    const events = new EventPool(size, options);
    for (let i = 0; i < 20; i++) {
      events.send((i * 7) % size, `event ${i}`);
      events.pool.world.run(i % 4 === 0 ? 200 : 3);
    }
    for (let i = 0; i < 3; i++) {
      const name = `query ${i}`;
      events.pool.world.act(events.nodes[i % size]!, (machine, now) => machine.query({ name, payload: null }, now));
      events.pool.world.run(200);
    }
    events.pool.world.run(2000);
    const sent = [...numbers(20).map((i) => `event ${i}`), ...numbers(3).map((i) => `query ${i}`)];
    expect(sent.filter((name) => events.lacking(name) > 0)).toEqual([]);
    if (options.network === undefined) expect(events.responses).toBe(3 * size);
  });

  // Memberlist's gossip misses one of 3,000 members (e^-8).
  it("nearly, if all but two are Serf agents", () => {
    const events = new EventPool(20, { extensions: isSerf((i) => i > 1) });
    for (let i = 0; i < 20; i++) {
      events.send(i, `event ${i}`);
      events.pool.world.run(800);
    }
    const lacking = numbers(20).map((i) => events.lacking(`event ${i}`));
    expect(lacking.reduce((sum, members) => sum + members)).toBe(0);
  });

  it("although a fifth of the members fail while they are on their way", () => {
    const events = new EventPool(30);
    const { world } = events.pool;
    for (let i = 0; i < 10; i++) events.send(i, `early ${i}`);
    world.run(1);
    for (let i = 0; i < 30; i += 5) world.crash(events.nodes[i + 4]!, { host: i % 2 === 0 });
    for (let i = 0; i < 10; i++) {
      events.send(i * 3, `late ${i}`);
      world.run(20);
    }
    world.run(4000);
    const sent = numbers(10).flatMap((i) => [`early ${i}`, `late ${i}`]);
    expect(sent.filter((name) => events.lacking(name) > 0)).toEqual([]);
  });

  it("also a member that was paused for some seconds", () => {
    const events = new EventPool(20);
    events.send(0, "before");
    events.pool.world.run(100);
    for (const paused of [3, 8, 9]) events.pool.world.stall(events.nodes[paused]!, 4000);
    for (let i = 0; i < 30; i++) {
      events.send(i % 3, `event ${i}`);
      events.pool.world.run(100);
    }
    events.pool.world.run(3000);
    expect(numbers(30).filter((i) => events.lacking(`event ${i}`) > 0)).toEqual([]);
  });

  it("also a member that has just joined, and no event from before", () => {
    const events = new EventPool(12);
    const { pool } = events;
    const joined: [ExtendedNode, number][] = [];
    let last = -1;
    for (let i = 0; i < 60; i++) {
      events.send(0, String((last = i)));
      pool.world.run(10);
      if (i % 20 !== 0) continue;
      const node = pool.add();
      const seed = pool.nodes[i % 7]!;
      const { onEvent } = node;
      node.onEvent = (event, now) => {
        onEvent?.(event, now);
        if (event.type === "join-result") joined.push([node, last + 1]);
      };
      pool.world.act(node, (machine, now) => machine.join(seed.endpoint, now, { ignoreOldEvents: true }));
    }
    pool.world.run(3000);
    expect(joined).toHaveLength(3);
    for (const [node, from] of joined) {
      const names = new Set(events.by(node));
      expect(names.size).toBe(events.by(node).length);
      expect(numbers(60).filter((name) => Number(name) >= from && !names.has(name))).toEqual([]);
    }
  });
});

it("queries beyond the limit of a second reach all members later, within their time limit", () => {
  const events = new EventPool(3);
  for (let i = 0; i < 1500; i++) {
    const request = { name: `${i}`, payload: null, timeoutMs: 8000 };
    // Closed at once, because a node has at most 1,024 open queries.
    events.pool.world.act(events.nodes[0]!, (machine, now) =>
      machine.endQuery(machine.query(request, now).handle, now),
    );
    if (i % 100 === 0) events.pool.world.run(10);
  }
  events.pool.world.run(1000);
  const { drops } = events.nodes[1]!.machine.swim.counters;
  expect(drops["serf-query-limit"]).toBeGreaterThan(0);
  events.pool.world.run(7000);
  for (const node of events.nodes) expect(events.by(node).sort()).toEqual(numbers(1500).sort());
});

describe("a burst", () => {
  it("arrives complete and in order", () => {
    const events = new EventPool(12);
    events.burst(5, 1000);
    events.pool.world.run(1000);
    for (const node of events.nodes) expect(events.by(node)).toEqual(numbers(1000));
  });

  it("arrives complete with loss, and from a member that then leaves", () => {
    const events = new EventPool(10, { network: { loss: 0.05 } });
    events.burst(5, 500);
    const { pool } = events;
    pool.leave(events.nodes[5]!);
    pool.world.run(6000);
    for (const node of events.nodes) expect(events.by(node).sort()).toEqual(numbers(500).sort());
  });
});

it("an event that fills a packet reaches all members", () => {
  const events = new EventPool(6, { serfConfig: { userEventSizeLimit: 9216 } });
  const sizes = Array.from({ length: 90 }, (_, i) => 1290 + i);
  const sent = sizes.filter((bytes) => {
    try {
      events.send(bytes % 6, `${bytes}`, bytes);
      events.pool.world.run(100);
      return true;
    } catch (error) {
      expect((error as SerfError).code).toBe("event-too-long");
      return false;
    }
  });
  expect(sent.length).toBeGreaterThan(40);
  expect(sent.filter((bytes) => events.lacking(`${bytes}`) > 0)).toEqual([]);
});
