import { Rng, type Zone } from "@hearsay/core";
import { expect, test } from "vitest";
import { endpointOf, nameOf } from "../testing/net.ts";
import { Peers } from "./peers.ts";

test("neighbours follow joins, deaths and moves between zones, and are mutual", () => {
  const rng = new Rng(1);
  const zones = new Map<string, string>();
  const zone: Zone = { outside: 0, version: 0, has: () => true, of: (name) => zones.get(name) };
  const living = new Set(Array.from({ length: 30 }, (_, i) => i));
  const peerOf = (i: number) => ({ name: nameOf(i), endpoint: endpointOf(i), alive: living.has(i) });
  const seenBy = (name: string) => {
    const peers = new Peers(name, zone);
    for (const i of living) if (nameOf(i) !== name) peers.set(peerOf(i));
    return peers;
  };
  const namesIn = (peers: Peers) =>
    peers
      .neighbours()
      .map(({ name }) => name)
      .sort();
  const peers = seenBy(nameOf(0));
  for (let step = 0; step < 200; step++) {
    const i = rng.below(40);
    if (i === 0 || rng.below(2) === 0) {
      zones.set(nameOf(i), `zone-${rng.below(3)}`);
      peers.onZoneChanged(nameOf(i));
    } else {
      if (!living.delete(i)) living.add(i);
      peers.set(peerOf(i));
    }
    const names = namesIn(peers);
    expect(names.length).toBeGreaterThanOrEqual(2);
    expect(names).toEqual(namesIn(seenBy(nameOf(0))));
    for (const name of names) expect(namesIn(seenBy(name))).toContain(nameOf(0));
  }
});
