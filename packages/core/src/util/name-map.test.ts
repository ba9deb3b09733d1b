import { expect, it } from "vitest";
import { NameMap } from "./name-map.ts";
import { NameTable } from "./name-table.ts";
import { Rng } from "./rng.ts";

it("has the contents and the order of a Map, together with other maps of one table", () => {
  const rng = new Rng(1);
  const names = new NameTable();
  const maps = Array.from({ length: 3 }, () => ({
    map: new NameMap<number>(names),
    expected: new Map<string, number>(),
  }));
  for (let i = 0; i < 3000; i++) {
    const { map, expected } = maps[rng.below(3)]!;
    // First only additions, as in a pool that starts.
    const name = i < 20 ? `member ${i}` : `member ${rng.below(20)}`;
    if (i >= 20 && rng.below(3) === 0) expect(map.delete(name)).toBe(expected.delete(name));
    else {
      map.set(name, i);
      expected.set(name, i);
    }
    expect([map.get(name), map.has(name), map.size]).toEqual([expected.get(name), expected.has(name), expected.size]);
    expect([...map.entries()]).toEqual([...expected]);
    expect([...map.values()]).toEqual([...expected.values()]);
  }
  for (const { map } of maps) for (const [name] of [...map.entries()]) map.delete(name);
  expect(names.find("member 0")).toBe(-1);
});
