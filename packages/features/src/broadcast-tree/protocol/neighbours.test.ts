import { Rng } from "@hearsay/core";
import { expect, it } from "vitest";
import { neighbourRing } from "./neighbours.ts";

const names = (count: number) => Array.from({ length: count }, (_, i) => `member ${i}`);

/** The neighbours of each member of a pool. */
function linksOf(all: readonly string[], zoneOf: (name: string) => string | undefined = () => undefined) {
  return new Map(
    all.map((self) => [self, new Set(neighbourRing(self, zoneOf, () => all.filter((one) => one !== self)).nearest)]),
  );
}

function reachedFrom(start: string, links: ReadonlyMap<string, ReadonlySet<string>>): number {
  const reached = new Set([start]);
  for (const name of reached) for (const next of links.get(name)!) reached.add(next);
  return reached.size;
}

it.each([2, 3, 5, 40, 200])("in a pool of %i, links have two sides and connect all members", (count) => {
  const links = linksOf(names(count));
  for (const [name, neighbours] of links) {
    expect(neighbours.size).toBeLessThanOrEqual(4);
    expect(neighbours.has(name)).toBe(false);
    for (const other of neighbours) expect(links.get(other)!.has(name)).toBe(true);
  }
  expect(reachedFrom("member 0", links)).toBe(count);
});

it("few links connect zones, and all members are connected", () => {
  const zoneOf = (name: string) => (Number(name.slice(7)) < 60 ? "east" : name === "member 99" ? undefined : "west");
  const links = linksOf(names(100), zoneOf);
  const between = [...links].flatMap(([name, others]) => [...others].filter((one) => zoneOf(one) !== zoneOf(name)));
  expect(between.length).toBeLessThanOrEqual(2 * 2 * 3);
  expect(reachedFrom("member 0", links)).toBe(100);
});

it("the same members have the same neighbours, in whatever order they joined and left", () => {
  const rng = new Rng(1);
  const others = new Set(names(30));
  const zones = new Map<string, string>();
  const neighbours = neighbourRing(
    "self",
    (name) => zones.get(name),
    () => [...others],
  );
  for (let i = 0; i < 300; i++) {
    const name = `member ${rng.below(60)}`;
    if (others.delete(name)) neighbours.remove(name);
    else {
      if (i % 50 === 0) zones.set("self", `zone ${i}`);
      others.add(name);
      neighbours.add(name);
    }
    const fresh = neighbourRing(
      "self",
      (one) => zones.get(one),
      () => [...others],
    );
    expect([...neighbours.nearest].sort()).toEqual([...fresh.nearest].sort());
  }
});
