/** The rings from which members derive their neighbours, observers and watchers: members of all versions have to derive the same ones. */

import { neighbourRing } from "@hearsay/features/broadcast-tree/protocol/neighbours";
import { watchRing } from "@hearsay/features/detectors/protocol/crash/watched-members";
import { ObserverRing } from "@hearsay/features/detectors/protocol/cut/observer-ring";
import { Ring } from "@hearsay/mesh/peers/ring";
import { expect, test } from "vitest";

const names = Array.from({ length: 30 }, (_, i) => `node-${i}`);
const others = names.slice(1);
const zoneOf = (name: string) => (Number(name.slice(5)) % 3 === 0 ? "eu" : undefined);

test("the places of 30 members", () => {
  const watch = new Ring("node-0", watchRing, zoneOf, () => others);
  for (const name of others) watch.add(name);
  expect({
    neighbours: [...neighbourRing("node-0", zoneOf, () => others).nearest].sort(),
    observers: new ObserverRing(() => names).observersOf("node-0").slice(0, 4),
    watched: watch.nearest,
  }).toEqual({
    neighbours: ["node-15", "node-18", "node-8", "node-9"],
    observers: ["node-4", "node-1", "node-24", "node-28"],
    watched: ["node-18", "node-19", "node-20"],
  });
});
