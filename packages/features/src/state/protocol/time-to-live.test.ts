/** A key with a time to live expires at the same time on every member, whether its owner is alive or not. */
import { describe, expect, it } from "vitest";
import { bytes, Net, text } from "./testing/net.ts";

const seenBy = (net: Net, key = "busy") => [...net.up].map((i) => text(net.nodes[i]!.getOf("node-0", key)));
const all = (net: Net, value: string | undefined) => seenBy(net).every((one) => one === value);

describe("a key with a time to live", () => {
  it.each([
    { loss: 0, drift: 0 },
    { loss: 0.3, drift: 0 },
    { loss: 0.1, drift: 3600_000 },
  ])("expires everywhere though its owner has crashed: %o", ({ loss, drift }) => {
    const net = new Net({ nodes: 6, seed: 3, loss });
    net.setWall(2, drift);
    net.setWall(3, -drift);
    net.nodes[0]!.set("busy", bytes("yes"), net.now, 8000);
    net.until(() => all(net, "yes"), 7000);
    net.up.delete(0);
    net.run(7500 - net.now);
    expect(all(net, "yes")).toBe(true);
    net.run(8200 - net.now);
    expect(all(net, undefined)).toBe(true);
    expect(net.nodes[1]!.entries("node-0")).toEqual([]);
    const ends = net.events[1]!.filter((event) => event.type === "node-change" && event.after === null);
    expect(ends).toHaveLength(1);
    // The hidden key does not make members differ. Packet loss would delay the anti-entropy of the other maps without a bound.
    net.loss = 0;
    net.until(() => net.isEqual(), 10_000);
  });

  it("lives for its time since the last renewal, also with an unchanged value", () => {
    const net = new Net({ nodes: 4, seed: 4 });
    const [owner] = net.nodes as [(typeof net.nodes)[0]];
    owner.set("busy", bytes("yes"), net.now, 2000);
    owner.set("calm", bytes("yes"), net.now, 2000);
    net.run(1000);
    owner.set("busy", bytes("yes"), net.now, 5000);
    owner.set("calm", bytes("yes"), net.now);
    net.run(1000);
    net.up.delete(0);
    net.run(2000);
    expect(all(net, "yes")).toBe(true);
    net.run(2500);
    expect(all(net, undefined)).toBe(true);
    expect(seenBy(net, "calm")).toEqual(["yes", "yes", "yes"]);
    // A renewal is not reported as a change of the value.
    expect(net.events[0]!.filter((event) => event.type === "node-change")).toHaveLength(2);
  });

  it.each([20_000, undefined])("returns on a member that has missed its renewal, with the new ttl %s", (ttlMs) => {
    const net = new Net({ nodes: 2 });
    net.nodes[0]!.set("busy", bytes("yes"), net.now, 3000);
    net.until(() => all(net, "yes"), 2000);
    net.split((i) => i);
    net.nodes[0]!.set("busy", bytes("yes"), net.now, ttlMs);
    net.run(4000);
    expect(seenBy(net)).toEqual(["yes", undefined]);
    net.heal();
    net.run(4000);
    expect(seenBy(net)).toEqual(["yes", "yes"]);
    net.up.delete(0);
    net.run(13_000);
    expect(seenBy(net)).toEqual([ttlMs === undefined ? "yes" : undefined]);
  });

  it("reaches a member that was away with the remaining time", () => {
    const net = new Net({ nodes: 4, seed: 5 });
    net.split((i) => (i === 3 ? 1 : 0));
    net.nodes[0]!.set("busy", bytes("yes"), net.now, 10_000);
    net.run(4000);
    net.up.delete(0);
    net.heal();
    net.until(() => all(net, "yes"), 4000);
    net.run(10_100 - net.now);
    expect(all(net, undefined)).toBe(true);
    // A member that receives the key only after its expiry never shows it.
    net.boot(4, 1_800_000_000_001);
    net.introduceAll();
    for (const i of net.up) net.nodes[i]!.setPeer("node-0", { address: "10.0.0.1", port: 0 }, "alive", net.now);
    net.until(() => net.isEqual(), 20_000);
    expect(all(net, undefined)).toBe(true);
    expect(net.events[4]!.filter((event) => event.type === "node-change" && event.owner === "node-0")).toEqual([]);
  });

  it("expires in order of deadlines among keys that are renewed, deleted or made permanent", () => {
    const net = new Net({ nodes: 2 });
    const owner = net.nodes[0]!;
    const ends = new Map<string, number>();
    for (let i = 0; i < 100; i++) {
      const key = `key-${i % 60}`;
      const ttlMs = i % 9 === 0 ? undefined : 3500 + ((i * 7) % 11) * 1000;
      owner.set(key, bytes("v"), net.now, ttlMs);
      owner.setShared(key, bytes("v"), net.now, ttlMs);
      ends.set(key, net.now + (ttlMs ?? Number.POSITIVE_INFINITY));
      if (i % 13 !== 0) continue;
      owner.delete(key, net.now);
      owner.deleteShared(key, net.now);
      ends.set(key, 0);
    }
    net.run(3000);
    for (let second = 0; second < 13; second++) {
      for (const [key, end] of ends) {
        const held = net.nodes.flatMap((node) => [node.getOf("node-0", key), node.getShared(key)]);
        expect(held.map(Boolean), key).toEqual(Array(4).fill(end > net.now));
      }
      net.run(1000);
    }
  });
});
