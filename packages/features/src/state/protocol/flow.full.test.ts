/**
 * Flow control from the user's point of view: writes that exceed the rate are queued, reported, and performed later.
 */

import { Rng } from "@hearsay/core";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { ReplicatedState } from "./replicated-state.ts";
import { inspect } from "./testing/internals.ts";
import { bytes, endpointOf, Net, nameOf, text, wallStartMs } from "./testing/net.ts";

/** Two writes at once, then two a second; nothing changes the rate. */
const steady = { startRate: 2, minRate: 2, maxRate: 2 };

function alone(config: object = {}): ReplicatedState {
  const node = new ReplicatedState({ name: "n", generation: 1, rng: new Rng(1), config: { flow: steady, ...config } });
  node.start(0, wallStartMs);
  return node;
}

/** Calls the state whenever it requests it, as a driver does. */
function runTo(node: ReplicatedState, until: number): void {
  for (let calls = 0; node.nextDeadline() <= until; calls++) {
    expect(calls).toBeLessThan(10_000);
    node.handleTimeout(node.nextDeadline());
  }
}

const rateOf = ({ parts }: ReplicatedState) => parts.rate?.perSecond ?? Number.POSITIVE_INFINITY;
const shown = (node: ReplicatedState) => node.entries().map(({ key, value, version }) => [key, text(value), version]);

describe("a writer that exceeds its rate", () => {
  it("has its writes queued in order and performed at the allowed rate", () => {
    const node = alone();
    for (let k = 0; k < 6; k++) node.set(`k${k}`, bytes(`${k}`), 0);
    expect(shown(node).map(([key]) => key)).toEqual(["k0", "k1"]);
    expect([node.heldWrites, rateOf(node), inspect(node).heldWrites]).toEqual([4, 2, 4]);
    runTo(node, 1100);
    expect(shown(node).map(([key]) => key)).toEqual(["k0", "k1", "k2", "k3"]);
    runTo(node, 5000);
    expect(shown(node)).toHaveLength(6);
    expect(node.heldWrites).toBe(0);
  });

  it("needs one version for a key that it rewrites while it is queued, and reads its latest value", () => {
    const node = alone();
    for (let k = 0; k < 3; k++) node.set(`k${k}`, bytes("first"), 0);
    for (let i = 0; i < 100; i++) {
      node.set("k2", bytes(`${i}`), i);
      node.set("k0", bytes(`${i}`), i);
    }
    expect([text(node.get("k2")), text(node.get("k0"))]).toEqual(["99", "99"]);
    expect(text(node.getOf("n", "k0"))).toBe("first");
    expect(node.heldWrites).toBe(2);
    runTo(node, 5000);
    expect(shown(node)).toEqual([
      ["k1", "first", 2],
      ["k2", "99", 3],
      ["k0", "99", 4],
    ]);
  });

  it("needs no version for a change that it reverts in time", () => {
    const node = alone();
    node.set("a", bytes("1"), 0);
    node.set("b", bytes("1"), 0);
    node.set("new", bytes("1"), 0);
    node.set("a", bytes("2"), 0);
    expect(node.delete("new", 0)).toBe(true);
    expect(node.delete("new", 0)).toBe(false);
    node.set("a", bytes("1"), 0);
    expect(node.heldWrites).toBe(0);
    runTo(node, 5000);
    expect(shown(node)).toEqual([
      ["a", "1", 1],
      ["b", "1", 2],
    ]);
  });

  it("may delete keys, which counts as a write", () => {
    const node = alone();
    node.set("a", bytes("1"), 0);
    node.set("b", bytes("1"), 0);
    expect(node.delete("a", 0)).toBe(true);
    expect([node.get("a"), text(node.getOf("n", "a"))]).toEqual([undefined, "1"]);
    expect(node.delete("a", 0)).toBe(false);
    runTo(node, 600);
    expect(node.getOf("n", "a")).toBeUndefined();
  });

  it("has times to live counted from the call", () => {
    const node = alone();
    for (let k = 0; k < 6; k++) node.set(`k${k}`, bytes("v"), 0, k === 2 ? 600 : k === 5 ? 1000 : undefined);
    runTo(node, 550);
    expect(text(node.getOf("n", "k2"))).toBe("v");
    runTo(node, 601);
    expect(node.getOf("n", "k2")).toBeUndefined();
    runTo(node, 10_000);
    // The key expired before it was written, so no peer has received it.
    expect(shown(node).map(([key]) => key)).toEqual(["k0", "k1", "k3", "k4"]);
    expect(inspect(node).owners[0]).toMatchObject({ maxVersion: 6, tombstones: 1 });
  });

  it("gets an error at the call if the map is full, with queued writes counted", () => {
    const node = alone({ maxKeysPerOwner: 3 });
    for (const key of ["a", "b", "c"]) node.set(key, bytes("1"), 0);
    const refused = expect.objectContaining({ code: "too-many-keys" });
    expect(() => node.set("d", bytes("1"), 0)).toThrow(refused);
    node.delete("a", 0);
    node.set("d", bytes("1"), 0);
    expect(() => node.set("a", bytes("1"), 0)).toThrow(refused);
    expect(() => node.set("e", new Uint8Array(70_000), 0)).toThrow(expect.objectContaining({ code: "value-too-long" }));
    node.delete("b", 0);
    node.set("a", bytes("2"), 0);
    runTo(node, 10_000);
    expect(
      node
        .entries()
        .map(({ key }) => key)
        .sort(),
    ).toEqual(["a", "c", "d"]);
  });

  it("ends with the values that it set last, and never exceeds the limit on keys", () => {
    const step = fc.record({
      key: fc.integer({ min: 0, max: 5 }),
      what: fc.constantFrom("set", "set", "delete", "wait"),
      value: fc.integer({ min: 0, max: 2 }),
      ttlMs: fc.option(fc.integer({ min: 1, max: 4000 }), { nil: undefined }),
    });
    fc.assert(
      fc.property(fc.array(step, { maxLength: 80 }), (steps) => {
        const node = alone({ maxKeysPerOwner: 4 });
        const wanted = new Map<string, { value: string; until: number }>();
        let now = 0;
        for (const { key: number, what, value, ttlMs } of steps) {
          const key = `k${number}`;
          for (const [known, { until }] of wanted) if (until <= now) wanted.delete(known);
          if (what === "wait") now += 300;
          else if (what === "delete") {
            node.delete(key, now);
            wanted.delete(key);
          } else if (wanted.has(key) || wanted.size < 4) {
            // Expired keys may remain until the next timer. This test does not check them.
            try {
              node.set(key, bytes(`${value}`), now, ttlMs);
              wanted.set(key, { value: `${value}`, until: now + (ttlMs ?? 1e9) });
            } catch (error) {
              expect(error).toMatchObject({ code: "too-many-keys" });
            }
          }
          runTo(node, now);
          expect(node.entries().length).toBeLessThanOrEqual(4);
        }
        runTo(node, now + 60_000);
        expect(node.heldWrites).toBe(0);
        const left = [...wanted]
          .filter(([, { until }]) => until > now + 60_000)
          .map(([key, { value }]) => [key, value]);
        expect(
          node
            .entries()
            .map(({ key, value }) => [key, text(value)])
            .sort(),
        ).toEqual(left.sort());
      }),
      { numRuns: 200 },
    );
  });
});

describe("without flow control", () => {
  it("no write is queued and no rates are sent", () => {
    const net = new Net({ nodes: 2 });
    const [node] = net.nodes;
    for (let k = 0; k < 500; k++) node!.set(`k${k}`, bytes("v"), 0);
    expect([node!.heldWrites, rateOf(node!), node!.entries().length]).toEqual([0, Number.POSITIVE_INFINITY, 500]);
    net.run(3000);
  });
});

describe("a pool with flow control", () => {
  /** Exchanges neither increase nor decrease rates: they change only by redistribution. */
  const sharing = { startRate: 2, minRate: 0.5, increase: 0.001, fullExchanges: 1000, easyExchanges: 1000 };

  it("gives unused capacity to the node that writes, and divides it between two", () => {
    const net = new Net({ nodes: 8, seed: 4, config: { flow: sharing, maxPacketBytes: 4096 } });
    let wrote = 0;
    const write = (writers: readonly number[], ms: number) => {
      for (const end = net.now + ms; net.now < end; net.run(50))
        for (const i of writers) net.nodes[i]!.set(`k${wrote++ % 50}`, bytes(`${wrote}`), net.now);
    };
    write([0], 30_000);
    const rates = () => net.nodes.map(rateOf);
    // The sum is 16, and the other nodes keep the minimum.
    expect(rates()[0]).toBeGreaterThan(11);
    expect(rates().reduce((sum, rate) => sum + rate, 0)).toBeCloseTo(16, 0);
    write([0, 1], 60_000);
    expect(Math.abs(rates()[0]! - rates()[1]!)).toBeLessThan(2);
    expect(rates().reduce((sum, rate) => sum + rate, 0)).toBeCloseTo(16, 0);
    net.until(() => net.isEqual() && net.nodes.every(({ heldWrites }) => heldWrites === 0), 60_000);
  });

  it("still needs only one packet for an idle round", () => {
    const net = new Net({ nodes: 10, config: { flow: {} } });
    for (const node of net.nodes) node.set("k", bytes("v"), 0);
    net.until(() => net.isEqual(), 20_000);
    net.run(5000);
    const { packets } = net;
    net.run(20_000);
    expect((net.packets - packets) / (10 * 20)).toBeLessThan(1.1);
  });

  it("decreases the rates after full packets and increases them again later", () => {
    const config = { flow: { startRate: 50, maxRate: 50 }, maxPacketWrites: 5, gossipNodes: 0, syncIntervalMs: 500 };
    const net = new Net({ nodes: 6, seed: 5, config: { ...config, streamThresholdBytes: 1e9 } });
    let wrote = 0;
    for (const end = 60_000; net.now < end; net.run(50))
      for (const node of net.nodes) node.set(`k${wrote++ % 64}`, bytes(`${wrote}`), net.now);
    const slow = net.nodes.map(rateOf);
    // Each member receives twenty writes a second from five others.
    for (const rate of slow) expect(rate).toBeLessThan(8);
    net.until(() => net.isEqual() && net.nodes.every(({ heldWrites }) => heldWrites === 0), 400_000);
    net.run(60_000);
    for (const [i, node] of net.nodes.entries()) expect(rateOf(node)).toBeGreaterThan(slow[i]!);
  });

  it("counts rates that answer no request, and ignores them", () => {
    // Exchanges without overflow would raise the rate, too.
    const [answerer, asker, node] = [0, 1, 2].map(() => alone({ flow: { startRate: 2, easyExchanges: 1000 } }));
    const out = { buffer: new Uint8Array(2000), length: 0, to: endpointOf(0) };
    for (let k = 0; k < 20; k++) asker!.set(`k${k}`, bytes("v"), 0);
    asker!.setPeer(nameOf(1), endpointOf(1), "alive", 0);
    runTo(asker!, 1500);
    while (asker!.pollTransmit(out)) answerer!.handlePacket(endpointOf(0), out.buffer.slice(0, out.length), 1500);
    expect(rateOf(answerer!)).toBeLessThan(2);
    while (answerer!.pollTransmit(out)) node!.handlePacket(endpointOf(1), out.buffer.slice(0, out.length), 1500);
    expect(rateOf(node!)).toBe(2);
    expect(node!.counters.drops.get("rates-unexpected")).toBeGreaterThan(0);
  });
});
