import type { Zone } from "@hearsay/core";
import { expect, test } from "vitest";
import { Peers } from "../model/peers.ts";
import { endpointOf } from "../testing/net.ts";
import { Routes } from "./routes.ts";

const zoneOf = (name: string) => name.split(".")[1]!;

/** @param isWide whether only the first two members of a zone, its bridges, know members of other zones */
function pool(size: number, zones: number, isWide = false) {
  const names = Array.from({ length: size }, (_, i) => `node-${i}.zone-${i % zones}`);
  const isBridge = (name: string) => names.indexOf(name) < 2 * zones;
  const members = names.map((name, i) => {
    const has = (other: string) => zoneOf(other) === zoneOf(name);
    const zone: Zone = { outside: 0, version: 0, has, of: zoneOf, ...(isWide && { bridges: 2 }) };
    const peers = new Peers(name, zone);
    // Each member has learnt of its peers in another order.
    for (const other of [...names.slice(i + 1), ...names.slice(0, i)])
      if (!isWide || has(other) || (isBridge(name) && isBridge(other)))
        peers.set({ name: other, endpoint: endpointOf(names.indexOf(other)), alive: true });
    return { routes: new Routes(name, peers), neighbours: peers.neighbours().map((peer) => peer.name) };
  });
  const memberOf = (name: string) => members[names.indexOf(name)]!;
  /** Spreads a write from a member. Returns the members that it reaches, and the number of copies. */
  function spread(writer: string, entry = writer) {
    const sources = new Map([[entry, entry]]);
    let copies = 0;
    for (const [name, source] of sources)
      for (const target of memberOf(name).routes.targets(writer)) {
        if (target === source) continue;
        copies++;
        if (!sources.has(target)) sources.set(target, name);
      }
    return { reached: sources.size, copies };
  }
  return { names, memberOf, spread };
}

test.each([
  { size: 3, zones: 1 },
  { size: 5, zones: 1 },
  { size: 6, zones: 1 },
  { size: 40, zones: 1 },
  { size: 40, zones: 3 },
])("$size members in $zones zones get one copy of each write, from a neighbour", ({ size, zones }) => {
  const { names, memberOf, spread } = pool(size, zones);
  for (const writer of [...names, "gone.zone-0"])
    for (const entry of names) {
      expect(spread(writer, entry)).toEqual({ reached: size, copies: size - 1 });
      const { routes, neighbours } = memberOf(entry);
      expect(neighbours).toEqual(expect.arrayContaining(routes.targets(writer)));
      if (entry === writer) expect(routes.targets(writer)).toHaveLength(2);
    }
});

test.each([
  { size: 4, zones: 2 },
  { size: 12, zones: 3 },
  { size: 90, zones: 9 },
])(
  "over $zones zones with bridges, a write costs one copy for each member, and three more for each zone at most",
  ({ size, zones }) => {
    const { names, spread } = pool(size, zones, true);
    for (const writer of names) {
      const { reached, copies } = spread(writer);
      expect(reached).toBe(size);
      expect(copies).toBeLessThan(size + 3 * zones);
    }
  },
);
