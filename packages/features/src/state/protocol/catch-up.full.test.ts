/** Copies that lag behind dropped tombstones, and a fetch of many keys. */

import { expect, test } from "vitest";
import { encodeOwners } from "./codec/encode.ts";
import { fetchKeys } from "./testing/internals.ts";
import { bytes, endpointOf, Net, nameOf } from "./testing/net.ts";

test.each([
  { nodes: 2, noStreams: false },
  { nodes: 2, noStreams: true },
  { nodes: 5, noStreams: false },
  { nodes: 5, noStreams: true },
])("members that catch up report only the keys that were deleted: %o", (options) => {
  const net = new Net(options);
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

test("a new member fetches more keys than one message may hold", () => {
  const net = new Net({ nodes: 2, config: { gossipNodes: 0 } });
  const [holder, fresh] = [net.nodes[0]!, net.nodes[1]!];
  const writes = Array.from({ length: 60_000 }, (_, i) => ({ key: `${i}`, version: i + 1, value: bytes("") }));
  for (let i = 2; i < 11; i++) {
    for (const node of net.nodes) node.setPeer(nameOf(i), endpointOf(i), "alive", 0);
    holder.handleStreamPush(endpointOf(i), encodeOwners([{ owner: nameOf(i), generation: 1, writes }]), 0);
  }
  const ends: unknown[] = [];
  const held = () => fresh.owners().reduce((sum, owner) => sum + fresh.versionOf(owner), 0);
  fetchKeys(fresh, endpointOf(0), (isComplete) => ends.push(isComplete, held()), net.now);
  net.until(() => ends.length > 0, 10_000);
  expect(ends).toEqual([true, 540_000]);
}, 120_000);
