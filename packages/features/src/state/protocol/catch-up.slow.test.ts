/** Copies that lag behind dropped tombstones, and the limits on a member's keys beside older members. */
import { describe, expect, test } from "vitest";
import { encodeOwners } from "./codec/encode.ts";
import { bytes, endpointOf, Net, nameOf, wallStartMs } from "./testing/net.ts";

const peer = (i: number, revision: number, alive = true) => ({
  name: nameOf(i),
  endpoint: endpointOf(i),
  alive,
  revision,
});

describe.each([4, 5])("beside revision %i", (revision) => {
  test.each([
    { nodes: 2, noStreams: false },
    { nodes: 2, noStreams: true },
    { nodes: 5, noStreams: false },
    { nodes: 5, noStreams: true },
  ])("members that catch up report only the keys that were deleted: %o", (options) => {
    const net = new Net(options);
    for (const node of net.nodes) for (const i of net.up) node.updatePeer(peer(i, revision), 0);
    const owner = net.nodes[0]!;
    for (let i = 0; i < 300; i++) owner.set(`key-${i}`, bytes("old"), net.now);
    net.run(30_000);
    net.split((i) => Math.min(i, 1));
    owner.delete("key-250", net.now);
    for (let i = 0; i < 1100; i++) {
      owner.set(`${i}`, bytes(""), net.now);
      owner.delete(`${i}`, net.now);
    }
    for (let i = 0; i < 100; i++) owner.set(`key-${i}`, bytes("new"), net.now);
    net.run(5000);
    net.heal();
    net.run(120_000);
    for (let i = 1; i < options.nodes; i++) {
      const deleted = net.events[i]!.flatMap((one) => (one.type === "node-change" && !one.after ? one.key : []));
      expect(deleted).toEqual(["key-250"]);
      expect(net.nodes[i]!.entries(owner.name)).toEqual(owner.entries());
    }
  });
});

test("an older member that still counts as dead after a partition causes no false deletion", () => {
  const net = new Net({ nodes: 2, noStreams: true });
  const [owner, reader] = [net.nodes[0]!, net.nodes[1]!];
  // The owner then marks no delta as partial, like an older member.
  owner.updatePeer(peer(1, 4), 0);
  for (let i = 0; i < 300; i++) owner.set(`key-${i}`, bytes("old"), net.now);
  net.run(30_000);
  net.split((i) => i);
  reader.updatePeer(peer(0, 4, false), net.now);
  for (let i = 0; i < 1100; i++) {
    owner.set(`${i}`, bytes(""), net.now);
    owner.delete(`${i}`, net.now);
  }
  for (let i = 1; i < 300; i++) owner.set(`key-${i}`, bytes("new"), net.now);
  owner.delete("key-0", net.now);
  net.run(5000);
  net.heal();
  net.run(60_000);
  expect(net.events[1]!.flatMap((one) => (one.type === "node-change" && !one.after ? one.key : []))).toEqual(["key-0"]);
});

test("the default limit of older members holds while one of them is alive, unless the limit is set", () => {
  const net = new Net({ nodes: 1 });
  const [node, raised] = [net.nodes[0]!, net.boot(1, wallStartMs, "raised", { maxKeysPerOwner: 2000 })];
  for (const one of [node, raised]) {
    one.updatePeer(peer(2, 4), 0);
    for (let i = 0; i < 1024; i++) one.set(`${i}`, bytes(""), 0);
  }
  raised.set("more", bytes(""), 0);
  expect(() => node.set("more", bytes(""), 0)).toThrow("0.4.0");
  expect(node.usage()["own-keys"]).toBe(1);
  node.updatePeer(peer(2, 5), 0);
  node.set("more", bytes(""), 0);
  expect(node.entries()).toHaveLength(1025);
});

test("a new member fetches more keys than one message may hold", () => {
  const net = new Net({ nodes: 2, config: { maxEvents: 1, gossipNodes: 0 } });
  const [holder, fresh] = [net.nodes[0]!, net.nodes[1]!];
  const writes = Array.from({ length: 60_000 }, (_, i) => ({ key: `${i}`, version: i + 1, value: bytes("") }));
  for (let i = 2; i < 11; i++) {
    for (const node of net.nodes) node.updatePeer(peer(i, 5), 0);
    holder.handleStreamPush(endpointOf(i), encodeOwners([{ owner: nameOf(i), generation: 1, writes }]), 0);
  }
  const ends: unknown[] = [];
  const held = () => fresh.owners().reduce((sum, owner) => sum + fresh.versionOf(owner), 0);
  fresh.fetchFrom(endpointOf(0), (isComplete) => ends.push(isComplete, held()));
  net.until(() => ends.length > 0, 10_000);
  expect(ends).toEqual([true, 540_000]);
}, 120_000);
