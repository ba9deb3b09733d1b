/** The neighbours of a member in the broadcast tree: the next member on each side of two hash rings, which connect all members. */
import { Ring, type RingShape } from "@hearsay/mesh/peers/ring";

/** With two rings, a member that gets nothing from its neighbours has lost four of them at once. */
const shape: RingShape = { seeds: [0, 1], count: 1, sides: 2 };

/** @param living names of all members of the tree but this node */
export function neighbourRing(
  self: string,
  zoneOf: (name: string) => string | undefined,
  living: () => readonly string[],
): Ring {
  const ring = new Ring(self, shape, zoneOf, living);
  ring.rebuild();
  return ring;
}
