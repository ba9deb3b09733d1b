/** The missing versions that cause the health reason `keys-behind`. */
import { expect, test } from "vitest";
import { lateMs } from "./anti-entropy/lag.ts";
import { stateDefaults } from "./config/config.ts";
import { SharedMap } from "./maps/shared-map.ts";
import { type Forgery, forged } from "./testing/forge.ts";
import { bytes, endpointOf, Net, wallStartMs } from "./testing/net.ts";

const ignore = () => {};

function mapOf(generation: number, keys: number): Forgery {
  const writes = Array.from({ length: keys }, (_, i) => ({ key: `k${i}`, version: i + 1, value: bytes("v") }));
  return { deltas: [{ owner: "o", generation, from: 0, to: keys, lastGcVersion: 0, writes }] };
}

test.each([
  { held: undefined, listed: 0, isBehind: false },
  { held: 0, listed: 0, isBehind: false },
  { held: undefined, listed: 1, isBehind: true },
  { held: 0, listed: 1, isBehind: true },
  { held: 1, listed: 0, isBehind: true },
])("a copy has $held keys, and a late generation has $listed: $isBehind", ({ held, listed, isBehind }) => {
  const node = new Net({ nodes: 1 }).nodes[0]!;
  const receive = (parts: Forgery, now: number) => node.handlePacket(endpointOf(1), forged(parts), now);
  node.setPeer("o", endpointOf(1), "alive", 0);
  if (held !== undefined) receive(mapOf(1, held), 0);
  const owners = [{ owner: "o", generation: 2, maxVersion: listed, lastGcVersion: 0, hash: 0 }];
  for (const now of [0, lateMs]) receive({ digests: [{ tree: 0, node: 0, complete: true, owners, keys: [] }] }, now);
  expect(node.isBehind(lateMs)).toBe(isBehind);
  receive(mapOf(2, listed), lateMs);
  expect(node.isBehind(lateMs)).toBe(false);
});

test.each([
  { tombstone: "of an absent key", key: "other", laterMs: 0, isBehind: false },
  { tombstone: "of a write that has not expired here", key: "held", laterMs: 0, isBehind: false },
  { tombstone: "of a later write", key: "held", laterMs: 1, isBehind: true },
])("a peer lists a tombstone $tombstone: $isBehind", ({ key, laterMs, isBehind }) => {
  const node = new Net({ nodes: 1 }).nodes[0]!;
  const receive = (parts: Forgery, now: number) => node.handlePacket(endpointOf(1), forged(parts), now);
  node.setPeer("o", endpointOf(1), "alive", 0);
  const write = { key: "held", ms: wallStartMs, count: 0, writer: "o", ttlMs: 120_000, value: bytes("v") };
  receive({ writes: [write] }, 0);
  const peer = new SharedMap(stateDefaults, ignore, ignore);
  peer.apply({ ...write, key, ms: write.ms + laterMs }, wallStartMs + 130_000);
  const digest = { tree: 1 as const, node: 0, complete: false, owners: [], keys: [peer.line(key)!] };
  for (const now of [0, lateMs]) receive({ digests: [digest] }, now);
  expect(node.isBehind(lateMs)).toBe(isBehind);
});
