import { describe, expect, it } from "vitest";
import { Ring } from "./ring.ts";

const names = Array.from({ length: 40 }, (_, i) => `member-${i}`);

function ringOf(name: string, all: readonly string[], zoneOf = (_: string): string | undefined => undefined) {
  const others = () => all.filter((other) => other !== name);
  const ring = new Ring(name, { seeds: [undefined], count: 3, sides: 1 }, zoneOf, others);
  for (const other of others()) ring.add(other);
  return ring;
}

const watchersIn = (all: readonly string[]) => new Map(all.map((name) => [name, ringOf(name, all).nearest]));

describe("the members that a node watches", () => {
  it("are three, so that each member is watched by three others", () => {
    const watched = [...watchersIn(names).values()].flat();
    for (const name of names) expect(watched.filter((other) => other === name)).toHaveLength(3);
  });

  it("are the same in whatever order the members became known", () => {
    expect(ringOf("member-7", [...names].reverse()).nearest).toEqual(ringOf("member-7", names).nearest);
  });

  it("change at three nodes when a member joins or leaves", () => {
    const before = watchersIn(names);
    const after = watchersIn([...names, "new"]);
    const changed = names.filter((name) => before.get(name)!.join() !== after.get(name)!.join());
    expect(changed).toHaveLength(3);
    const first = changed[0]!;
    const ring = ringOf(first, [...names, "new"]);
    expect(ring.remove("new")).toBe(true);
    expect(ring.nearest).toEqual(before.get(first));
  });

  it("are in the same zone, but for three at its end", () => {
    const zoneOf = (name: string) => `zone-${Number(name.slice("member-".length)) % 2}`;
    const outside = names.flatMap((name) => {
      const ring = ringOf(name, names, zoneOf);
      return ring.nearest.filter((other) => zoneOf(other) !== zoneOf(name));
    });
    // At the end of each of the two zones, three members watch three, two and one outside.
    expect(outside).toHaveLength(12);
  });

  it.each(["joins", "fails"])("follow zones that were set while the pool runs, as soon as a member %s", (change) => {
    let areSet = false;
    const zoneOf = (name: string) => (areSet ? `zone-${Number(name.slice("member-".length)) % 2}` : undefined);
    const living = [...names];
    const rings = names.map((name) => ringOf(name, living, zoneOf));
    areSet = true;
    if (change === "joins") living.push("member-40");
    const watched = rings.flatMap((ring) => {
      const hasChanged = change === "joins" ? ring.add("member-40") : ring.remove(ring.nearest[0]!);
      expect(hasChanged).toBe(true);
      return ring.nearest;
    });
    const countOf = (name: string) => watched.filter((other) => other === name).length;
    expect(countOf("member-40")).toBe(change === "joins" ? 3 : 0);
    for (const name of names) expect(countOf(name)).toBeLessThanOrEqual(6);
  });

  it("are all others in a small pool", () => {
    expect(ringOf("a", ["a", "b", "c"]).nearest.toSorted()).toEqual(["b", "c"]);
    expect(ringOf("a", ["a"]).nearest).toEqual([]);
  });
});
