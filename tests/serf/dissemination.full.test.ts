/**
 * Gossip of Serf's messages through a simulated pool: each reaches all members once, in spite of packet loss, and malformed
 * messages do no harm.
 */
import { Rng } from "@hearsay/core";
import { encodeUtf8 } from "@hearsay/wire";
import { describe, expect, it } from "vitest";
import { encodeLeave, encodeQuery, encodeRelay, encodeUserEvent } from "../../packages/serf/src/model/encode.ts";
import { QueryFlag } from "../../packages/serf/src/model/messages.ts";
import { eventsOf, memberEvents, type SerfNode, SerfPool } from "../serf-pool.ts";

/** Delivers a message to a node as if a peer had gossiped it. */
function inject(pool: SerfPool, node: SerfNode, message: Uint8Array): void {
  const from = { address: "10.0.9.9", port: 7946 };
  const packet = node.machine.codec.encode({ type: 8, payload: message });
  pool.world.act(node, (serf, now) => serf.handlePacket(from, packet, now));
}

describe("a pool of thirty", () => {
  it.each([0, 0.2])("gets each user event exactly once, with loss %d", (loss) => {
    // Each event is transmitted 240 times, each time to one of 29 members. So a member misses it with probability e^-8, and
    // gets it later by state exchange. That happens with one seed in seven, not with this one.
    const pool = new SerfPool({ seed: 22, loss });
    const nodes = pool.build(30);
    for (let i = 0; i < 20; i++) {
      const event = { lTime: 5 + i, name: "deploy", payload: encodeUtf8(`v${i}`), coalesce: false };
      inject(pool, nodes[i]!, encodeUserEvent(event));
      pool.world.run(50);
    }
    const all = (node: SerfNode) => eventsOf(node, "user-event").length >= 20;
    // The periodic state exchange delivers events that gossip has lost.
    expect(pool.until(nodes, all, loss === 0 ? 5000 : 60_000)).toBeDefined();
    pool.world.run(60_000);
    for (const node of nodes) {
      const times = eventsOf(node, "user-event").map((event) => event.lTime);
      expect(times.sort((a, b) => a - b)).toEqual(Array.from({ length: 20 }, (_, i) => 5 + i));
      expect(node.machine.stats()).toMatchObject({ eventTime: 25, eventQueue: 0 });
    }
  });

  it("sends earlier events to a new member, unless it sets `ignoreOldEvents`", () => {
    const pool = new SerfPool({ seed: 22 });
    const [seed, , curious, settled] = [...pool.build(2), pool.add("n3"), pool.add("n4")];
    inject(pool, seed!, encodeUserEvent({ lTime: 9, name: "deploy", payload: null, coalesce: false }));
    pool.world.act(curious!, (serf, now) => serf.join(seed!.endpoint, now));
    pool.world.act(settled!, (serf, now) => serf.join(seed!.endpoint, now, { ignoreOldEvents: true }));
    pool.world.run(60_000);
    expect(eventsOf(curious!, "user-event")).toHaveLength(1);
    expect(eventsOf(settled!, "user-event")).toHaveLength(0);
    inject(pool, seed!, encodeUserEvent({ lTime: 10, name: "deploy", payload: null, coalesce: false }));
    pool.world.run(5000);
    expect(eventsOf(settled!, "user-event").map((event) => event.lTime)).toEqual([10]);
  });

  it("answers a query to all members once each", () => {
    const pool = new SerfPool({ seed: 23 });
    const nodes = pool.build(30);
    const asker = nodes[7]!;
    inject(
      pool,
      nodes[0]!,
      encodeQuery({
        lTime: 1,
        id: 99,
        addr: asker.machine.local().addr,
        port: 7946,
        sourceNode: "n8",
        filters: null,
        flags: QueryFlag.ack,
        relayFactor: 0,
        timeoutNs: 3e9,
        name: "_serf_ping",
        payload: null,
      }),
    );
    pool.world.run(3200);
    // The query was forged in this node's name, so it drops the responses as unasked.
    expect(asker.machine.swim.counters.drops["serf-unasked"]).toBe(30);
    for (const node of nodes) expect(eventsOf(node, "query")).toEqual([]);
  });

  it("agrees on the status of a member that many others force to leave at once", () => {
    const pool = new SerfPool({ seed: 24, loss: 0.1 });
    const nodes = pool.build(30);
    for (const suspector of nodes.slice(0, 10)) {
      pool.world.act(suspector, (serf, now) => serf.forceLeave("n30", false, now));
    }
    pool.world.run(60_000);
    for (const node of nodes) expect(node.machine.member("n30")?.status).toBe("alive");
    const times = nodes.map((node) => node.machine.member("n30")?.statusLTime);
    expect(new Set(times).size).toBe(1);
  });
});

describe("many joins at once", () => {
  it.each([100, 300])("of %d nodes through one seed: all see all", (count) => {
    const pool = new SerfPool({ seed: 25 });
    const seed = pool.add("n1", { tags: { role: "seed" } });
    const nodes = [seed];
    for (let i = 2; i <= count; i++) nodes.push(pool.add(`n${i}`, { tags: { role: "web" } }));
    for (const node of nodes.slice(1)) pool.join(node, seed);
    const seeAll = () => nodes.every((node) => node.machine.stats().alive === count);
    expect(pool.world.runUntil(seeAll, 10_000, 50)).toBeDefined();
    pool.world.run(30_000);
    const view = pool.view(seed).join();
    for (const node of nodes) {
      expect(pool.view(node).join()).toBe(view);
      expect(memberEvents(node).filter((line) => !line.startsWith("member-join"))).toEqual([]);
      expect(node.machine.stats()).toMatchObject({ intentQueue: 0, failed: 0, left: 0 });
    }
  });
});

describe("malformed messages", () => {
  it("cause no exception, and valid messages are still accepted afterwards", () => {
    const pool = new SerfPool({ seed: 26 });
    const nodes = pool.build(3);
    const target = nodes[0]!;
    const rng = new Rng(27);
    const samples = [
      encodeUserEvent({ lTime: 7, name: "deploy", payload: encodeUtf8("v1"), coalesce: true }),
      encodeLeave({ lTime: 8, node: "n2", prune: true }),
      encodeQuery({
        lTime: 9,
        id: 5,
        addr: Uint8Array.of(10, 0, 0, 2),
        port: 7946,
        sourceNode: "n2",
        filters: [Uint8Array.of(0, 0x91, 0xa2, 0x6e, 0x31)],
        flags: 1,
        relayFactor: 2,
        timeoutNs: 1e9,
        name: "_serf_conflict",
        payload: encodeUtf8("n3"),
      }),
      encodeRelay({
        addr: Uint8Array.of(10, 0, 0, 2),
        port: 7946,
        zone: "",
        destName: "n2",
        message: Uint8Array.of(5, 0x80),
      }),
    ];
    for (let i = 0; i < 20_000; i++) {
      const message = samples[rng.below(samples.length)]!.slice();
      for (let n = rng.below(4); n >= 0; n--) message[rng.below(message.length)] = rng.below(256);
      inject(pool, target, message.subarray(0, 1 + rng.below(message.length)));
      if (i % 100 === 0) target.events.length = 0;
    }
    target.events.length = 0;
    const lTime = target.machine.stats().eventTime;
    inject(pool, target, encodeUserEvent({ lTime, name: "still here", payload: null, coalesce: false }));
    expect(eventsOf(target, "user-event").map((event) => event.name)).toEqual(["still here"]);
    const { members, eventQueue, queryQueue, intentQueue } = target.machine.stats();
    expect(members).toBeLessThanOrEqual(3);
    expect(Math.max(eventQueue, queryQueue, intentQueue)).toBeLessThanOrEqual(4096);
    expect(target.machine.inspect().recentIntents).toBeLessThanOrEqual(8192);
    pool.world.run(30_000);
    expect(pool.until(nodes, (node) => node.machine.stats().alive === 3, 30_000)).toBeDefined();
  });
});
