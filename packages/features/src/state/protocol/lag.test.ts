/** The missing versions that cause the health reason `keys-behind`. */
import { expect, test } from "vitest";
import { lateMs } from "./anti-entropy/lag.ts";
import { type Forgery, forged } from "./testing/forge.ts";
import { bytes, endpointOf, Net } from "./testing/net.ts";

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
