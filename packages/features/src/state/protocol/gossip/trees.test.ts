import type { Zone } from "@hearsay/core";
import { expect, test } from "vitest";
import { Peers } from "../model/peers.ts";
import { endpointOf, nameOf } from "../testing/net.ts";
import { Trees } from "./trees.ts";

test.each([
  { size: 3, zones: 1 },
  { size: 5, zones: 1 },
  { size: 6, zones: 1 },
  { size: 40, zones: 1 },
  { size: 40, zones: 3 },
])("$size members in $zones zones agree on each writer's tree, which spans the flood's links", ({ size, zones }) => {
  const names = Array.from({ length: size }, (_, i) => nameOf(i));
  const zoneOf = (name: string) => `zone-${names.indexOf(name) % zones}`;
  const zone: Zone = { outside: 0, version: 0, has: () => true, of: zoneOf };
  const members = names.map((name, i) => {
    // Each member has learnt of its peers in another order.
    const others = [...names.slice(i + 1), ...names.slice(0, i)];
    const peers = new Peers(name, zone);
    for (const other of others) peers.set({ name: other, endpoint: endpointOf(names.indexOf(other)), alive: true });
    return { name, trees: new Trees(name, others, zoneOf), neighbours: peers.neighbours().map((peer) => peer.name) };
  });
  for (const writer of names) {
    const reached = [writer];
    for (const name of reached) {
      const { trees, neighbours } = members[names.indexOf(name)]!;
      const { children } = trees.placeIn(writer)!;
      if (name === writer) expect(children).toHaveLength(2);
      expect(neighbours).toEqual(expect.arrayContaining([...children]));
      for (const child of children) expect(members[names.indexOf(child)]!.trees.placeIn(writer)!.parent).toBe(name);
      reached.push(...children);
    }
    expect(reached.toSorted()).toEqual(names.toSorted());
  }
});

test("a writer that is no live member has no tree", () => {
  expect(new Trees("a", ["b", "c"], () => undefined).placeIn("gone")).toBeUndefined();
});
