import { describe, expect, it } from "vitest";
import { WatchRing } from "./watch-ring.ts";

const names = Array.from({ length: 40 }, (_, i) => `member-${i}`);

function ringOf(name: string, all: readonly string[]) {
  const ring = new WatchRing(name, 3);
  for (const other of all) if (other !== name) ring.add(other, () => []);
  return ring;
}

const watchersIn = (all: readonly string[]) => new Map(all.map((name) => [name, ringOf(name, all).watched]));

describe("the members that a node watches", () => {
  it("are three, so that each member is watched by three others", () => {
    const watched = [...watchersIn(names).values()].flat();
    for (const name of names) expect(watched.filter((other) => other === name)).toHaveLength(3);
  });

  it("are the same in whatever order the members became known", () => {
    expect(ringOf("member-7", [...names].reverse()).watched).toEqual(ringOf("member-7", names).watched);
  });

  it("change at three nodes when a member joins or leaves", () => {
    const before = watchersIn(names);
    const after = watchersIn([...names, "new"]);
    const changed = names.filter((name) => before.get(name)!.join() !== after.get(name)!.join());
    expect(changed).toHaveLength(3);
    const first = changed[0]!;
    const ring = ringOf(first, [...names, "new"]);
    expect(ring.remove("new", () => [...names, "new"].filter((name) => name !== first))).toBe(true);
    expect(ring.watched).toEqual(before.get(first));
  });

  it("are in the same zone, but for three at its end", () => {
    const zoneOf = (name: string) => `zone-${Number(name.slice("member-".length)) % 2}`;
    const outside = names.flatMap((name) => {
      const ring = new WatchRing(name, 3, zoneOf);
      for (const other of names) if (other !== name) ring.add(other, () => []);
      return ring.watched.filter((other) => zoneOf(other) !== zoneOf(name));
    });
    // At the end of each of the two zones, three members watch three, two and one outside.
    expect(outside).toHaveLength(12);
  });

  it.each(["joins", "fails"])("follow zones that were set while the pool runs, as soon as a member %s", (change) => {
    let areSet = false;
    const zoneOf = (name: string) => (areSet ? `zone-${Number(name.slice("member-".length)) % 2}` : undefined);
    const rings = names.map((name) => {
      const ring = new WatchRing(name, 3, zoneOf);
      for (const other of names) if (other !== name) ring.add(other, () => []);
      return ring;
    });
    areSet = true;
    const watched = rings.flatMap((ring, i) => {
      const others = names.filter((_, j) => j !== i);
      const hasChanged =
        change === "joins"
          ? ring.add("member-40", () => [...others, "member-40"])
          : ring.remove(ring.watched[0]!, () => others);
      expect(hasChanged).toBe(true);
      return ring.watched;
    });
    const countOf = (name: string) => watched.filter((other) => other === name).length;
    expect(countOf("member-40")).toBe(change === "joins" ? 3 : 0);
    for (const name of names) expect(countOf(name)).toBeLessThanOrEqual(6);
  });

  it("are all others in a small pool", () => {
    expect(ringOf("a", ["a", "b", "c"]).watched.toSorted()).toEqual(["b", "c"]);
    expect(ringOf("a", ["a"]).watched).toEqual([]);
  });
});
